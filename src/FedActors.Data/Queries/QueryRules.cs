//  Which queries keep patients apart
//      Differential privacy limits what one patient changes. So with a privacy ledger, a patient must decide only about
//      the patient's own rows.
//  Refused: parts of the query that can use the rows of other patients (CrossRowDependencySearch.cs), and a column
//            whose meaning a few values decide for all rows.
//  Not seen: views, and joins of two different tables that combine different patients. docs/research/data.md says so.

using System.Text.RegularExpressions;
using DuckDB.NET.Data;
using FedActors.Data.Faults;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Data.Queries;

/// <summary>Checks a query at a hospital that has a privacy ledger.</summary>
internal static partial class QueryRules
{
    // Without ids, up to this many rows can belong to one patient.
    private const int Few = 10;

    // Aggregates of standard SQL that DuckDB does not have. Those with agg in their names need no list.
    private static readonly string[] ServerAggregates = ["every", "percentile_cont", "percentile_disc"];

    // DuckDB takes these words for numbers. It takes 007 and +1 for text.
    [GeneratedRegex(@"(?i)^(?!0\d)-?((\d+\.?\d*|\.\d+)(e[+-]?\d+)?|nan|inf|infinity)$")]
    private static partial Regex Number();

    [GeneratedRegex("(?i)^(t|f|true|false|yes|no)$")]
    private static partial Regex Truth();

    /// <param name="source">Has the query as the database will get it.</param>
    /// <param name="aggregates">Further names of aggregates. A server can have its own.</param>
    /// <exception cref="FaultException">FA-2040: one patient can change another patient's row.</exception>
    public static void Check(PatientSource source, IEnumerable<string>? aggregates = null)
    {
        using var connection = new DuckDBConnection("DataSource=:memory:");
        connection.Open();
        var tree = SqlStatements.TreeOf(connection, source.Query);
        // DuckDB itself refuses a text that is not SQL, with a message that names the line.
        if (source.Database == PatientSource.Files && tree.Text("error_type") == "parser")
            return;
        if ((bool)tree["error"]!)
            throw new FaultException(new Fault(DataFaults.PatientsDependOnOthers,
                "The query has a part that the privacy rules cannot check "
                    + $"({tree.Text("error_message").TrimEnd('!', '.')}).",
                source.Where,
                "Write one SELECT in standard SQL. Write AS before each new name, put unusual names in double quotes, "
                    + "and use functions instead of special operators."));
        if (CrossRowDependencySearch.Find(tree, AggregatesOf(connection, aggregates ?? [])) is { } found)
            throw new FaultException(new Fault(DataFaults.PatientsDependOnOthers,
                $"The query has {found}. With it, one patient can change the row of another, and the privacy ledger "
                    + "charges too little.", source.Where,
                "Let each row depend on one patient. Aggregates are allowed with GROUP BY patient. Join their "
                + "results by the returned id: SELECT p.id AS patient ... ON labs.id = p.id. "
                + "If jobs with noise have run before, read 'fedactors privacy reconcile --help'."));
    }

    /// <summary>Checks the result of the query. This happens when the node starts, so no job's refusal depends on a
    /// patient's value.</summary>
    /// <param name="guessesTypes">Whether the database took the types of columns from their values.</param>
    /// <exception cref="FaultException">FA-2005: a column holds dates. FA-2040: a few values decide how all other
    /// values of a column are read.</exception>
    public static void Check(Table table, PatientSource source, bool guessesTypes)
    {
        if (ColumnChecks.DateFault(table.Columns, source.Where) is { } dates)
            throw new FaultException(dates);
        foreach (var column in table.Columns.Where(column => !PatientRoles.IsRole(column.Name)))
        {
            var (what, fix) = !column.NumbersOfWords.SequenceEqual(column.Words.Select(Column.NumberOf))
                ? ("commas that can mean decimals or thousands",
                    "Give read_csv the option decimal_separator = ',' or thousands = ','.")
                : guessesTypes && !GivesType(source.Query, column) ? WhatFewDecide(column, table)
                : default;
            if (what is not null)
                throw new FaultException(new Fault(DataFaults.PatientsDependOnOthers,
                    $"'{column.Name}' has {what}. So one patient can change how the other rows are read, and the "
                        + "privacy ledger charges too little.", source.Where, fix));
        }
    }

