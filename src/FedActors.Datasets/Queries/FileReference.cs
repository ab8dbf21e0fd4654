using System.Collections.Immutable;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>
/// One place where a query reads files: a bare name, as in <c>FROM 'labs.csv'</c>, or the first argument of a table
/// function, as in <c>read_csv('labs.csv', delim = ';')</c>.
/// </summary>
/// <param name="Place">The part of the query that stands for the table, or only for the files if there are no
/// <paramref name="Options"/>.</param>
/// <param name="Reader">The table function that reads the files. See <see cref="FileReaders.Normalize"/>.</param>
/// <param name="Options">Null unless the files are the whole first argument.</param>
/// <param name="Alias">DuckDB calls the table of labs.csv "labs". This AS clause keeps that name. Empty if the query
/// has its own alias, or calls a function.</param>
internal sealed record FileReference(
    Range Place, ImmutableArray<string> Paths, string Reader, ReaderOptions? Options, string Alias)
{
    /// <summary>Whether column types follow from values. Parquet has fixed types, and a query can read a whole CSV file
    /// as text.</summary>
    public bool GuessesTypes => Reader != FileReaders.Parquet && Options?.IsOn("all_varchar") != true;

    /// <summary>The full paths as SQL.</summary>
    public string Files => Paths is [var path] ? Sql.Text(path) : $"[{string.Join(", ", Paths.Select(Sql.Text))}]";
}
