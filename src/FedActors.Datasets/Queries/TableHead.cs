using System.Text.RegularExpressions;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>Where the table begins in a CSV file or a sheet, and the names of its columns.</summary>
/// <param name="Row">The index of the header, or of the first patient if there is none.</param>
/// <param name="Nameless">The <paramref name="Names"/> that neither the file nor the query gives.</param>
internal sealed record TableHead(int Row, bool HasHeader, List<string> Names, List<string> Nameless)
{
    /// <summary>How many rows <see cref="Find"/> needs.</summary>
    public const int MaxRows = 60;

    /// <exception cref="FaultException">The file has no table.</exception>
    public static TableHead Find(QueryContext context, string file, List<string[]> rows, ReaderOptions options)
    {
        rows = rows.ConvertAll(row => Array.ConvertAll(row, cell => cell.Trim()));
        var first = rows.FindIndex(row => CountFilled(row) > 0);
        if (first < 0)
            throw new FaultException(new Fault(AnalysisFaults.EmptyHospital, $"The file {file} is empty.",
                context.Source.Where, "Export the file again, or leave it out."));
        var start = options.Has("skip") ? first : SkipTitles(rows);
        var below = rows.Skip(start + 1).Where(row => CountFilled(row) > 0).ToList();
        var hasHeader = options.Has("header") ? options.IsOn("header") : IsHeader(rows[start], below);
        if (!hasHeader)
            start = first;
        var declared = options.Has("columns") ? [.. options.List("columns").Chunk(2).Select(pair => pair[0])]
            : options.List("names");
        var head = new TableHead(start, hasHeader, [], []);
        var width = MeasureWidth(rows[start], below);
        for (var column = 0; column < width; column++)
        {
            var name = declared.ElementAtOrDefault(column) ?? (hasHeader ? rows[start].ElementAtOrDefault(column) : "");
            if (options.IsOn("normalize_names"))
                name = Regex.Replace(name ?? "", @"\s+|(\W)", mark => mark.Groups[1].Success ? "" : "_",
                    RegexOptions.CultureInvariant).ToLowerInvariant();
            head.AddName(context, file, name, width);
        }
        return head;
    }

    // The header is the first row that is as full as a typical patient's. R and pandas leave its first cell empty.
    private static int SkipTitles(List<string[]> rows)
    {
        var counts = rows.Select(CountFilled).Where(count => count > 0).ToList();
        var later = counts.Skip(counts.Count / 2).Order().ToList();
        var typical = later[(later.Count - 1) / 2];
        var full = rows.FindIndex(row => CountFilled(row) > 0 && CountFilled(["first", .. row[1..]]) >= typical);
        // If that row is a patient, the header lacks some names.
        return rows[full].Any(IsValue) ? rows.FindIndex(row => 2 * CountFilled(row) > typical || row == rows[full])
            : full;
    }

    // A header has no numbers, or else a word above a column of numbers.
    private static bool IsHeader(string[] row, List<string[]> below) =>
        !row.Any(IsValue) || row.Index().Any(cell => IsWord(cell.Item) && HasOnlyValues(below, cell.Index));

    private static bool HasOnlyValues(List<string[]> rows, int column)
    {
        var cells = rows.ConvertAll(row => row.ElementAtOrDefault(column) ?? "");
        return cells.Exists(IsValue) && !cells.Exists(IsWord);
    }

    // Some programs end the header with a separator but not the rows, or the reverse.
    private static int MeasureWidth(string[] header, List<string[]> below)
    {
        if (below.Select(row => row.Length).Distinct().ToList() is not [var width])
            return header.Length;
        var surplus = below.Append(header).SelectMany(row => row.Skip(Math.Min(width, header.Length)));
        return surplus.All(cell => cell.Length == 0) ? width : header.Length;
    }

    // The names of unnamed and repeated columns are those of DuckDB.
    private void AddName(QueryContext context, string file, string? given, int width)
    {
        var name = given;
        if (string.IsNullOrEmpty(name))
            Nameless.Add(name = "column" + $"{Names.Count}".PadLeft($"{width - 1}".Length, '0'));
        var unique = name;
        for (var copy = 1; Names.Contains(unique, StringComparer.OrdinalIgnoreCase); copy++)
            unique = $"{name}_{copy}";
        if (unique != name)
            context.Notes.Add(context.Source.MayQuote
                ? $"{file} has two columns named '{name}'. The query calls the second one '{unique}'."
                : $"{file} has two columns with the same name. The query adds a number to the second name.");
        Names.Add(unique);
    }

    // A line such as sep=; is meant for Excel.
    private static int CountFilled(string[] row) =>
        row is [['s', 'e', 'p', '=', ..], ..] ? 0 : row.Count(cell => cell.Length > 0);

    private static bool IsValue(string cell) => !double.IsNaN(Column.ParseNumber(cell)) || DateFormats.IsDate(cell);

    private static bool IsWord(string cell) =>
        cell.Length > 0 && !IsValue(cell) && !ColumnChecks.IsMissingAmongNumbers(cell);
}
