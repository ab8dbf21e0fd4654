using System.Text.RegularExpressions;
using CsvHelper;
using FedActors.Core.Results;
using FedActors.Reports;

namespace FedActors.Client.Results;

/// <summary>
/// Compares a CSV file with a table of the signed result, cell by cell. An earlier version may have escaped the cells
/// differently, written fewer columns, or used other words in a table for manuscripts.
/// </summary>
internal static partial class CsvComparison
{
    /// <exception cref="FormatException">The text is not a table.</exception>
    public static FileMatch Compare(string text, ResultTable table)
    {
        var current = CsvTables.ToCsv(table);
        if (text == current)
            return FileMatch.Same;
        var found = ReadColumns(text);
        var expected = ReadColumns(current);
        var isComplete = found.Count == expected.Count;
        if (AreAmong(found, expected, string.Equals))
            return isComplete ? FileMatch.Same : FileMatch.NumbersOnly;
        if (!CsvTables.IsForManuscripts(table.Name))
            return FileMatch.Changed;
        var cells = expected.SelectMany(column => column).ToHashSet();
        return AreAmong(found, expected, IsReworded) ? FileMatch.NumbersOnly : FileMatch.Changed;

        // A label that belongs in another cell was moved, not reworded.
        bool IsReworded(string cell, string expectedCell)
        {
            if (cell == expectedCell)
                return true;
            return !cells.Contains(cell) && ListNumbers(cell).SequenceEqual(ListNumbers(expectedCell));
        }
    }

    // Whether each column is one of the expected columns, in their order.
    private static bool AreAmong(List<string[]> columns, List<string[]> expected, Func<string, string, bool> matches)
    {
        var position = -1;
        foreach (var column in columns)
        {
            position = expected.FindIndex(position + 1,
                candidate => candidate.Length == column.Length && column.Zip(candidate, matches).All(same => same));
            if (position < 0)
                return false;
        }
        return true;
    }

    private static IEnumerable<string> ListNumbers(string cell) =>
        NumberPattern().Matches(ConfidenceLevelPattern().Replace(cell, "")).Select(number => number.Value);

    // Each column begins with its heading.
    private static List<string[]> ReadColumns(string text)
    {
        using var reader = CsvReader.Create(new StringReader(text), new CsvReaderOptions
        {
            HasHeader = false,
            Separator = ',',
            DetectSeparatorHint = false,
            OnMalformedRecord = _ => throw new FormatException(),
        });
        var rows = new List<string[]>();
        while (reader.Read())
            rows.Add(Array.ConvertAll(reader.Current.ToArray(), cell => FormulaEscapePattern().Replace(cell, "")));
        if (rows.Count == 0 || rows.Exists(row => row.Length != rows[0].Length))
            throw new FormatException();
        return [.. rows[0].Select((_, column) => rows.Select(row => row[column]).ToArray())];
    }

    // The apostrophe that stops a spreadsheet from reading a cell, or a part of it, as a formula.
    [GeneratedRegex(@"(?<=^|[,;\t\r\n])'+")]
    private static partial Regex FormulaEscapePattern();

    // Includes the sign, as in "−0.3" and "<0.001", but not the digit of a name such as "Q1".
    [GeneratedRegex(@"(?<![\p{L}\d])(?:[<>≤≥] ?)?[-−]?\.?\d+(?:[.,]\d+)*(?:[eE][-−+]?\d+)?")]
    private static partial Regex NumberPattern();

    [GeneratedRegex(@"95\s?%\s(?=CI|confidence|interval)")]
    private static partial Regex ConfidenceLevelPattern();
}
