using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;
using FedActors.Tables.Inputs;

namespace FedActors.Tables.Patients;

/// <summary>Checks that a table has the columns of a job, each with the right kind of value.</summary>
public static class TableRules
{
    /// <summary>The fault of the columns that the table lacks, or of one that holds dates; otherwise null.</summary>
    public static Fault? FindMissing(IEnumerable<string> columns, Table table)
    {
        var names = columns.Distinct().ToList();
        if (names.FindAll(name => table.Find(name) is null) is not [var missing, .. var others])
            return ColumnChecks.FindDateFault(names.Select(name => table.Find(name)!), "job.inputs");

        var what = $"The job needs a column '{missing}', which the data does not have.";
        var fix = "Add the column to the query or the table.";
        if (others.Count > 0)
        {
            what += $" Also missing: {TruncatedList.Of([.. others.Select(other => $"'{other}'")])}.";
            fix = "Add the columns to the query or the table.";
        }
        var unused = table.Columns.Select(column => column.Name).Except(names, StringComparer.OrdinalIgnoreCase);
        if (SpellingSuggestion.FindClosest(missing, unused) is { } nearest)
            fix = $"Did you mean '{nearest}'?";
        return Refuse(what, fix);
    }

    /// <summary>Why the table does not suit these inputs and this target; null if it does.</summary>
    public static Fault? FindMismatch(ImmutableArray<DeclaredColumn> inputs, TargetPlan target, Table table)
    {
        if (FindMissing(inputs.Select(input => input.Name).Concat(target.Columns), table) is { } missing)
            return missing;
        return inputs.Select(input => CheckKind(input, table.Find(input.Name)!)).OfType<Fault>().FirstOrDefault();
    }

    private static Fault? CheckKind(DeclaredColumn input, Column column)
    {
        const string SameKind = "Make every hospital's query return the same kind of value.";
        if (input.Type is ColumnType.Number or ColumnType.Boolean && HasOnlyWords(column))
            return Refuse($"'{input.Name}' is a number in the job and text here.", SameKind);
        if (input.Type != ColumnType.Category || column.IsText)
            return null;

        var asText = $"read_csv('FILE', types = {{'{input.Name}': 'VARCHAR'}})";
        var numbers = input.Values.Select(Column.ParseNumber).Where(number => !double.IsNaN(number)).ToList();
        if (numbers.Distinct().Count() < numbers.Count)
            return Refuse($"'{input.Name}' is read as numbers here, so two of the job's values would be merged.",
                $"Read it as text: {asText}.");
        if (numbers.Count == 0)
            return Refuse($"'{input.Name}' is text in the job and a number here.",
                $"{SameKind} Words such as F can be read as false: {asText}.");
        return null;
    }

    private static bool HasOnlyWords(Column column) =>
        column.IsText && column.ParsedValues.All(double.IsNaN)
            && !column.DistinctValues.All(ColumnChecks.IsMissingAmongNumbers);

    private static Fault Refuse(string what, string fix) => new(AnalysisFaults.HospitalUnfit, what, "job.inputs", fix);
}
