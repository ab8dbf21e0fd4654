using System.Collections.Immutable;
using FedActors.Core.Results;

namespace FedActors.Reports.Wording;

/// <summary>A table as a journal prints it. The report, the console and a CSV file show the same cells.</summary>
/// <param name="Name">Names its section and its file.</param>
/// <param name="Rows">The first cell names the row. If it begins with spaces, the row belongs to the one above.</param>
public sealed record TextTable(string Name, string Title, ImmutableArray<string> Head, ImmutableArray<string[]> Rows)
{
    /// <summary>Says how to read the table.</summary>
    public string Note { get; init; } = "";

    public ResultTable ToResultTable() => new(Name, Head, [.. Rows.Select(row => new ResultRow([.. row], []))]);
}
