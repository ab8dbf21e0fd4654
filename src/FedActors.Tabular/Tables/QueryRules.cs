//  Which queries keep patients apart
//      Differential privacy limits what one patient changes. So with a privacy ledger, a patient must decide only about
//      the patient's own rows.
//  Refused:  window functions, LIMIT, samples, DISTINCT ON, aggregates without the patient in each group, subqueries
//            that give one value, and numbers or positions of rows. Each can use the rows of other patients.
//            A query inside a text is refused, because the check cannot see it.
//            A column is refused if a few values decide its meaning for all rows.
//  Not seen: a join of patients with each other. docs/privacy.md says so.

using System.Globalization;
using System.Text.Json;
using DuckDB.NET.Data;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;

namespace FedActors.Tabular.Tables;

/// <summary>Checks a query at a hospital that has a privacy ledger.</summary>
internal static class QueryRules
{
    // So many rows can belong to one patient.
    private const int FewRows = 10;

    // Aggregates of PostgreSQL that DuckDB does not have. Those that end in _agg are recognised by this ending.
    private static readonly string[] ServerAggregates = ["every", "xmlagg", "percentile_cont", "percentile_disc"];

    /// <exception cref="FaultException">FA-2040: one patient can change another patient's row.</exception>
    public static void Check(PatientSource source)
    {
        using var connection = new DuckDBConnection("DataSource=:memory:");
        connection.Open();
        using var parsed = JsonDocument.Parse(Sql.TreeOf(connection, source.Query), Sql.DeepTree);
        // A query that is not SQL fails later, with the database's own message.
        var found = !parsed.RootElement.GetProperty("error").GetBoolean()
            ? new Search(AggregatesOf(connection), NamesOfPatients(parsed.RootElement)).In(parsed.RootElement, false)
            : source.Database == PatientSource.Files ? null : "something that this program cannot check";
        if (found is not null)
            throw new FaultException(new Fault(FaultNumber.PatientsDependOnOthers,
                $"The query has {found}. With it, one patient can change the row of another, and the privacy ledger "
                    + "charges too little.", source.Where,
                "Let each row depend on one patient. Aggregates are allowed with GROUP BY patient. "
                + "If jobs with noise have run before, read 'fedactors privacy reconcile --help'."));
    }

    /// <summary>Checks the result of the query. This happens when the node starts, so no job's refusal depends on a
    /// patient's value.</summary>
    /// <exception cref="FaultException">FA-2005: a column holds dates. FA-2040: a few values decide how all other
    /// values of a column are read.</exception>
    public static void Check(Table table, string where)
    {
        if (ColumnChecks.DateFault(table.Columns, where) is { } dates)
            throw new FaultException(dates);
        // Without ids, the hash of a row decides who is held out. Numbers and text have different hashes.
        var hashesRows = table.Find(PatientRoles.Patient) is null;
        foreach (var column in table.Columns.Where(column => column.IsText && !PatientRoles.IsRole(column.Name)))
        {
            var name = Sql.Name(column.Name);
            var (what, fix) =
                !column.NumbersOfWords.SequenceEqual(column.Words.Select(Column.NumberOf))
                    ? ("commas that can mean decimals or thousands",
                        "Give read_csv the option decimal_separator = ',' or thousands = ','.")
                : HasFewOthers(column, table.Rows, IsTruth)
                    ? ("a few other values among words for yes and no", $"Write try_cast({name} AS BOOLEAN) AS {name}.")
                : hashesRows && HasFewOthers(column, table.Rows, IsNumber)
                    ? ("a few other values among numbers",
                        $"Write try_cast({name} AS DOUBLE) AS {name}, or let the query return the column patient.")
                : ("", "");
            if (what.Length > 0)
                throw new FaultException(new Fault(FaultNumber.PatientsDependOnOthers,
                    $"'{column.Name}' has {what}. So one patient can change how the other rows are read, and the "
                        + "privacy ledger charges too little.", where, fix));
        }

        // T and F are left out, because F more often means female.
        static bool IsTruth(string word) => word.ToLowerInvariant() is "true" or "false" or "yes" or "no";

        // DuckDB takes 007 for text.
        static bool IsNumber(string word) => word is not ['0', >= '0' and <= '9', ..]
            && double.TryParse(word, NumberStyles.Float, CultureInfo.InvariantCulture, out _);
    }

    private static bool HasFewOthers(Column column, int rows, Func<string, bool> isUsual)
    {
        bool[] usual = [.. column.Words.Select(isUsual)];
        var codes = Enumerable.Range(0, rows).Select(column.Code).Where(code => code >= 0).ToList();
        return codes.Count(code => !usual[code]) is > 0 and <= FewRows and var others && 2 * others < codes.Count;
    }

