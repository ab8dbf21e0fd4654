using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Tables.Patients;
using static FedActors.Data.Queries.SqlSyntaxTree;

namespace FedActors.Data.Queries;

/// <summary>Walks a query's syntax tree (DuckDB's JSON form) and records how each column is used. The result tells
/// which columns hold codes, such as the diagnosis 250.00, that must be read as text rather than as numbers. Columns
/// are identified by name only, so columns of the same name in different tables are treated as one.</summary>
internal sealed class ColumnUses
{
    // Stands for columns whose names the tree does not show, as in COLUMNS('icd.*').
    private const string Any = "*";

    private readonly List<(string Column, Use Use)> _uses = [];
    private readonly List<(string Column, string Alias)> _aliases = [];
    private readonly List<List<string>> _compared = [];
    private readonly List<string> _ranked = [];
    private readonly List<string> _comparedWithText = [];
    private readonly List<string> _converted = [];
    private readonly List<string> _castToTime = [];
    private readonly List<string> _unquoted = [];
    private readonly List<string> _expanded = [];                               // lab, of lab.*
    private readonly JsonNode _outermost;
    private ColumnUses? _ofFields;
    private bool _sortsByPosition;

    private enum Use
    {
        /// <summary>Means the same for text and for numbers.</summary>
        Neutral,
        Number,

        /// <summary>The column is returned unchanged.</summary>
        Returned,

        /// <summary>The column itself is cast to text.</summary>
        Cast,

        /// <summary>The column is cast to text only to be compared with a non-numeric string.</summary>
        ComparedWithWord,

        /// <summary>The value becomes text, so its spelling matters.</summary>
        Text,

        /// <summary>The value tells groups or rows apart.</summary>
        Key,

        /// <summary>In the list of a SELECT with groups. A column outside an aggregate is a key there.</summary>
        Selected,
    }

    /// <param name="statement">One statement of DuckDB's json_serialize_sql.</param>
    public ColumnUses(JsonNode statement) => Visit(_outermost = statement["node"]!, Use.Number, endsAsNumber: false);

    /// <summary>Whether the query joins tables by all columns that they have in common.</summary>
    public bool HasNaturalJoin { get; private set; }

    /// <summary>Whether any column may hold codes, or numbers that are read as text.</summary>
    public bool HasCodes =>
        HasNaturalJoin || _compared.Count > 0 || _ranked.Count > 0
            || _uses.Exists(one => one.Use is not (Use.Neutral or Use.Number or Use.Returned));

    /// <summary>Whether the query does more than to pass its columns on with a *.</summary>
    public bool UsesAnyColumn => HasNaturalJoin || _compared.Count > 0 || _uses.Count > 0;

    /// <summary>Whether the query names the column, joins by it, or may reach it without its name.</summary>
    public bool IsUsed(string column)
    {
        var names = NamesOf(column);
        names.UnionWith(NamesOf(Any));
        return HasNaturalJoin || _uses.Exists(one => names.Contains(one.Column)) || _compared.Exists(names.Overlaps);
    }

    /// <summary>One predicate for each comparison between columns. It tells whether a given column is an
    /// operand.</summary>
    public IEnumerable<Predicate<string>> Comparisons =>
        _compared.Select(names => (Predicate<string>)(column => NamesOf(column).Overlaps(names)));

    /// <summary>Whether the query casts the column itself to text.</summary>
    /// <param name="isNumber">A number's spelling does not matter in <c>x::text &lt;&gt; 'NA'</c>.</param>
    public bool IsCast(string column, bool isNumber) =>
        Has([column], Use.Cast) || !isNumber && Has([column], Use.ComparedWithWord);

    /// <summary>Whether the query casts the column to text, and needs it in no other form.</summary>
    public bool IsOnlyText(string column, bool isNumber) =>
        IsCast(column, isNumber) && !Has([column], Use.Returned) && MayBeText(column);

    /// <summary>Whether the query at most passes the column on, under its own name.</summary>
    public bool IsUntouched(string column) =>
        MayBeText(column) && !IsKey(column) && !_sortsByPosition && NamesOf(Any).Count == 1;

    /// <summary>Whether the column's values become text, also under an alias.</summary>
    public bool BecomesText(string column) => Has(NamesOf(column), Use.Text);

    /// <summary>Whether different values of the column must stay different.</summary>
    public bool IsKey(string column)
    {
        var names = NamesOf(column).Concat(NamesOf(Any)).ToList();
        return Has(names, Use.Key) || Has(names, Use.Text);
    }

