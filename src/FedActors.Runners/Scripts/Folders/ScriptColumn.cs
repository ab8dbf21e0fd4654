using System.Globalization;
using FedActors.Datasets.Queries;
using FedActors.Tables.Patients;

namespace FedActors.Runners.Scripts.Folders;

/// <summary>A column as a training script reads it.</summary>
internal sealed class ScriptColumn(Column column)
{
    private readonly bool _holdsWords = column.IsCategorical;

    public string Name { get; } = column.NamesFiles ? PatientSource.FileColumn : column.Name;

    /// <summary>The text of a row's value; empty if it is missing.</summary>
    public string Write(int row)
    {
        if (_holdsWords)
            return column.Text(row) ?? "";
        var number = column.Number(row);
        return double.IsNaN(number) ? "" : number.ToString("R", CultureInfo.InvariantCulture);
    }
}
