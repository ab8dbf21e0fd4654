using System.Collections.Immutable;
using FedActors.Core.Results;

namespace FedActors.Reports.Wording;

/// <summary>A table as a journal prints it. The report, the console and a CSV file show the same cells.</summary>
/// <param name="Name">Names its section and its file.</param>
/// <param name="Rows">The first cell names the row. If it begins with spaces, the row belongs to the one above.</param>
public sealed record TextTable(string Name, string Title, ImmutableArray<string> Head, ImmutableArray<string[]> Rows)
{
    // So many fit on a page of A4.
    private const int MaxColumns = 7;

    /// <summary>Says how to read the table.</summary>
    public string Note { get; init; } = "";

    /// <summary>Parts that fit on a page. Each repeats the first column.</summary>
    public IEnumerable<TextTable> Split()
    {
        var cells = Head.Length - 1;
        if (cells <= MaxColumns)
            return [this];
        var parts = Math.Ceiling((double)cells / MaxColumns);
        return Enumerable.Range(1, cells).Chunk((int)Math.Ceiling(cells / parts)).Select(columns => this with
        {
            Head = [Head[0], .. columns.Select(k => Head[k])],
            Rows = [.. Rows.Select(string[] (row) => [row[0], .. columns.Select(k => row[k])])],
        });
    }

    public ResultTable ToResultTable() => ResultTable.FromTexts(Name, Head, Rows);
}
