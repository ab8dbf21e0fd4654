using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using FedActors.Tables.Patients;
using static FedActors.Datasets.Queries.SqlSyntaxTree;

namespace FedActors.Datasets.Queries;

/// <summary>Walks a query's syntax tree (DuckDB's JSON form) and records how each column is used. The result tells
/// which columns hold codes, such as the diagnosis 250.00, that must be read as text rather than as numbers. Columns
/// are identified by name only, so columns of the same name in different tables are treated as one.</summary>
internal sealed partial class ColumnUses
{
    // Stands for columns whose names the tree does not show, as in COLUMNS('icd.*').
    private const string UnknownColumn = "*";

    private readonly List<(string Column, Use Use)> _uses = [];
    private readonly List<(string Column, string Alias)> _aliases = [];
    private readonly List<List<string>> _comparedColumnGroups = [];
    private readonly List<string> _ranked = [];
    private readonly List<string> _comparedWithText = [];
    private readonly List<string> _converted = [];
    private readonly List<string> _castToTime = [];
    private readonly List<string> _unquoted = [];
    private readonly List<string> _expanded = [];                               // lab, of lab.*
    private readonly List<string> _tried = [];
    private readonly List<string> _inspected = [];
    private readonly List<(string Column, string Function)> _arguments = [];
    private readonly List<(string Column, string? Text)> _comparedConstants = [];   // null: a number
    private readonly List<(string Column, string Format)> _parseFormats = [];
    private readonly string _sql;
    private readonly JsonNode _outermostQuery;
    private ColumnUses? _nestedFieldUses;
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
    /// <param name="query">The statement's text.</param>
    public ColumnUses(JsonNode statement, string query)
    {
        _sql = SqlLiterals.MaskComments(query);
        Visit(_outermostQuery = statement["node"]!, Use.Number, endsAsNumber: false);
    }

    /// <summary>Whether the query joins tables by all columns that they have in common.</summary>
    public bool HasNaturalJoin { get; private set; }

    /// <summary>Whether the query passes on columns that it does not name.</summary>
    public bool HasStar => _expanded.Count > 0;

    /// <summary>Whether the query's text has the name. The tree hides that of a field, as in visit['day'].</summary>
    public bool Mentions(string name) => SqlLiterals.Mentions(_sql, name);

    /// <summary>Whether the query names the column, joins by it, or may reach it without its name.</summary>
    public bool IsUsed(string column)
    {
        var names = GetNameAndAliases(column);
        names.UnionWith(GetNameAndAliases(UnknownColumn));
        return HasNaturalJoin || _uses.Exists(use => names.Contains(use.Column))
            || _comparedColumnGroups.Exists(names.Overlaps);
    }

    /// <summary>One predicate for each comparison between columns. It tells whether a given column is an
    /// operand.</summary>
    public IEnumerable<Predicate<string>> Comparisons =>
        _comparedColumnGroups.Select(names => (Predicate<string>)(column => GetNameAndAliases(column).Overlaps(names)));

    /// <summary>Whether the query casts the column itself to text.</summary>
    /// <param name="isNumber">A number's spelling does not matter in <c>x::text &lt;&gt; 'NA'</c>.</param>
    public bool IsCast(string column, bool isNumber) =>
        HasUse([column], Use.Cast) || !isNumber && HasUse([column], Use.ComparedWithWord);

    /// <summary>Whether the query casts the column to text, and needs it in no other form.</summary>
    public bool IsOnlyText(string column, bool isNumber) =>
        IsCast(column, isNumber) && !HasUse([column], Use.Returned) && MayBeText(column);

    /// <summary>Whether the query at most passes the column on, under its own name.</summary>
    public bool IsUntouched(string column) =>
        MayBeText(column) && !IsKey(column) && !_sortsByPosition && GetNameAndAliases(UnknownColumn).Count == 1;

