using System.Collections.Immutable;
using System.Data.Common;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>A query and the open database that answers it.</summary>
/// <param name="Text">The query as the database gets it, with the full paths of its files.</param>
/// <param name="GuessesTypes">Whether the database takes the type of a column from the column's values.</param>
internal sealed record OpenQuery(DbConnection Connection, string Text, bool GuessesTypes)
{
    /// <summary>Whether the query reads a CSV file, whose cells may be escaped for spreadsheets.</summary>
    public bool ReadsCsv { get; init; }

    /// <inheritdoc cref="Table.Notes"/>
    public ImmutableArray<string> Notes { get; init; } = [];

    /// <summary>Each looks for values that would explain why the query has failed, and returns null if there are none.
    /// </summary>
    public IReadOnlyList<Func<Fault?>> Suspects { get; init; } = [];
}