    private static HashSet<string> AggregatesOf(DuckDBConnection connection)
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
        var names = new HashSet<string>(ServerAggregates, StringComparer.OrdinalIgnoreCase);
        while (rows.Read())
            names.Add(rows.GetString(0));
        return names;
    }

    // In GROUP BY, the patient can have the name that the column has in its table.
    private static HashSet<string> NamesOfPatients(JsonElement tree)
    {
        var names = new HashSet<string>(StringComparer.OrdinalIgnoreCase) { PatientRoles.Patient };
        Collect(tree);
        return names;

        void Collect(JsonElement node)
        {
            if (node.ValueKind == JsonValueKind.Array)
                foreach (var item in node.EnumerateArray())
                    Collect(item);
            if (node.ValueKind != JsonValueKind.Object)
                return;
            if (string.Equals(TextOf(node, "alias"), PatientRoles.Patient, StringComparison.OrdinalIgnoreCase)
                && LastName(node) is { } name)
                names.Add(name);
            foreach (var part in node.EnumerateObject())
                Collect(part.Value);
        }
    }

    private static string? LastName(JsonElement expression) =>
        expression.TryGetProperty("column_names", out var names) && names.GetArrayLength() > 0
            ? names[names.GetArrayLength() - 1].GetString()
            : null;

    private static string TextOf(JsonElement node, string key) =>
        node.ValueKind == JsonValueKind.Object && node.TryGetProperty(key, out var value)
            && value.ValueKind == JsonValueKind.String ? value.GetString()! : "";

    /// <param name="patients">Names of the column that identifies a patient.</param>
    private sealed class Search(HashSet<string> aggregates, HashSet<string> patients)
    {
        /// <summary>The first part of the tree that can mix patients, in words; null if there is none.</summary>
        /// <param name="isGrouped">Whether each group of the surrounding SELECT is one patient.</param>
        public string? In(JsonElement node, bool isGrouped)
        {
            if (node.ValueKind == JsonValueKind.Array)
                return First(node.EnumerateArray(), isGrouped);
            if (node.ValueKind != JsonValueKind.Object)
                return null;
            var (type, kind) = (TextOf(node, "type"), TextOf(node, "class"));
            if (type == "SELECT_NODE")
                isGrouped = IsGroupedByPatient(node);
            if (type == "PIVOT")
                isGrouped = node.GetProperty("groups").EnumerateArray().Any(name => patients.Contains($"{name}"));
            if (type == "SHOW_REF")
                return "SUMMARIZE or DESCRIBE";
            if (TextOf(node, "ref_type") == "POSITIONAL")
                return "a positional join";
            if (TextOf(node, "with_ordinality") == "WITH_ORDINALITY" && FunctionOf(node.GetProperty("function")) != "unnest"
                || LastName(node)?.ToLowerInvariant() is "file_row_number" or "rowid" or "ctid")
                return "the numbers of rows";
            if (FunctionOf(node) is "query" or "query_table" or "json_execute_serialized_sql" or "query_to_xml")
                return "a query inside a text";
            if (FunctionOf(node) is "read_text" or "read_blob" || FunctionOf(node).EndsWith("metadata", StringComparison.Ordinal))
                return "a function that makes one row of a whole file";
            if (type is "LIMIT_MODIFIER" or "LIMIT_PERCENT_MODIFIER")
                return "LIMIT";
            if (type == "DISTINCT_MODIFIER" && node.TryGetProperty("distinct_on_targets", out var on)
                && on.ValueKind == JsonValueKind.Array && on.GetArrayLength() > 0)
                return "DISTINCT ON";
            if (kind == "SUBQUERY")
                return "a subquery inside an expression";
            if (kind == "WINDOW")
                return "a window function";
            if (kind == "FUNCTION" && !isGrouped && IsAggregate(FunctionOf(node)))
                return $"the aggregate {FunctionOf(node)} over several patients";
            if (node.TryGetProperty("sample", out var sample) && sample.ValueKind == JsonValueKind.Object)
                return "a sample";
            return First(node.EnumerateObject().Select(part => part.Value), isGrouped);
        }

        private string? First(IEnumerable<JsonElement> nodes, bool isGrouped) =>
            nodes.Select(node => In(node, isGrouped)).FirstOrDefault(found => found is not null);

        private bool IsGroupedByPatient(JsonElement select)
        {
            var items = select.GetProperty("select_list").EnumerateArray().ToList();
            if (TextOf(select, "aggregate_handling") == "FORCE_AGGREGATES")     // GROUP BY ALL
                return items.Any(IsPatient);
            bool[] isPatient = [.. select.GetProperty("group_expressions").EnumerateArray().Select(group =>
                IsPatient(group)
                || PositionOf(group) is { } at && at >= 1 && at <= items.Count && IsPatient(items[at - 1]))];
            // ROLLUP, CUBE and GROUPING SETS have several sets of columns. Each set needs the patient.
            var sets = select.GetProperty("group_sets").EnumerateArray().ToList();
            return sets.Count > 0 && sets.TrueForAll(set => set.EnumerateArray().Any(at => isPatient[at.GetInt32()]));
        }

        private bool IsAggregate(string function) =>
            aggregates.Contains(function) || function.EndsWith("_agg", StringComparison.Ordinal);

        private static string FunctionOf(JsonElement node) => TextOf(node, "function_name").ToLowerInvariant();

        private bool IsPatient(JsonElement expression) =>
            patients.Contains(TextOf(expression, "alias"))
            || LastName(expression) is { } name && patients.Contains(name);

        private static int? PositionOf(JsonElement group) =>
            TextOf(group, "class") == "CONSTANT" && group.GetProperty("value").TryGetProperty("value", out var value)
                && value.ValueKind == JsonValueKind.Number && value.TryGetInt32(out var at) ? at : null;
    }
}
