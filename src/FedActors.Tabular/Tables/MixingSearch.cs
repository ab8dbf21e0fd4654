using System.Text.Json;

namespace FedActors.Tabular.Tables;

/// <summary>Searches a query for a part with which one patient can change the row of another.</summary>
internal sealed class MixingSearch
{
    // A recursive query names itself.
    private const int DeepestName = 20;

    private readonly JsonElement _tree;
    private readonly HashSet<string> _aggregates;

    // The expressions that give the result its column patient, and all names of columns that tell the patient.
    private readonly HashSet<string> _results = [];
    private readonly HashSet<string> _patients = new(StringComparer.OrdinalIgnoreCase);

    /// <param name="tree">DuckDB's syntax tree of the query.</param>
    /// <param name="aggregates">The names of functions that combine rows.</param>
    public MixingSearch(JsonElement tree, HashSet<string> aggregates)
    {
        (_tree, _aggregates) = (tree, aggregates);
        foreach (var select in ListOf(tree, "statements").SelectMany(one => OuterSelects(one.GetProperty("node"))))
        {
            var item = ListOf(select, "select_list").FirstOrDefault(one => IsSame(TextOf(one, "alias"), "patient"));
            if (item.ValueKind == JsonValueKind.Undefined)
                _patients.Add(PatientRoles.Patient);
            else if (_results.Add(FormOf(item)) && SourceOf(item) is { } name)
                _patients.Add(name);
        }
        var links = NodesIn(tree).SelectMany(LinksIn).ToList();
        while (links.Find(link => _patients.Contains(link.From) && !_patients.Contains(link.To)) is { To: { } next })
            _patients.Add(next);
    }

    /// <summary>The first part that can mix patients, in words; null if there is none.</summary>
    public string? Find() => Find(_tree, isGrouped: false);

    // isGrouped: whether each group of the surrounding SELECT is one patient.
    private string? Find(JsonElement node, bool isGrouped)
    {
        isGrouped = TextOf(node, "type") switch
        {
            "SELECT_NODE" => IsGroupedByPatient(node),
            "PIVOT" => ListOf(node, "groups").Any(name => _patients.Contains($"{name}")),
            _ => isGrouped,
        };
        return Mixing(node, isGrouped)
            ?? ChildrenOf(node).Select(child => Find(child, isGrouped)).FirstOrDefault(found => found is not null)
            ?? (JoinsPatientsWithOthers(node) ? "a join of a table with itself, not by patient" : null);
    }

    private string? Mixing(JsonElement node, bool isGrouped) =>
        (TextOf(node, "type"), TextOf(node, "class"), FunctionOf(node)) switch
        {
            ("LIMIT_MODIFIER" or "LIMIT_PERCENT_MODIFIER", _, _) => "LIMIT",
            ("DISTINCT_MODIFIER", _, _) when ListOf(node, "distinct_on_targets").Any() => "DISTINCT ON",
            ("SHOW_REF", _, _) => "SUMMARIZE or DESCRIBE",
            ("JOIN", _, _) when TextOf(node, "ref_type") == "POSITIONAL" => "a positional join",
            ("SET_OPERATION_NODE", _, _) when TextOf(node, "setop_type") is "EXCEPT" or "INTERSECT"
                && !OuterSelects(node).All(select => ListOf(select, "select_list").Any(IsPatient)) =>
                $"{TextOf(node, "setop_type")} without the column patient",
            (_, "SUBQUERY", _) => "a subquery inside an expression",
            (_, "WINDOW", _) => "a window function",
            (_, _, "query" or "query_table" or "json_execute_serialized_sql" or "query_to_xml") =>
                "a query inside a text",
            (_, _, "read_text" or "read_blob" or "parquet_metadata" or "parquet_file_metadata"
                or "parquet_full_metadata") => "a function that describes a whole file",
            (_, "FUNCTION", var name) when !isGrouped
                && (_aggregates.Contains(name) || name.EndsWith("_agg", StringComparison.Ordinal)) =>
                $"the aggregate {name} over several patients",
            _ when FunctionOf(node) == "random" || PartOf(node, "sample").ValueKind == JsonValueKind.Object =>
                "a sample",
            _ when TextOf(node, "with_ordinality") == "WITH_ORDINALITY"
                    && FunctionOf(PartOf(node, "function")) != "unnest"
                || ColumnOf(node)?.ToLowerInvariant() is "file_row_number" or "rowid" or "ctid" =>
                "the numbers of rows",
            _ => null,
        };

    private bool IsGroupedByPatient(JsonElement select)
    {
        var items = ListOf(select, "select_list").ToList();
        if (TextOf(select, "aggregate_handling") == "FORCE_AGGREGATES")         // GROUP BY ALL
            return items.Exists(IsPatient);
        // A group can name an item of the SELECT by its place or its alias, or repeat it.
        bool[] isPatient = [.. ListOf(select, "group_expressions").Select(group => IsPatient(group)
            || items.Where((item, k) => $"{PartOf(PartOf(group, "value"), "value")}" == $"{k + 1}"
                || IsSame(TextOf(item, "alias"), ColumnOf(group)) || FormOf(item) == FormOf(group)).Any(IsPatient))];
        // ROLLUP, CUBE and GROUPING SETS have several sets of columns. Each set needs the patient.
        var sets = ListOf(select, "group_sets").ToList();
        return sets.Count > 0 && sets.TrueForAll(set => set.EnumerateArray().Any(at => isPatient[at.GetInt32()]));
    }

