using System.Collections.Immutable;
using System.Text.RegularExpressions;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>
/// One place where a query reads files: a bare name, as in <c>FROM 'labs.csv'</c>, or the first argument of a table
/// function, as in <c>read_csv('labs.csv', delim = ';')</c>.
/// </summary>
/// <param name="Reader">The table function that reads the files. See <see cref="FileReaders.Normalize"/>.</param>
/// <param name="Arguments">The full paths as SQL, and the CSV options that FedActors adds.</param>
/// <param name="UserOptions">The further arguments that the query passes. Null if FedActors cannot add options.</param>
/// <param name="Alias">DuckDB calls the table of labs.csv "labs". This AS clause keeps that name when a function call
/// replaces the bare name. Empty if the query has its own alias.</param>
internal sealed record FileReference(
    ImmutableArray<string> Paths, bool IsBareName, string Reader, string Arguments, string? UserOptions, string Alias)
{
    /// <summary>Whether DuckDB infers column types from values. Parquet has fixed types, and a query can read a whole
    /// CSV file as text.</summary>
    public bool GuessesTypes => Paths.Any(path => FileReaders.Choose(path) != FileReaders.Parquet)
        && !Regex.IsMatch(UserOptions ?? "", @"(?i)\ball_varchar\s*:?=\s*true", RegexOptions.CultureInvariant);

    /// <summary>The SQL that replaces the file names in the query.</summary>
    /// <param name="options">Further arguments for the reader, each after a comma.</param>
    public string ToSql(string options)
    {
        var arguments = Arguments + options;
        if (!IsBareName)
            return arguments;
        var isSinglePath = arguments == Sql.Text(Paths[0]);
        if (isSinglePath && FileReaders.HasKnownExtension(Paths[0]))
            return arguments;
        return $"{Reader}({arguments}){Alias}";
    }
}