    /// <summary>Whether the column's values become text, also under an alias.</summary>
    public bool BecomesText(string column) => HasUse(GetNameAndAliases(column), Use.Text);

    /// <summary>Whether different values of the column must stay different.</summary>
    public bool IsKey(string column)
    {
        var names = GetNameAndAliases(column).Concat(GetNameAndAliases(UnknownColumn)).ToList();
        return HasUse(names, Use.Key) || HasUse(names, Use.Text);
    }

    /// <summary>Whether the order of the column's values decides a result, as in max.</summary>
    public bool IsRanked(string column) => GetNameAndAliases(column).Overlaps(_ranked);

    /// <summary>Whether the query casts the column anywhere, or gives it to a function such as trim.</summary>
    public bool IsConverted(string column) =>
        GetNameAndAliases(column).Overlaps(_converted) || _converted.Contains(UnknownColumn);

    /// <summary>Whether the query casts the column to a date or a timestamp. A cast has no format.</summary>
    public bool IsCastToTime(string column) => GetNameAndAliases(column).Overlaps(_castToTime);

    /// <summary>Whether the query casts the column to a date, or gives it to a function for dates.</summary>
    public bool IsUsedAsDate(string column) =>
        IsCastToTime(column) || Find(_arguments, column).Exists(DateFunctionPattern().IsMatch);

    /// <summary>Whether the query would need the order of the column's values if they were dates.</summary>
    public bool MayBeDate(string column) =>
        IsUsedAsDate(column) || IsRanked(column) || ListComparedWords(column).Exists(DateFormats.IsDate);

    /// <summary>Whether the query gives the column to a function that takes only text.</summary>
    public bool IsGivenToTextFunction(string column) => Find(_arguments, column).Exists(TextFunctionPattern().IsMatch);

    /// <summary>Whether the query seems to need the column as numbers.</summary>
    public bool IsComputedWith(string column) =>
        IsConverted(column) && !IsGivenToTextFunction(column) || Find(_comparedConstants, column).Contains(null);

    /// <summary>The texts with which the query compares the column.</summary>
    public List<string> ListComparedWords(string column) => [.. Find(_comparedConstants, column).OfType<string>()];

    /// <summary>Whether the query compares the column with a text that is neither a number nor a date.</summary>
    public bool IsComparedWithWord(string column) =>
        ListComparedWords(column).Exists(word => double.IsNaN(Column.ParseNumber(word)) && !DateFormats.IsDate(word));

    /// <summary>The formats with which strptime reads the column.</summary>
    public List<string> ListParseFormats(string column) => Find(_parseFormats, column);

    /// <summary>Whether the column is inside a TRY_CAST, which makes other values missing.</summary>
    public bool IsTried(string column) => GetNameAndAliases(column).Overlaps(_tried);

    /// <summary>Whether the query looks at the column's length or parts, or for signs such as &lt;.</summary>
    public bool InspectsText(string column) => GetNameAndAliases(column).Overlaps(_inspected);

    /// <summary>Whether the query computes with a JSON field, but never takes the value out of its quotes.</summary>
    public bool UsesQuotedJsonValue(string field) => !GetNameAndAliases(field).Overlaps(_unquoted)
        && (IsConverted(field) || IsRanked(field) || IsKey(field) || HasNaturalJoin
            || Comparisons.Any(involves => involves(field)) || GetNameAndAliases(field).Overlaps(_comparedWithText)
            || HasUse(GetNameAndAliases(field), Use.ComparedWithWord));

    /// <summary>The same for a field inside another field, such as lab.value.</summary>
    /// <param name="isStructure">Whether the file has a structure with this name. Any other name may be an alias of
    /// the parent.</param>
    public bool SeesQuotesOf(string parent, string field, Predicate<string> isStructure)
    {
        _nestedFieldUses ??= new ColumnUses(FlattenFieldPaths(_outermostQuery.Parent!.DeepClone()), _sql);
        return _expanded.Exists(name => Same(name, parent)) && _nestedFieldUses.UsesQuotedJsonValue(field)
            || _nestedFieldUses._uses.Exists(
                use => use.Column.Split('.', 2) is [var owner, var name] && Same(name, field)
                && (Same(owner, parent) || !isStructure(owner)) && _nestedFieldUses.UsesQuotedJsonValue(use.Column));
    }

