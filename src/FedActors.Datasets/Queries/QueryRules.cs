//  Which queries keep patients apart
//      Differential privacy limits what one patient changes. So with a privacy ledger, a patient must decide only about
//      the patient's own rows.
//  Refused: parts of the query that can use the rows of other patients (CrossRowDependencySearch.cs), and a column
//            whose meaning a few values decide for all rows.
//  Not seen: views, and joins of two different tables that combine different patients. docs/research/data.md says so.

using System.Text.RegularExpressions;
using DuckDB.NET.Data;
using FedActors.Datasets.Faults;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>Checks a query at a hospital that has a privacy ledger.</summary>
internal static partial class QueryRules
{
    // A group of at most this many patients counts as "a few". Without a patient id column, this many rows may all
    // belong to one patient.
    private const int MaxRowsOfOnePatient = 10;

    // Aggregates of standard SQL that DuckDB does not have. Those with agg in their names need no list.
    private static readonly string[] ServerAggregates = ["every", "percentile_cont", "percentile_disc"];

    // Strings that DuckDB's type inference reads as numbers: 12, -0.5, 1e-3, nan, inf. It reads 007 and +1 as text.
    [GeneratedRegex(@"(?i)^(?!0\d)-?((\d+\.?\d*|\.\d+)(e[+-]?\d+)?|nan|inf|infinity)$")]
    private static partial Regex NumberPattern();

    // Strings that DuckDB's type inference reads as booleans, in any case: T, false, Yes.
    [GeneratedRegex("(?i)^(t|f|true|false|yes|no)$")]
    private static partial Regex BooleanPattern();

    /// <summary>Rejects a query in which one patient's data can affect the row of another patient.</summary>
    /// <param name="source">Contains the query exactly as it will be sent to the database.</param>
    /// <param name="aggregates">Names of additional aggregate functions, such as those that a database server
    /// defines.</param>
    /// <exception cref="FaultException">FA-2040: one patient can change another patient's row.</exception>
    public static void Check(PatientSource source, IEnumerable<string>? aggregates = null)
    {
        using var connection = new DuckDBConnection("DataSource=:memory:");
        connection.Open();
        var tree = SqlStatements.ParseSyntaxTree(connection, source.Query);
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
        if (CrossRowDependencySearch.Find(tree, ListAggregateNames(connection, aggregates ?? [])) is { } dependency)
            throw new FaultException(new Fault(DataFaults.PatientsDependOnOthers,
                $"The query has {dependency}, so one patient can change another's row and the "
                    + "privacy ledger would charge too little.", source.Where,
                "Make each row depend on only one patient. Aggregates are allowed with GROUP BY patient; join their "
                + "results on the returned id: SELECT p.id AS patient ... ON labs.id = p.id. "
                + "If jobs with differential privacy have run before, read 'fedactors privacy reconcile --help'."));
    }

    /// <summary>Checks the result of the query. This happens when the node starts, so no job's refusal depends on a
    /// patient's value.</summary>
    /// <param name="guessesTypes">Whether the database inferred the column types from the values.</param>
    /// <exception cref="FaultException">FA-2005: a column holds dates. FA-2040: a few values decide how all other
    /// values of a column are read.</exception>
    public static void Check(Table table, PatientSource source, bool guessesTypes)
    {
        if (ColumnChecks.FindDateFault(table.Columns, source.Where) is { } dateFault)
            throw new FaultException(dateFault);
        foreach (var column in table.Columns.Where(column => !PatientRoles.IsRole(column.Name)))
        {
            var risk = FindAmbiguousCommas(column);
            if (risk is null && guessesTypes && !HasDeclaredType(source.Query, column))
                risk = FindTypeInferenceRisk(column, table);
            if (risk is not null)
                throw new FaultException(new Fault(DataFaults.PatientsDependOnOthers,
                    $"'{column.Name}' has {risk.Cause}, so one patient can change how the other rows are read and the "
                        + "privacy ledger would charge too little.", source.Where, risk.Fix));
        }
    }

