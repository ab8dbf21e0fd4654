//  Which queries keep patients apart
//      Differential privacy limits what one patient changes. So with a privacy ledger, a patient must decide only about
//      the patient's own rows.
//  Refused:  window functions, LIMIT, samples, DISTINCT ON, aggregates without the patient in GROUP BY, and subqueries
//            that give one value. Each can use the rows of other patients.
//            Also a column whose meaning a few values decide for all rows.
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
        command.CommandText = "SELECT DISTINCT function_name FROM duckdb_functions() WHERE function_type = 'aggregate'";
        using var rows = command.ExecuteReader();
        var names = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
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
            if (type is "LIMIT_MODIFIER" or "LIMIT_PERCENT_MODIFIER")
                return "LIMIT";
            if (type == "DISTINCT_MODIFIER" && node.TryGetProperty("distinct_on_targets", out var on)
                && on.ValueKind == JsonValueKind.Array && on.GetArrayLength() > 0)
                return "DISTINCT ON";
            if (kind == "SUBQUERY")
                return "a subquery inside an expression";
            if (kind == "WINDOW")
                return "a window function";
            if (kind == "FUNCTION" && !isGrouped && aggregates.Contains(TextOf(node, "function_name")))
                return $"the aggregate {TextOf(node, "function_name")} over several patients";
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
            return select.TryGetProperty("group_expressions", out var groups) && groups.EnumerateArray().Any(group =>
                IsPatient(group)
                || PositionOf(group) is { } at && at >= 1 && at <= items.Count && IsPatient(items[at - 1]));
        }

        private bool IsPatient(JsonElement expression) =>
            patients.Contains(TextOf(expression, "alias"))
            || LastName(expression) is { } name && patients.Contains(name);

        private static int? PositionOf(JsonElement group) =>
            TextOf(group, "class") == "CONSTANT" && group.GetProperty("value").TryGetProperty("value", out var value)
                && value.ValueKind == JsonValueKind.Number && value.TryGetInt32(out var at) ? at : null;
    }
}
