using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Groups;

/// <summary>Some records after the rules of a <see cref="Selection"/>. All sums of a job share this outcome.</summary>
/// <param name="Kept">The records that break no rule.</param>
/// <param name="Reasons">For each record: the place of the first rule that it breaks, or else -1. Null if no record
/// breaks a rule.</param>
internal sealed record FilteredRows(PatientRecords Kept, int[]? Reasons)
{
    /// <summary>Applies the rules, one column after the other. A rule reads only the rows that all earlier rules have
    /// kept.</summary>
    public static FilteredRows ApplyRules(PatientRecords records, IReadOnlyList<RowRule> rules)
    {
        var readers = rules.Select(rule => rule.Keeps.CreateReader(records.Table)).ToArray();
        var ordered = records.InTableOrder;
        var reasons = new int[ordered.Rows.Length];
        Array.Fill(reasons, -1);
        for (var first = 0; first < reasons.Length; first += ValueReader.RowsAtOnce)
        {
            var count = Math.Min(ValueReader.RowsAtOnce, reasons.Length - first);
            FindReasons(readers, ordered.Rows.AsSpan(first, count), ordered.Indices.AsSpan(first, count), reasons);
        }
        if (!reasons.AsSpan().ContainsAnyExcept(-1))
            return new FilteredRows(records, Reasons: null);
        return new FilteredRows(records.Keep(Array.ConvertAll(reasons, reason => reason < 0)), reasons);
    }

    /// <summary>The outcome if a further rule leaves out every record that is still kept.</summary>
    public FilteredRows LeaveOutAll(int reason)
    {
        var reasons = Reasons?.ToArray() ?? [.. Enumerable.Repeat(-1, Kept.Rows.Length)];
        reasons.AsSpan().Replace(-1, reason);
        return new FilteredRows(new PatientRecords(Kept.Table, [], []), reasons);
    }

    private static void FindReasons(
        ValueReader[] rules, ReadOnlySpan<int> allRows, ReadOnlySpan<int> allIndices, int[] reasons)
    {
        Span<int> rows = stackalloc int[allRows.Length];
        Span<int> indices = stackalloc int[allRows.Length];
        Span<double> answers = stackalloc double[allRows.Length];
        allRows.CopyTo(rows);
        allIndices.CopyTo(indices);
        for (var k = 0; k < rules.Length; k++)
        {
            rules[k].Read(rows, answers[..rows.Length]);
            var kept = 0;
            for (var i = 0; i < rows.Length; i++)
            {
                if (answers[i] != 1)
                {
                    reasons[indices[i]] = k;
                    continue;
                }
                rows[kept] = rows[i];
                indices[kept++] = indices[i];
            }
            rows = rows[..kept];
        }
    }
}
