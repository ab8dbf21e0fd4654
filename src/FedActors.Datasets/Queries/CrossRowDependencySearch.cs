using System.Collections.Immutable;
using System.Text.Json.Nodes;
using FedActors.Tables.Patients;
using static FedActors.Datasets.Queries.SqlSyntaxTree;

namespace FedActors.Datasets.Queries;

/// <summary>Walks a query's syntax tree to find a construct through which one patient's data can affect another
/// patient's row, such as a window function, LIMIT, or an aggregate over several patients.</summary>
internal sealed class CrossRowDependencySearch
{
    private readonly HashSet<string> _aggregates;

    // Memoises visited subqueries. In a chain of CTEs, each can read its predecessor several times, which would take
    // exponential time.
    private readonly Dictionary<(JsonNode Query, string Ids), List<Scan>> _scanCache = [];
    private bool _selectsPatientId;
    private string? _firstDependency;

    private CrossRowDependencySearch(HashSet<string> aggregates) => _aggregates = aggregates;

    /// <summary>One place where the query reads a table or a file.</summary>
    /// <param name="Ids">The expressions that identify the patient in this table. Empty for a lookup table.</param>
    private sealed record Scan(string Schema, string Table, List<QueryTerm> Ids);

    /// <summary>A query after FROM or in WITH.</summary>
    /// <param name="Outputs">The names of its columns, after a list such as t(a, b) has renamed them.</param>
    /// <param name="With">The common table expressions in its scope.</param>
    private sealed record Subquery(JsonNode Query, List<string> Outputs, ImmutableDictionary<string, Subquery> With)
    {
        public Subquery Renamed(List<string> names) =>
            this with { Outputs = [.. names, .. Outputs.Where((name, k) => k >= names.Count || name == Star)] };
    }

    /// <summary>Returns a description of the first construct that can mix patients, or null if there is none.</summary>
    /// <param name="tree">DuckDB's syntax tree of the query.</param>
    /// <param name="aggregates">The names of functions that combine rows.</param>
    public static string? Find(JsonNode tree, HashSet<string> aggregates)
    {
        var search = new CrossRowDependencySearch(aggregates);
        var emptyScope = ImmutableDictionary.Create<string, Subquery>(StringComparer.OrdinalIgnoreCase);
        foreach (var statement in tree.Items("statements"))
            search.VisitQuery(statement!["node"]!, [QueryTerm.Of(PatientRoles.Patient)], emptyScope);
        return search._firstDependency;
    }

    // ids: the expressions over the query's result that identify the patient.
    private List<Scan> VisitQuery(JsonNode query, List<QueryTerm> ids, ImmutableDictionary<string, Subquery> with)
    {
        if (_scanCache.TryGetValue((query, string.Concat(ids)), out var cachedScans))
            return cachedScans;
        foreach (var named in query["cte_map"].Items("map"))
            with = with.SetItem(named.Text("key"),
                CreateSubquery(named!["value"]!["query"]!["node"]!, with).Renamed(named["value"].Names("aliases")));
        var scans = query["right"] is null ? VisitSelect(query, ids, with) : VisitSetOperation(query, ids, with);
        return _scanCache[(query, string.Concat(ids))] =
            [.. scans.DistinctBy(scan => (scan.Schema, scan.Table, string.Concat(scan.Ids)))];
    }

    private List<Scan> VisitSetOperation(
        JsonNode union, List<QueryTerm> ids, ImmutableDictionary<string, Subquery> with)
    {
        VisitExpressions(union, isGrouped: false);
        var left = union["left"]!;
        var right = union["right"]!;
        var kind = union.Text("setop_type");
        var idsOfRight = kind == "UNION_BY_NAME" ? ids : RenameByPosition(ids, left.Outputs(), right.Outputs());
        if (kind is "EXCEPT" or "INTERSECT"
            && !(ContainsPatientId(left.Outputs(), ids) && ContainsPatientId(right.Outputs(), idsOfRight)))
            _firstDependency ??= $"{kind} without the column patient";
        // The second part of a recursive query reads the rows of the first part.
        var recursiveScope = union.Text("cte_name") is [_, ..] name
            ? with.SetItem(name, CreateSubquery(left, with).Renamed(union.Names("aliases")))
            : with;
        return [.. VisitQuery(left, ids, with), .. VisitQuery(right, idsOfRight, recursiveScope)];
    }