    // Replaces lab.value, lab['value'] and lab[1].value by a column with the name "lab.value".
    private static JsonNode FlattenFieldPaths(JsonNode node)
    {
        if (node is JsonObject part && GetFieldPath(part) is [.., var parent, var field])
        {
            var alias = part.Text("alias") is { Length: > 0 } explicitAlias ? explicitAlias : field;
            part.Clear();
            (part["class"], part["alias"], part["column_names"]) =
                ("COLUMN_REF", alias, new JsonArray($"{parent}.{field}"));
        }
        foreach (var child in node.Children())
            FlattenFieldPaths(child);
        return node;
    }

    private static List<string> GetFieldPath(JsonNode part) =>
        $"{part["function_name"] ?? part["type"]}".ToUpperInvariant() is "STRUCT_EXTRACT" or "ARRAY_EXTRACT" or "UNNEST"
        && part.Items("children") is [{ } inner, ..] children
            ? [.. GetFieldPath(inner).DefaultIfEmpty(UnknownColumn),
                .. children.Skip(1).Select(GetStringLiteral).OfType<string>()]
            : part.Names("column_names");

    // As text, the column would mean something else in a calculation, under an alias, or in a join.
    private bool MayBeText(string column) =>
        !HasUse([column, UnknownColumn], Use.Number) && GetNameAndAliases(column).Count == 1
        && !HasNaturalJoin && !Comparisons.Any(involves => involves(column));

    private bool HasUse(ICollection<string> names, Use use) =>
        _uses.Exists(item => item.Use == use && names.Any(name => Same(name, item.Column)));

    private List<T> Find<T>(List<(string Column, T Item)> items, string column)
    {
        var names = GetNameAndAliases(column);
        return [.. items.Where(item => names.Contains(item.Column)).Select(item => item.Item)];
    }

