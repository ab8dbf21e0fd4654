using System.Globalization;
using FedActors.Protocol.Faults;
using FedActors.Tables.Designs;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Adaptation;

/// <summary>The rows of a hospital's table from which a model can learn, patient after patient.</summary>
internal sealed class LocalPatients
{
    /// <summary>The place of a fault.</summary>
    public const string Where = "the hospital's patients";

    private readonly PatientRecords _records;

    /// <exception cref="FaultException">The table lacks the target, or a row does not say whose it is.</exception>
    public LocalPatients(ModelDesign design, Table table)
    {
        if (TableRules.FindMissing(design.Target.Columns, table) is { } missing)
            throw new FaultException(missing with
            {
                Where = Where,
                Fix = "Adaptation needs the true outcomes. Add the column, or derive it with --query.",
            });
        var roles = new PatientRoles(table, Where);
        int[] patientOf = [.. Enumerable.Range(0, table.Rows).Select(row => roles.PatientColumn?.Code(row) ?? row)];
        int[] rows = [.. Enumerable.Range(0, table.Rows).OrderBy(row => patientOf[row])];
        var leftOut = new SortedDictionary<string, int>(StringComparer.Ordinal);
        _records = PatientRecords.Of(ReadOutcomes(design.Target, table), rows, patientOf).KeepUsable(design, leftOut);

        Notes = [.. leftOut.Select(reason =>
            Invariant($"Patients left out with {reason.Key}: {reason.Value:#,0}."))];
        if (roles.PatientColumn is null)
            Notes.Add("Each row counts as one patient. If a patient has several rows, add a column named patient. "
                + "Otherwise, the figures for the adapted model and the hospital's own model are optimistic.");
        if (roles.HospitalColumn is { DistinctValues.Length: > 1 and var hospitals })
            Notes.Add(Invariant(
                $"The table contains {hospitals:#,0} hospitals, and the model is adapted to all of them together. ")
                + "Select one with --query.");
    }

    /// <summary>The number of patients.</summary>
    public int Count => _records.Count;

    /// <inheritdoc cref="PatientRecords.Patients"/>
    public int[] PatientOfRow => _records.Patients;

    /// <summary>What the user should know about the table.</summary>
    public List<string> Notes { get; }

    /// <exception cref="FaultException">FA-2004, FA-2005: a value of the target cannot be used.</exception>
    public PatientTable Tabulate(ModelDesign design) => design.Tabulate(_records, Where);

    // An outcome of yes or no may be written in words.
    private static Table ReadOutcomes(TargetPlan target, Table table)
    {
        if (target.Kind is not (OutcomeKind.Binary or OutcomeKind.Survival))
            return table;
        var outcome = table.Find(target.Name);
        return table.WithTexts(column => column == outcome, column => column.MapValues(WriteAnswer));

        static string WriteAnswer(string word) => Table.ParseBoolean(word).ToString(CultureInfo.InvariantCulture);
    }
}