    /// <summary>Whether the order of the column's values decides a result, as in max.</summary>
    public bool IsRanked(string column) => NamesOf(column).Overlaps(_ranked);

    /// <summary>Whether the query casts the column anywhere, or gives it to a function such as trim.</summary>
    public bool IsConverted(string column) => NamesOf(column).Overlaps(_converted) || _converted.Contains(Any);

    /// <summary>Whether the query casts the column to a date or a timestamp. A cast has no format.</summary>
    public bool IsCastToTime(string column) => NamesOf(column).Overlaps(_castToTime);

    /// <summary>Whether the query computes with a JSON field, but never takes the value out of its quotes.</summary>
    public bool SeesQuotesOf(string field) => !NamesOf(field).Overlaps(_unquoted)
        && (IsConverted(field) || IsRanked(field) || IsKey(field) || HasNaturalJoin
            || Comparisons.Any(involves => involves(field)) || NamesOf(field).Overlaps(_comparedWithText)
            || Has(NamesOf(field), Use.ComparedWithWord));

    /// <summary>The same for a field inside another field, such as lab.value.</summary>
    /// <param name="isStructure">Whether the file has a structure with this name. Any other name may be an alias of
    /// the parent.</param>
    public bool SeesQuotesOf(string parent, string field, Predicate<string> isStructure)
    {
        _ofFields ??= new ColumnUses(JoinPaths(_outermost.Parent!.DeepClone()));
        return _expanded.Exists(name => Same(name, parent)) && _ofFields.SeesQuotesOf(field)
            || _ofFields._uses.Exists(use => use.Column.Split('.', 2) is [var owner, var name] && Same(name, field)
                && (Same(owner, parent) || !isStructure(owner)) && _ofFields.SeesQuotesOf(use.Column));
    }

    // Replaces lab.value, lab['value'] and lab[1].value by a column with the name "lab.value".
    private static JsonNode JoinPaths(JsonNode node)
    {
        if (node is JsonObject part && PathOf(part) is [.., var parent, var field])
        {
            var alias = part.Text("alias") is { Length: > 0 } explicitAlias ? explicitAlias : field;
            part.Clear();
            (part["class"], part["alias"], part["column_names"]) =
                ("COLUMN_REF", alias, new JsonArray($"{parent}.{field}"));
        }
        foreach (var child in node.Children())
            JoinPaths(child);
        return node;
    }

    private static List<string> PathOf(JsonNode part) =>
        $"{part["function_name"] ?? part["type"]}".ToUpperInvariant() is "STRUCT_EXTRACT" or "ARRAY_EXTRACT" or "UNNEST"
        && part.Items("children") is [{ } inner, ..] children
            ? [.. PathOf(inner).DefaultIfEmpty(Any), .. children.Skip(1).Select(TextOf).OfType<string>()]
            : part.Names("column_names");

    // As text, the column would mean something else in a calculation, under an alias, or in a join.
    private bool MayBeText(string column) => !Has([column, Any], Use.Number) && NamesOf(column).Count == 1
        && !HasNaturalJoin && !Comparisons.Any(involves => involves(column));

    private bool Has(ICollection<string> names, Use use) =>
        _uses.Exists(one => one.Use == use && names.Any(name => Same(name, one.Column)));

    // Returns the transitive closure, because an alias can itself be aliased.
    private HashSet<string> NamesOf(string column)
    {
        var names = new HashSet<string>([column], StringComparer.OrdinalIgnoreCase);
        for (var previousCount = 0; previousCount < names.Count;)
        {
            previousCount = names.Count;
            names.UnionWith(_aliases.Where(one => names.Contains(one.Column)).Select(one => one.Alias));
        }
        return names;
    }

    private void Visit(JsonNode? node, Use use, bool endsAsNumber)
    {
        foreach (var item in node as JsonArray ?? [])
            Visit(item, use, endsAsNumber);
        if (node is not JsonObject part)
            return;
        if (use == Use.Cast && part.ContainsKey("column_names"))
            _uses.Add((ColumnsIn(part).Single(), Use.Cast));
        var effectiveUse = use switch
        {
            Use.Cast => endsAsNumber ? Use.Neutral : Use.Text,
            Use.Selected => part.ContainsKey("column_names") ? Use.Key : Use.Neutral,
            _ => use,
        };
        _uses.AddRange(ColumnsIn(part).Select(column => (column, effectiveUse)));
        AddAliases(part);
        AddRankings(part);
        AddConversions(part);
        AddComparisons(part);
        if (IsComparison(part) && OperandsOf(part) is [JsonObject first, .. var others] && others.All(IsWord)
            && IsCastToText(first) && first["child"]!["column_names"] is not null)
        {
            _uses.Add((ColumnsIn(first["child"]).Single(), Use.ComparedWithWord));
            return;
        }
        // These functions tell values apart, and treat text differently from numbers.
        if ($"{part["distinct"]}" == "true" || $"{part["function_name"]}" is "hash" or "format" or "printf"
            || part.Items("children").Any(IsCode))
            _uses.AddRange(part.Items("children").SelectMany(ColumnsIn).Select(column => (column, Use.Key)));
        VisitFields(part, endsAsNumber);
    }