    private List<Scan> VisitSelect(JsonNode select, List<QueryTerm> ids, ImmutableDictionary<string, Subquery> with)
    {
        if ((select["from_table"] ?? select["source"]) is not { } from)
        {
            _firstDependency ??= "something that FedActors cannot check";
            return [];
        }
        var patientIds = new PatientIds(select, ids, table => FindSubquery(table, with)?.Outputs ?? []);
        _selectsPatientId |= patientIds.IsIdInSelectList;
        var isPivot = select.Text("type") == "PIVOT";
        VisitExpressions(
            select, isPivot ? ContainsPatientId(select.Names("groups"), ids) : IsGroupedByPatient(select, patientIds));
        return VisitFrom(from);

        List<Scan> VisitFrom(JsonNode table)
        {
            if (table.Text("type") == "PIVOT")
                return VisitSelect(table, patientIds.In(table), with);
            VisitExpressions(table, isGrouped: false);
            if (table.Text("type") == "JOIN")
                return CheckJoin(
                    VisitFrom(table["left"]!), VisitFrom(table["right"]!), _selectsPatientId
                        && !patientIds.HasCompositeId);
            if (FindSubquery(table, with) is var (query, outputs, scope))
                return VisitQuery(query, RenameByPosition(patientIds.In(table), outputs, query.Outputs()), scope);
            return GetSourceName(table) is [_, ..] name
                ? [new Scan(table.Text("schema_name"), name, patientIds.In(table))]
                : [];
        }
    }

    // allowsLookupTables: whether a table without patient ids is known to be a lookup table. Otherwise it may hold
    // patients.
    private List<Scan> CheckJoin(List<Scan> left, List<Scan> right, bool allowsLookupTables)
    {
        if (left.Find(
            scan => right.Exists(other => IsSameTable(scan, other) && !IsSelfJoinSafe(scan, other, allowsLookupTables)))
            is { } selfJoined)
            _firstDependency ??= $"a join of the table {Path.GetFileName(selfJoined.Table)} with itself, not by "
                + "patient";
        return [.. left, .. right];

        static bool IsSameTable(Scan scan, Scan other) => Same(scan.Table, other.Table)
            && (Same(scan.Schema, other.Schema) || scan.Schema.Length == 0 || other.Schema.Length == 0);
    }

    private static bool IsSelfJoinSafe(Scan scan, Scan other, bool allowsLookupTables) => (scan.Ids, other.Ids) switch
    {
        ([], []) => allowsLookupTables,
        ([], _) or (_, []) => false,
        // One file of FHIR can hold a patient and the patient's findings.
        _ => scan.Ids.Intersect(other.Ids).Any()
            || scan.Ids.Concat(other.Ids).SelectMany(id => id.Columns).Any(column =>
            column.EndsWith("subject.reference", StringComparison.OrdinalIgnoreCase)
            || column.EndsWith("patient.reference", StringComparison.OrdinalIgnoreCase)),
    };

    // Looks at a node and its expressions. isGrouped: whether each group of the surrounding SELECT is one patient.
    private void VisitExpressions(JsonNode node, bool isGrouped)
    {
        _firstDependency ??= DescribeDependency(node, isGrouped);
        foreach (var child in node.Children().Where(child => !IsVisitedSeparately(node, child)))
            VisitExpressions(child, isGrouped);
    }

    // These children have their own scope of patient ids. VisitQuery and VisitSelect handle them.
    private static bool IsVisitedSeparately(JsonNode node, JsonNode child) =>
        node is JsonObject && node["class"] is null
        && child.GetPropertyName() is "cte_map" or "from_table" or "source" or "subquery" or "left" or "right";

