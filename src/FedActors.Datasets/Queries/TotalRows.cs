using System.Text.RegularExpressions;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>Refuses totals and remarks at the end of a table, which would count as patients.</summary>
internal static partial class TotalRows
{
    // With fewer rows, nothing about the last one is unusual.
    private const int MinRows = 5;

    private const int MaxFooterRows = 6;

    /// <exception cref="FaultException">FA-2050: the file has such a row, and the query does not leave it out.
    /// </exception>
    public static void Check(QueryContext context, CellFile file)
    {
        var start = Math.Max(0, Array.FindIndex(file.Scan.Columns, column => column.Seen != Spelling.None));
        var rows = file.Scan.LastRows.ConvertAll(row => row[start..]);
        if (rows is not [.., [_, _, ..]])
            return;
        var source = context.Source;
        var column = source.MayQuote ? Sql.Name(file.Head.Names[start]) : "COLUMN";
        // Each group of patients can end with a row of its own.
        var subtotal = rows.Select(row => LabelPattern().Match(row[0]).Groups["word"].Value)
            .FirstOrDefault(word => word.Length > 0);
        if (subtotal is not null && !IsInQuery($"'{subtotal}"))
            throw context.Refuse($"{file.Name} has rows with subtotals among the patients.",
                "Delete all such rows, or leave them out in the query: "
                    + $"WHERE ({column} ILIKE '{subtotal}%') IS NOT TRUE.");
        var footer = subtotal is null ? FindFooter(rows).Select(row => row[0]).Distinct().ToList() : [];
        if (footer.TrueForAll(first => IsInQuery(first.Length > 0 ? Sql.Text(first) : "IS NOT NULL")))
            return;
        var conditions = string.Join(" AND ", footer.Select(first => first.Length == 0
            ? $"{column} IS NOT NULL"
            : $"{column} IS DISTINCT FROM {(source.MayQuote ? Sql.Text(first) : "'ITS FIRST CELL'")}"));
        throw footer.Count == 1
            ? context.Refuse($"The last row of {file.Name} looks like a total or a remark rather than a patient.",
                $"Delete this row, or leave it out in the query: WHERE {conditions}.")
            : context.Refuse($"The last rows of {file.Name} look like totals or remarks rather than patients.",
                $"Delete these rows, or leave them out in the query: WHERE {conditions}.");

        bool IsInQuery(string text) => source.Query.Contains(text, StringComparison.OrdinalIgnoreCase);
    }

    // A total can be followed by a mean or a remark, so this is the longest run of such rows at the end.
    private static List<string[]> FindFooter(List<string[]> rows)
    {
        for (var length = Math.Min(MaxFooterRows, rows.Count - 1); length > 0; length--)
        {
            var patients = rows[..^length];
            if (rows[^length..].TrueForAll(row => IsLabelled(row, patients) || IsUnusual(row, patients)))
                return rows[^length..];
        }
        return [];
    }

    private static bool IsLabelled(string[] cells, List<string[]> others) =>
        LabelPattern().IsMatch(cells[0]) && !others.Exists(row => row[0] == cells[0]);

    // A footer's first cell has a shape that at most 5% of the other rows share. In addition, the row is half
    // empty, repeats one value, or has a fraction (such as a mean) in a column of integers.
    private static bool IsUnusual(string[] cells, List<string[]> others)
    {
        if (others.Count < MinRows || 20 * others.Count(row => GetShape(row[0]) == GetShape(cells[0])) > others.Count)
            return false;
        if (2 * CountFilled(cells) <= others.Min(CountFilled) || cells.All(cell => cell == cells[0]))
            return true;
        return Enumerable.Range(1, cells.Length - 1).Any(k =>
            Column.ParseNumber(cells[k]) % 1 is > 0 or < 0
                && others.TrueForAll(row => Column.ParseNumber(row[k]) % 1 == 0));
    }

    private static int CountFilled(string[] cells) => cells.Count(cell => cell.Length > 0);

    // Replaces each run of letters by "a" and each run of digits by "0". P17 and P2041 both become "a0".
    private static string GetShape(string cell) =>
        RunPattern().Replace(cell, run => char.IsDigit(run.Value[0]) ? "0" : "a");

    // "Total", "Mean:", "Subtotal ward 3". Only subtotals and grand totals may have further text.
    [GeneratedRegex(@"^((?<word>(sub|grand)[ -]?total)\b.*|(total|totals|sum|mean|average|median|"
        + @"summe|gesamt|mittelwert|somme|moyenne|totale|totaal|suma)\s*:?)$",
        RegexOptions.IgnoreCase)]
    private static partial Regex LabelPattern();

    [GeneratedRegex(@"\p{L}+|\d+")]
    private static partial Regex RunPattern();
}