    private void VisitFields(JsonObject part, bool endsAsNumber)
    {
        foreach (var (field, child) in part)
        {
            var firstNewUse = _uses.Count;
            Visit(child, UseIn(part, field), endsAsNumber || part.ContainsKey("cast_type") && !IsCastToText(part));
            // A * beside a cast returns the column too.
            if (field is "select_list" or "where_clause")
                _uses.AddRange(_uses[firstNewUse..]
                    .Where(one => part.Selected().Any(item => Keeps(item!.AsObject(), one.Column)))
                    .Select(one => (one.Column, Use.Returned)));
        }
    }

    private void AddAliases(JsonObject part)
    {
        if ($"{part["alias"]}" is { Length: > 0 } alias && part.ContainsKey("class"))
            _aliases.AddRange(ColumnsIn(part).Select(column => (column, alias)));
        _aliases.AddRange(part.Items("rename_list").Select(one => ($"{one!["key"]!["column"]}", $"{one["value"]}")));
        // These lists rename columns by position, so the original name is unknown. A VALUES list reads no file.
        if ($"{(part["subquery"] ?? part["query"])?["node"]?["from_table"]?["type"]}" != "EXPRESSION_LIST")
            _aliases.AddRange(part.Items("column_name_alias").Concat(part.Items("aliases"))
                .Concat(part.Items("unpivot_names")).Select(one => (Any, $"{one}")));
        if (part.ContainsKey("setop_type"))
            _aliases.AddRange(
                from pair in OperandsOf(part).SelectMany(side => side.Selected().Zip(part.Selected()))
                from column in ColumnsIn(pair.First)
                from name in ColumnsIn(pair.Second).Append($"{pair.Second!["alias"]}")
                where name.Length > 0
                select (column, name));
    }

    private void AddRankings(JsonObject part)
    {
        _sortsByPosition |= part.Items("orders").Any(one => $"{one!["expression"]!["class"]}" == "CONSTANT");
        var function = $"{part["function_name"]}";
        _ranked.AddRange((function switch
        {
            "min" or "max" or "least" or "greatest" or "median" => part.Items("children"),
            "arg_min" or "arg_max" or "min_by" or "max_by" => part.Items("children").Skip(1),
            // Without partitions, a window usually only numbers the rows.
            _ => part.Items("partitions").Count > 0 ? part.Items("orders").Select(one => one!["expression"]) : [],
        }).SelectMany(ColumnsIn));
    }

    private void AddConversions(JsonObject part)
    {
        var function = $"{part["function_name"]}";
        if (part.ContainsKey("cast_type"))
            _converted.AddRange(ColumnsIn(part["child"]));
        else if (function is not ("" or "count" or "least" or "greatest" or "median") && !ColumnsIn(part).Any())
            _converted.AddRange(part.Items("children").SelectMany(ColumnsIn));
        if (IsCastToTime(part))
            _castToTime.AddRange(ColumnsIn(Untrim(part["child"])));
        if (function == "->>" || function.StartsWith("json_", StringComparison.Ordinal))
            _unquoted.AddRange(ColumnsIn(part.Items("children").FirstOrDefault()));
        else if (part.ContainsKey("cast_type") && !IsCastToText(part))
            _unquoted.AddRange(ColumnsIn(part["child"]));
    }

    private void AddComparisons(JsonObject part)
    {
        JsonNode?[] sides = [part["left"], part["right"], part["input"], part["lower"], part["upper"]];
        if (sides.Any(IsCode))
            _comparedWithText.AddRange(sides.SelectMany(ColumnsIn));
        if (part.Text("type") == "STAR")
            _expanded.Add(part.Text("relation_name"));
        HasNaturalJoin |= $"{part["ref_type"]}" == "NATURAL";
        _compared.AddRange(part.Items("using_columns").Select(one => new List<string> { $"{one}" }));
        JsonNode?[] operands = [];
        if (IsComparison(part))
            operands = OperandsOf(part);
        else if ($"{part["subquery_type"]}" == "ANY")
            operands = [part["child"], .. part["subquery"]!["node"].Selected()];
        if (operands.SelectMany(ColumnsIn).ToList() is { Count: > 1 } columns)
            _compared.Add(columns);
    }