    private string? DescribeDependency(JsonNode node, bool isGrouped) =>
        (node.Text("type"), node.Text("class"), GetFunctionName(node)) switch
        {
            ("LIMIT_MODIFIER" or "LIMIT_PERCENT_MODIFIER", _, _) => "LIMIT",
            ("DISTINCT_MODIFIER", _, _) when node.Items("distinct_on_targets").Count > 0 => "DISTINCT ON",
            ("SHOW_REF", _, _) => "SUMMARIZE or DESCRIBE",
            ("JOIN", _, _) when node.Text("ref_type") == "POSITIONAL" => "a positional join",
            // x = ANY (ARRAY[1, 2]) is a subquery without a table.
            (_, "SUBQUERY", _) when node["subquery"]!["node"]!["from_table"].Text("type") != "EMPTY" =>
                "a subquery inside an expression",
            (_, "WINDOW", _) => "a window function",
            (_, _, "query" or "query_table" or "json_execute_serialized_sql" or "query_to_xml" or "dblink"
                or "crosstab" or "crosstab2" or "crosstab3" or "crosstab4") => "a query inside a string",
            (_, _, var name) when name.Contains("_to_xml", StringComparison.Ordinal) =>
                "a function that reads a whole table",
            (_, _, "read_text" or "read_blob" or "parquet_metadata" or "parquet_file_metadata"
                or "parquet_full_metadata") => "a function that describes a whole file",
            (_, "FUNCTION", var name) when !isGrouped && IsAggregate(name) =>
                $"the aggregate {name} over several patients",
            _ when GetFunctionName(node) == "random" || (node as JsonObject)?["sample"] is JsonObject => "a sample",
            _ when node.Text("with_ordinality") == "WITH_ORDINALITY" && ReadsFile(node)
                || node.Names("column_names").LastOrDefault()?.ToLowerInvariant()
                    is "file_row_number" or "rowid" or "ctid" => "row numbers",
            _ => null,
        };

    // PostgreSQL has aggregates such as xmlagg and jsonb_agg_strict.
    private bool IsAggregate(string function) => _aggregates.Contains(function)
        || function.Split('_').Any(word => word.EndsWith("agg", StringComparison.Ordinal));

    private bool IsGroupedByPatient(JsonNode select, PatientIds patientIds)
    {
        List<JsonNode> items = [.. select.Selected().OfType<JsonNode>()];
        if (select.Text("aggregate_handling") == "FORCE_AGGREGATES")            // GROUP BY ALL
            return patientIds.AreDeterminedBy(
                items.Where(item => !item.OwnParts().Select(GetFunctionName).Any(IsAggregate)));
        // A group can name an item of the SELECT by its place or by its alias.
        var groups = select.Items("group_expressions").Select(group => items
            .Where((item, k) => group!["value"].Text("value") == $"{k + 1}"
                || group.Names("column_names") is [var name] && Same(item.Text("alias"), name))
            .Append(group!)).ToList();
        // ROLLUP, CUBE and GROUPING SETS have several sets of columns. Each set needs the patient.
        return select.Items("group_sets") is { Count: > 0 } sets
            && sets.All(
                set => patientIds.AreDeterminedBy(set.Children().SelectMany(groupIndex => groups[(int)groupIndex])));
    }

    // Renames each column to the name at the same position in the new list. Positions after a star are unknown.
    private static List<QueryTerm> RenameByPosition(List<QueryTerm> ids, List<string> names, List<string> newNames) =>
        ids.ConvertAll(id => id.Substitute(column =>
            names.FindIndex(name => Same(name, column)) is >= 0 and var index && index < newNames.Count
            && !names[..index].Concat(newNames[..(index + 1)]).Contains(Star)
                ? QueryTerm.Of(newNames[index])
                : QueryTerm.Of(column))!);

    private static bool ContainsPatientId(List<string> columns, List<QueryTerm> ids) =>
        ids.Exists(id => !id.Columns.Except(columns, StringComparer.OrdinalIgnoreCase).Any());

    private static Subquery CreateSubquery(JsonNode query, ImmutableDictionary<string, Subquery> with) =>
        new(query, query.Outputs(), with);

    // Null for a table or a file.
    private static Subquery? FindSubquery(JsonNode table, ImmutableDictionary<string, Subquery> with)
    {
        var aliases = table.Names("column_name_alias");
        if (table["subquery"]?["node"] is { } query)
            return CreateSubquery(query, with)?.Renamed(aliases);
        if (table.Text("schema_name").Length > 0)
            return null;
        return with.GetValueOrDefault(table.Text("table_name"))?.Renamed(aliases);
    }

    // The name of a table, or the last file of a function such as read_csv. Empty for other functions.
    private static string GetSourceName(JsonNode table)
    {
        if (!ReadsFile(table))
            return table.Text("table_name");
        // The tree shows a named option, such as header = true, as a comparison.
        var files = table["function"].Items("children")
            .FirstOrDefault(argument => argument.Text("class") != "COMPARISON");
        var lastFile = files?.OwnParts().LastOrDefault(part => part.Text("class") == "CONSTANT");
        return lastFile?["value"].Text("value") ?? "";
    }

    private static bool ReadsFile(JsonNode table) =>
        GetFunctionName(table["function"]).Split('_')[0] is "read" or "parquet";

    private static string GetFunctionName(JsonNode? node) => node.Text("function_name").ToLowerInvariant();
}