    // Whether the query declares the column's type in read_csv's option "types". That option uses the column's name
    // in the file, which differs from the returned name if the query has an alias.
    private static bool HasDeclaredType(string query, Column column)
    {
        // For the column age, this matches: years AS age, or "Years" AS "age". Group 1 is the word before AS.
        var aliasPattern = $"(?i)(\\w+)\"?\\s+AS\\s+\"?{Regex.Escape(column.Name)}\\b";
        return Regex.Matches(query, aliasPattern, RegexOptions.CultureInvariant).Select(alias =>
            alias.Groups[1].Value).Append(column.Name)
            .Select(name => Regex.Escape(name.Replace("'", "''", StringComparison.Ordinal)))
            .Any(name => Regex.IsMatch(query, TypeEntryPattern(name), RegexOptions.CultureInvariant));

        // For the name age, this matches the start of the entry in: types = {'age': 'DOUBLE'}.
        static string TypeEntryPattern(string name) => $"(?i)[{{,]\\s*['\"]?{name}['\"]?\\s*:\\s*'\\w";
    }

    // The meaning of a comma was inferred from all values if a value parses differently on its own.
    private static ParsingRisk? FindAmbiguousCommas(Column column) =>
        column.ParsedValues.SequenceEqual(column.DistinctValues.Select(Column.ParseNumber))
            ? null
            : new ParsingRisk("commas that can mean decimals or thousands",
                "Pass decimal_separator = ',' or thousands = ',' to read_csv.");

    // Returns null unless the values of a few patients decide the inferred type of the column for all patients.
    private static ParsingRisk? FindTypeInferenceRisk(Column column, Table table)
    {
        var patientIds = table.Find(PatientRoles.Patient);
        var rowsWithValue = Enumerable.Range(0, table.Rows).Where(row => !column.IsMissing(row));
        if (!column.IsText)
        {
            // Without patient ids, a row's hash decides whether the row is held out. An empty column is inferred as
            // text, and text hashes differently from numbers. So a nearly empty column can change the whole split.
            if (patientIds is null && table.Rows > 2 * MaxRowsOfOnePatient && AreFewPatients(rowsWithValue))
                return new ParsingRisk("a value for only a few patients",
                    $"{SuggestType(column, "DOUBLE")} Alternatively, return the column patient.");
            return null;
        }
        if (HasFewExceptions(BooleanPattern()))
            return new ParsingRisk("a few other values among words for yes and no, or among T and F",
                SuggestCast(column, "BOOLEAN"));
        // Read as a number, 1.0 is the category 1. Read as text, it is a different category.
        var typeMatters = patientIds is null
            || column.DistinctValues.Any(value => NumberPattern().IsMatch(value) && !Column.IsShortestNumber(value));
        if (typeMatters && HasFewExceptions(NumberPattern()))
            return new ParsingRisk("a few other values among numbers", SuggestCast(column, "DOUBLE"));
        return null;

        bool AreFewPatients(IEnumerable<int> rows) =>
            rows.DistinctBy(row => patientIds is { IsText: true } ? patientIds.Code(row) : row)
                .Take(MaxRowsOfOnePatient + 1).Count()
                is > 0 and <= MaxRowsOfOnePatient;

        // Whether the column would have the pattern's type, but for the values of a few patients.
        bool HasFewExceptions(Regex typePattern)
        {
            bool[] matchesType = [.. column.DistinctValues.Select(value => typePattern.IsMatch(value))];
            var exceptionRows = rowsWithValue.Where(row => !matchesType[column.Code(row)]);
            return rowsWithValue.Count(row => matchesType[column.Code(row)]) > MaxRowsOfOnePatient
                && (AreFewPatients(exceptionRows) || AreFewPatients(exceptionRows.Concat(column.PaddedRows)));
        }
    }

    private static string SuggestType(Column column, string type) =>
        "Specify the type, using the column's name in the file: "
            + $"read_csv('FILE', types = {{{Sql.Text(column.Name)}: '{type}'}}).";

    private static string SuggestCast(Column column, string type)
    {
        var name = Sql.Name(column.Name);
        return SuggestType(column, "VARCHAR")
            + $" If the others are missing values, write try_cast({name} AS {type}) AS {name}.";
    }

    private static HashSet<string> ListAggregateNames(DuckDBConnection connection, IEnumerable<string> additionalNames)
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
        var names = new HashSet<string>([.. ServerAggregates, .. additionalNames], StringComparer.OrdinalIgnoreCase);
        while (rows.Read())
            names.Add(rows.GetString(0));
        return names;
    }

    /// <summary>A way in which a few values decide how a whole column is parsed, and the advice for the user.</summary>
    private sealed record ParsingRisk(string Cause, string Fix);
}