    // What a part of the tree does with the values in one of its fields.
    private Use UseIn(JsonObject part, string field) => field switch
    {
        "group_expressions" or "partitions" or "distinct_on_targets" or "pivot_expressions" => Use.Key,
        "select_list" when IsGrouped(part) => Use.Selected,
        "select_list" => part == _outermost ? Use.Returned : Use.Neutral,
        _ when IsCastToText(part) => Use.Cast,
        _ when $"{part["type"]}" is "OPERATOR_IS_NULL" or "OPERATOR_IS_NOT_NULL" => Use.Neutral,
        _ when $"{part["function_name"]}" is "||" or "concat" or "concat_ws" => Use.Key,
        _ when IsComparison(part) && OperandsOf(part).Any(IsCode) => Use.Key,
        _ => Use.Number,
    };

    // The columns whose values an expression returns unchanged.
    private static IEnumerable<string> ColumnsIn(JsonNode? node)
    {
        if (node is not JsonObject part)
            return [];
        if (part["column_names"] is JsonArray and [.., var name])
            return [$"{name}"];
        if ($"{part["columns"]}" == "true" || $"{part["type"]}" == "POSITIONAL_REFERENCE")
            return [Any];
        return $"{part["function_name"] ?? part["type"]}" switch
        {
            "OPERATOR_COALESCE" or "row" or "list_value" => part.Items("children").SelectMany(ColumnsIn),
            "CASE_EXPR" => part.Items("case_checks").Select(check => check!["then_expr"]).Append(part["else_expr"])
                .SelectMany(ColumnsIn),
            "nullif" or "any_value" or "first" or "last" or "min" or "max" or "mode" or "arg_min" or "arg_max"
                or "min_by" or "max_by" or "first_value" or "last_value" or "lag" or "lead" or "list" or "unnest" =>
                ColumnsIn(part.Items("children").FirstOrDefault()),
            "SUBQUERY" when $"{part["subquery_type"]}" == "SCALAR" =>
                part["subquery"]!["node"].Selected().SelectMany(ColumnsIn),
            _ => [],
        };
    }

    // Whether an item is a * that neither excludes nor replaces the column.
    private static bool Keeps(JsonObject item, string column) => $"{item["type"]}" == "STAR"
        && !item.Items("exclude_list").Concat(item.Items("replace_list").Select(one => one!["key"]))
            .Concat(item.Items("qualified_exclude_list").Select(one => one!["column"]))
            .Any(name => Same($"{name}", column));

    private static bool IsGrouped(JsonObject select) => select.Items("group_expressions").Count > 0
        || $"{select["aggregate_handling"]}" == "FORCE_AGGREGATES"
        || select.Items("modifiers").Any(one => one!["distinct_on_targets"] is JsonArray { Count: 0 });

    private static bool IsCastToTime(JsonObject part) => $"{part["cast_type"]?["id"]}" is var type
        && (type == "DATE" || type.StartsWith("TIMESTAMP", StringComparison.Ordinal));

    private static JsonNode? Untrim(JsonNode? node) =>
        $"{node?["function_name"]}" is "trim" or "ltrim" or "rtrim" ? node.Items("children").FirstOrDefault() : node;

    private static bool IsCastToText(JsonObject part) =>
        part["cast_type"]?.ToJsonString().Contains("\"VARCHAR\"", StringComparison.Ordinal) == true;

    private static bool IsComparison(JsonObject part) => $"{part["type"]}" is "COMPARE_EQUAL" or "COMPARE_NOTEQUAL"
        or "COMPARE_IN" or "COMPARE_NOT_IN" or "COMPARE_DISTINCT_FROM" or "COMPARE_NOT_DISTINCT_FROM";

    private static JsonNode?[] OperandsOf(JsonObject part) =>
        part["left"] is { } left ? [left, part["right"]] : [.. part.Items("children")];

    // A number in quotes.
    private static bool IsCode(JsonNode? operand) => TextOf(operand) is not null && !IsWord(operand);

    private static bool IsWord(JsonNode? operand) => TextOf(operand) is { } text && double.IsNaN(Column.NumberOf(text));

    private static string? TextOf(JsonNode? operand) =>
        operand?["value"]?["value"] is { } value && value.GetValueKind() == JsonValueKind.String ? $"{value}" : null;
}