    // The first table holds patients, and so does each table that is joined by patient. Another table, such as a list
    // of codes, may be joined several times.
    private bool JoinsPatientsWithOthers(JsonElement select)
    {
        var (ofPatients, isMixed) = (new HashSet<string>(StringComparer.OrdinalIgnoreCase), false);
        if (TextOf(PartOf(select, "from_table"), "type") == "JOIN")
            Visit(PartOf(select, "from_table"));
        return isMixed;

        void Visit(JsonElement from)
        {
            if (TextOf(from, "type") != "JOIN")
            {
                ofPatients.Add(FirstTableIn(from));
                return;
            }
            Visit(PartOf(from, "left"));
            var joined = FirstTableIn(PartOf(from, "right"));
            var condition = TextOf(from, "ref_type") == "CROSS" ? select : PartOf(from, "condition");
            if (TextOf(from, "ref_type") == "NATURAL" || NodesIn(condition).Any(ComparesPatients)
                || ListOf(from, "using_columns").Any(name => _patients.Contains($"{name}")))
                ofPatients.Add(joined);
            else
                isMixed |= joined.Length > 0 && ofPatients.Contains(joined);
        }
    }

    private bool ComparesPatients(JsonElement node) => TextOf(node, "type") == "COMPARE_EQUAL"
        && _patients.Contains(SourceOf(PartOf(node, "left")) ?? "")
        && _patients.Contains(SourceOf(PartOf(node, "right")) ?? "");

    // A name from WITH stands for the first table of its query. Empty if there is no table.
    private string FirstTableIn(JsonElement from, int depth = 0)
    {
        var table = NodesIn(from).Select(TableOf).FirstOrDefault(name => name.Length > 0, "");
        var named = NodesIn(_tree).SelectMany(node => ListOf(PartOf(node, "cte_map"), "map"))
            .Where(one => IsSame(TextOf(one, "key"), table)).ToList();
        return named.Count > 0 && depth < DeepestName ? FirstTableIn(named[0], depth + 1) : Path.GetFileName(table);
    }

    private bool IsPatient(JsonElement expression) => _results.Contains(FormOf(expression))
        || _patients.Contains(TextOf(expression, "alias")) || _patients.Contains(ColumnOf(expression) ?? "");

    // If the first name tells the patient, the second one does too.
    private static (string From, string To)[] LinksIn(JsonElement node) =>
        TextOf(node, "type") == "COMPARE_EQUAL" && SourceOf(PartOf(node, "left")) is { } left
            && SourceOf(PartOf(node, "right")) is { } right ? [(left, right), (right, left)]
        : TextOf(node, "alias") is { Length: > 0 } alias && TextOf(node, "class").Length > 0
            && SourceOf(node) is { } column ? [(alias, column)]
        : TextOf(PartOf(node, "key"), "column") is { Length: > 0 } renamed ? [(TextOf(node, "value"), renamed)]
        : [];

    // The only column that an expression uses, as in md5(id). Null if it uses none or several.
    private static string? SourceOf(JsonElement expression) =>
        NodesIn(expression).Select(ColumnOf).OfType<string>().Distinct(StringComparer.OrdinalIgnoreCase).ToList()
            is [var only] ? only : null;

    // The same text for the same expression, wherever it stands and whatever its alias is.
    private static string FormOf(JsonElement node) => node.ValueKind switch
    {
        JsonValueKind.Object => $"({string.Join(' ', node.EnumerateObject()
            .Where(part => part.Name is not ("alias" or "query_location")).Select(part => FormOf(part.Value)))})",
        JsonValueKind.Array => $"[{string.Join(' ', node.EnumerateArray().Select(FormOf))}]",
        _ => $"{node}",
    };

    private static IEnumerable<JsonElement> OuterSelects(JsonElement node) =>
        TextOf(node, "type") == "SET_OPERATION_NODE"
            ? OuterSelects(PartOf(node, "left")).Concat(OuterSelects(PartOf(node, "right")))
            : [node];

    // The name of a table, or the file of a function such as read_csv. Empty for other nodes.
    private static string TableOf(JsonElement node) => FunctionOf(node).StartsWith("read_", StringComparison.Ordinal)
        ? TextOf(PartOf(ListOf(node, "children").FirstOrDefault(), "value"), "value")
        : TextOf(node, "table_name");

    // The column that an expression repeats, perhaps with another type. Null for other expressions.
    private static string? ColumnOf(JsonElement expression) => TextOf(expression, "class") == "CAST"
        ? ColumnOf(PartOf(expression, "child"))
        : ListOf(expression, "column_names").Select(name => $"{name}").LastOrDefault();

    private static string FunctionOf(JsonElement node) => TextOf(node, "function_name").ToLowerInvariant();

    private static bool IsSame(string one, string? other) => one.Equals(other, StringComparison.OrdinalIgnoreCase);

    private static IEnumerable<JsonElement> NodesIn(JsonElement node) =>
        ChildrenOf(node).SelectMany(NodesIn).Prepend(node);

    private static IEnumerable<JsonElement> ChildrenOf(JsonElement node) => node.ValueKind switch
    {
        JsonValueKind.Array => node.EnumerateArray(),
        JsonValueKind.Object => node.EnumerateObject().Select(part => part.Value),
        _ => [],
    };

    private static IEnumerable<JsonElement> ListOf(JsonElement node, string key) => ChildrenOf(PartOf(node, key));

    private static string TextOf(JsonElement node, string key) =>
        PartOf(node, key) is { ValueKind: JsonValueKind.String } text ? text.GetString()! : "";

    private static JsonElement PartOf(JsonElement node, string key) =>
        node.ValueKind == JsonValueKind.Object && node.TryGetProperty(key, out var part) ? part : default;
}