    // The query can rename the column. The option types then has the name in the file.
    private static bool GivesType(string query, Column column) =>
        Regex.Matches(query, $"(?i)(\\w+)\"?\\s+AS\\s+\"?{Regex.Escape(column.Name)}\\b")
            .Select(renamed => renamed.Groups[1].Value).Append(column.Name)
            .Select(name => Regex.Escape(name.Replace("'", "''", StringComparison.Ordinal)))
            .Any(name => Regex.IsMatch(query, $"(?i)[{{,]\\s*['\"]?{name}['\"]?\\s*:\\s*'\\w"));

    // Describes how a few patients decide the column's type for all others. Returns default if they do not.
    private static (string What, string Fix) WhatFewDecide(Column column, Table table)
    {
        var name = Sql.Name(column.Name);
        var patients = table.Find(PatientRoles.Patient);
        string Give(string type) => "Give the type, under the column's name in the file: "
            + $"read_csv('FILE', types = {{{Sql.Text(column.Name)}: '{type}'}}).";
        string GiveOrCast(string type) =>
            $"{Give("VARCHAR")} If the others are missing values, write try_cast({name} AS {type}) AS {name}.";
        // Without ids, the hash of a row decides who is held out. Numbers and text have different hashes, and an empty
        // column is text.
        if (!column.IsText)
            return patients is null && table.Rows > 2 * Few && AreFew(Rows())
                ? ("a value for only a few patients", $"{Give("DOUBLE")} Or return the column patient.")
                : default;
        if (HasFewOthers(Truth()))
            return ("a few other values among words for yes and no, or among T and F", GiveOrCast("BOOLEAN"));
        // As a number, 1.0 is the category 1. As text, it is another one.
        return (patients is null || column.Words.Any(word => Number().IsMatch(word) && !Column.IsShortestNumber(word)))
            && HasFewOthers(Number())
            ? ("a few other values among numbers", GiveOrCast("DOUBLE"))
            : default;

        IEnumerable<int> Rows() => Enumerable.Range(0, table.Rows).Where(row => !column.IsMissing(row));

        bool AreFew(IEnumerable<int> rows) =>
            rows.DistinctBy(row => patients is { IsText: true } ? patients.Code(row) : row).Take(Few + 1).Count()
                is > 0 and <= Few;

        bool HasFewOthers(Regex kind)
        {
            bool[] isDefault = [.. column.Words.Select(word => kind.IsMatch(word))];
            var others = Rows().Where(row => !isDefault[column.Code(row)]);
            return Rows().Count(row => isDefault[column.Code(row)]) > Few
                && (AreFew(others) || AreFew(others.Concat(column.PaddedRows)));
        }
    }

    private static HashSet<string> AggregatesOf(DuckDBConnection connection, IEnumerable<string> further)
    {
        using var command = connection.CreateCommand();
        // Macros, such as geomean, call aggregates. Other macros, such as wavg, call these macros.
        command.CommandText = """
            WITH RECURSIVE
              functions AS MATERIALIZED (SELECT function_name AS name, function_type, macro_definition
                                         FROM duckdb_functions()),
              mixing AS (SELECT name FROM functions WHERE function_type = 'aggregate'
                         UNION SELECT caller.name FROM functions caller JOIN mixing
                           ON list_contains(regexp_extract_all(macro_definition, '(\w+)"?\(', 1), mixing.name)
                         WHERE macro_definition IS NOT NULL)
            FROM mixing
            """;
        using var rows = command.ExecuteReader();
        var names = new HashSet<string>([.. ServerAggregates, .. further], StringComparer.OrdinalIgnoreCase);
        while (rows.Read())
            names.Add(rows.GetString(0));
        return names;
    }
}