    // Returns the transitive closure, because an alias can itself be aliased.
    private HashSet<string> GetNameAndAliases(string column)
    {
        var names = new HashSet<string>([column], StringComparer.OrdinalIgnoreCase);
        for (var previousCount = 0; previousCount < names.Count;)
        {
            previousCount = names.Count;
            names.UnionWith(_aliases.Where(aliase => names.Contains(aliase.Column)).Select(item => item.Alias));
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
            _uses.Add((GetPassedThroughColumns(part).Single(), Use.Cast));
        var effectiveUse = use switch
        {
            Use.Cast => endsAsNumber ? Use.Neutral : Use.Text,
            Use.Selected => part.ContainsKey("column_names") ? Use.Key : Use.Neutral,
            _ => use,
        };
        _uses.AddRange(GetPassedThroughColumns(part).Select(column => (column, effectiveUse)));
        AddAliases(part);
        AddRankings(part);
        AddConversions(part);
        AddComparisons(part);
        AddArguments(part);
        if (IsComparison(part) && GetOperands(part) is [JsonObject first, .. var others]
            && others.All(IsNonNumericString)
            && IsCastToText(first) && first["child"]!["column_names"] is not null)
        {
            _uses.Add((GetPassedThroughColumns(first["child"]).Single(), Use.ComparedWithWord));
            return;
        }
        // These functions tell values apart, and treat text differently from numbers.
        if ($"{part["distinct"]}" == "true" || $"{part["function_name"]}" is "hash" or "format" or "printf"
            || part.Items("children").Any(IsQuotedNumber))
            _uses.AddRange(
                part.Items("children").SelectMany(GetPassedThroughColumns).Select(column => (column, Use.Key)));
        VisitFields(part, endsAsNumber);
    }

    private void VisitFields(JsonObject part, bool endsAsNumber)
    {
        foreach (var (field, child) in part)
        {
            var firstNewUse = _uses.Count;
            Visit(child, GetUseOfChild(part, field), endsAsNumber
                || part.ContainsKey("cast_type") && !IsCastToText(part));
            // A * beside a cast returns the column too.
            if (field is "select_list" or "where_clause")
                _uses.AddRange(_uses[firstNewUse..]
                    .Where(
                        candidate => part.Selected().Any(item => IsStarIncluding(item!.AsObject(), candidate.Column)))
                    .Select(candidate => (candidate.Column, Use.Returned)));
        }
    }

    private void AddAliases(JsonObject part)
    {
        if ($"{part["alias"]}" is { Length: > 0 } alias && part.ContainsKey("class"))
            _aliases.AddRange(GetPassedThroughColumns(part).Select(column => (column, alias)));
        _aliases.AddRange(
            part.Items("rename_list").Select(jsonNode => ($"{jsonNode!["key"]!["column"]}", $"{jsonNode["value"]}")));
        // These lists rename columns by position, so the original name is unknown. A VALUES list reads no file.
        if ($"{(part["subquery"] ?? part["query"])?["node"]?["from_table"]?["type"]}" != "EXPRESSION_LIST")
            _aliases.AddRange(part.Items("column_name_alias").Concat(part.Items("aliases"))
                .Concat(part.Items("unpivot_names")).Select(jsonNode => (UnknownColumn, $"{jsonNode}")));
        if (part.ContainsKey("setop_type"))
            _aliases.AddRange(
                from pair in GetOperands(part).SelectMany(side => side.Selected().Zip(part.Selected()))
                from column in GetPassedThroughColumns(pair.First)
                from name in GetPassedThroughColumns(pair.Second).Append($"{pair.Second!["alias"]}")
                where name.Length > 0
                select (column, name));
    }

    private void AddRankings(JsonObject part)
    {
        _sortsByPosition |= part.Items("orders").Any(node => $"{node!["expression"]!["class"]}" == "CONSTANT");
        var function = $"{part["function_name"]}";
        _ranked.AddRange((function switch
        {
            "min" or "max" or "least" or "greatest" or "median" => part.Items("children"),
            "arg_min" or "arg_max" or "min_by" or "max_by" => part.Items("children").Skip(1),
            // Without partitions, a window usually only numbers the rows.
            _ => part.Items("partitions").Count > 0 ? part.Items("orders").Select(node => node!["expression"]) : [],
        }).SelectMany(GetPassedThroughColumns));
    }

    private void AddConversions(JsonObject part)
    {
        var function = $"{part["function_name"]}";
        if (part.ContainsKey("cast_type"))
            _converted.AddRange(GetPassedThroughColumns(part["child"]));
        else if (function is not ("" or "count" or "least" or "greatest" or "median")
            && !GetPassedThroughColumns(part).Any())
            _converted.AddRange(part.Items("children").SelectMany(GetPassedThroughColumns));
        if (IsCastToTime(part))
            _castToTime.AddRange(GetColumnsOrField(UnwrapText(part["child"])));
        if (function == "->>" || function.StartsWith("json_", StringComparison.Ordinal))
            _unquoted.AddRange(GetPassedThroughColumns(part.Items("children").FirstOrDefault()));
        else if (part.ContainsKey("cast_type") && !IsCastToText(part))
            _unquoted.AddRange(GetPassedThroughColumns(part["child"]));
    }

    private void AddComparisons(JsonObject part)
    {
        JsonNode?[] sides = [part["left"], part["right"], part["input"], part["lower"], part["upper"]];
        if (sides.Any(IsQuotedNumber))
            _comparedWithText.AddRange(sides.SelectMany(GetPassedThroughColumns));
        if (part.Text("type") == "STAR")
            _expanded.Add(part.Text("relation_name"));
        HasNaturalJoin |= $"{part["ref_type"]}" == "NATURAL";
        _comparedColumnGroups.AddRange(
            part.Items("using_columns").Select(jsonNode => new List<string> { $"{jsonNode}" }));
        JsonNode?[] operands = [];
        if (IsComparison(part))
            operands = GetOperands(part);
        else if ($"{part["subquery_type"]}" == "ANY")
            operands = [part["child"], .. part["subquery"]!["node"].Selected()];
        if (operands.SelectMany(GetPassedThroughColumns).ToList() is { Count: > 1 } columns)
            _comparedColumnGroups.Add(columns);
    }

    private void AddArguments(JsonObject part)
    {
        var function = part.Text("function_name");
        JsonNode?[] operands = [part["input"], part["lower"], part["upper"], .. GetOperands(part)];
        var texts = operands.Select(GetStringLiteral).OfType<string>().ToList();
        _arguments.AddRange(operands.SelectMany(GetColumnsOrField).Select(column => (column, function)));
        if (part.Text("try_cast") == "true" || part.Text("type") == "OPERATOR_TRY")
            _tried.AddRange(ListColumnsInside(part));
        var looksForLimits = texts.Exists(text => text.AsSpan().ContainsAny("<>≤≥"));
        if (looksForLimits || function is "substring" or "length" or "regexp_extract" or "regexp_replace")
            _inspected.AddRange(ListColumnsInside(part));
        if (function is "strptime" or "try_strptime")
            _parseFormats.AddRange(
                from column in ListColumnsInside(part)
                from format in part.OwnParts().Select(inner => GetStringLiteral(inner as JsonObject)).OfType<string>()
                where format.Contains('%', StringComparison.Ordinal)
                select (column, format));
        var compares = part.Text("type").StartsWith("COMPARE", StringComparison.Ordinal)
            || part.Text("type") == "OPERATOR_COALESCE" || function is "nullif" or "~~" or "!~~";
        if (compares)
            _comparedConstants.AddRange(
                from column in operands.Select(UnwrapText).SelectMany(GetColumnsOrField)
                from constant in operands
                where constant.Text("class") == "CONSTANT"
                select (column, GetStringLiteral(constant)));
    }

    private static IEnumerable<string> ListColumnsInside(JsonObject part) =>
        part.OwnParts().OfType<JsonObject>().SelectMany(inner => GetFieldPath(inner).TakeLast(1));

    // For visits[1].day, this is day.
    private static IEnumerable<string> GetColumnsOrField(JsonNode? node) =>
        node is JsonObject part && GetFieldPath(part) is [_, .., var name] ? [name] : GetPassedThroughColumns(node);

    private static JsonNode? UnwrapText(JsonNode? node)
    {
        if (node is JsonObject part && IsCastToText(part))
            return UnwrapText(part["child"]);
        return node.Text("function_name") is "trim" or "ltrim" or "rtrim" or "lower" or "upper"
            ? UnwrapText(node.Items("children")[0])
            : node;
    }

    // What a part of the tree does with the values in one of its fields.
    private Use GetUseOfChild(JsonObject part, string field) => field switch
    {
        "group_expressions" or "partitions" or "distinct_on_targets" or "pivot_expressions" => Use.Key,
        "select_list" when IsGrouped(part) => Use.Selected,
        "select_list" => part == _outermostQuery ? Use.Returned : Use.Neutral,
        _ when IsCastToText(part) => Use.Cast,
        _ when $"{part["type"]}" is "OPERATOR_IS_NULL" or "OPERATOR_IS_NOT_NULL" => Use.Neutral,
        _ when $"{part["function_name"]}" is "||" or "concat" or "concat_ws" => Use.Key,
        _ when IsComparison(part) && GetOperands(part).Any(IsQuotedNumber) => Use.Key,
        _ => Use.Number,
    };

    // The columns whose values an expression returns unchanged.
    private static IEnumerable<string> GetPassedThroughColumns(JsonNode? node)
    {
        if (node is not JsonObject part)
            return [];
        if (part["column_names"] is JsonArray and [.., var name])
            return [$"{name}"];
        if ($"{part["columns"]}" == "true" || $"{part["type"]}" == "POSITIONAL_REFERENCE")
            return [UnknownColumn];
        return $"{part["function_name"] ?? part["type"]}" switch
        {
            "OPERATOR_COALESCE" or "row" or "list_value" => part.Items("children").SelectMany(GetPassedThroughColumns),
            "CASE_EXPR" => part.Items("case_checks").Select(check => check!["then_expr"]).Append(part["else_expr"])
                .SelectMany(GetPassedThroughColumns),
            "nullif" or "any_value" or "first" or "last" or "min" or "max" or "mode" or "arg_min" or "arg_max"
                or "min_by" or "max_by" or "first_value" or "last_value" or "lag" or "lead" or "list" or "unnest" =>
                GetPassedThroughColumns(part.Items("children").FirstOrDefault()),
            "SUBQUERY" when $"{part["subquery_type"]}" == "SCALAR" =>
                part["subquery"]!["node"].Selected().SelectMany(GetPassedThroughColumns),
            _ => [],
        };
    }

    // Whether an item is a * that neither excludes nor replaces the column.
    private static bool IsStarIncluding(JsonObject item, string column) => $"{item["type"]}" == "STAR"
        && !item.Items("exclude_list").Concat(item.Items("replace_list").Select(node => node!["key"]))
            .Concat(item.Items("qualified_exclude_list").Select(node => node!["column"]))
            .Any(name => Same($"{name}", column));

    private static bool IsGrouped(JsonObject select) => select.Items("group_expressions").Count > 0
        || $"{select["aggregate_handling"]}" == "FORCE_AGGREGATES"
        || select.Items("modifiers").Any(node => node!["distinct_on_targets"] is JsonArray { Count: 0 });

    private static bool IsCastToTime(JsonObject part) => $"{part["cast_type"]?["id"]}" is var type
        && (type == "DATE" || type.StartsWith("TIMESTAMP", StringComparison.Ordinal));

    private static bool IsCastToText(JsonObject part) =>
        part["cast_type"]?.ToJsonString().Contains("\"VARCHAR\"", StringComparison.Ordinal) == true;

    private static bool IsComparison(JsonObject part) => $"{part["type"]}" is "COMPARE_EQUAL" or "COMPARE_NOTEQUAL"
        or "COMPARE_IN" or "COMPARE_NOT_IN" or "COMPARE_DISTINCT_FROM" or "COMPARE_NOT_DISTINCT_FROM";

    private static JsonNode?[] GetOperands(JsonObject part) =>
        part["left"] is { } left ? [left, part["right"]] : [.. part.Items("children")];

    // A number in quotes.
    private static bool IsQuotedNumber(JsonNode? operand) =>
        GetStringLiteral(operand) is not null && !IsNonNumericString(operand);

    private static bool IsNonNumericString(JsonNode? operand) =>
        GetStringLiteral(operand) is { } text && double.IsNaN(Column.ParseNumber(text));

    private static string? GetStringLiteral(JsonNode? operand) =>
        operand?["value"] is JsonObject constant && constant["value"]?.GetValueKind() == JsonValueKind.String
            ? $"{constant["value"]}"
            : null;

    [GeneratedRegex("^(date_?(diff|sub|part|trunc|add)|(iso)?year|quarter|month|week|day|hour|minute"
        + "|age$|epoch$|strftime)")]
    private static partial Regex DateFunctionPattern();

    [GeneratedRegex("^(!?~~|regexp_|str(ing)?_|(try_)?strptime|substr|split|[lr]?trim|[lr]pad|(starts|ends)_with"
        + "|(replace|translate|lower|upper|left|right|len|length|contains|instr|strpos|position)$)")]
    private static partial Regex TextFunctionPattern();
}
