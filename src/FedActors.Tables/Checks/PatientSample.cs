using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Checks;

/// <summary>Some thousand of a hospital's used patients, with all their rows. The checks judge only large differences,
/// so more patients would add nothing but time.</summary>
internal sealed class PatientSample
{
    private const int MaxPatients = 4096;

    public PatientSample(PatientRecords used)
    {
        // The order of the records depends only on their content, so a simulation and a node take the same sample.
        var stride = 1 + used.Count / MaxPatients;
        int[] indices = [.. Enumerable.Range(0, used.Rows.Length).Where(i => used.Patients[i] % stride == 0)];
        Records = new PatientRecords(
            used.Table, Array.ConvertAll(indices, i => used.Rows[i]),
            [.. indices.Select(i => used.Patients[i] / stride)]);
    }

    public PatientRecords Records { get; }

    /// <summary>One number for each row; NaN if it is missing. A category gives the number of its level.</summary>
    public double[] Read(Expression expression) => expression.Columns.Any(name => Records.Table.Find(name) is null)
        ? [.. Records.Rows.Select(_ => double.NaN)]
        : expression.Evaluate(Records);

    /// <summary>The patients who have a value in at least one row.</summary>
    public int CountPatients(double[] values) =>
        Records.Patients.Where((_, row) => !double.IsNaN(values[row])).Distinct().Count();
}
