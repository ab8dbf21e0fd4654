//  Which expressions identify the patient
//      The result's column patient identifies the patient. So does the expression that makes this column, and each
//      expression that a join or WHERE sets equal to it. A name alone proves nothing, because a subquery can write
//      sex AS patient.
//  Names:    inside this file, "2.id" is the column id of the third table after FROM.

using System.Text.Json.Nodes;
using FedActors.Tables.Patients;
using static FedActors.Datasets.Queries.SqlSyntaxTree;

namespace FedActors.Datasets.Queries;

/// <summary>Follows the patient's id from the result of one SELECT into the tables after its FROM.</summary>
internal sealed class PatientIds
{
    private readonly JsonNode _select;
    private readonly List<JsonNode> _tables;
    private readonly List<JsonNode> _joins;

    // The columns of each table, as far as the query shows them. A star stands for unknown columns.
    private readonly List<List<string>> _columns;

    // Each column that a join or WHERE compares, with all columns that equal it.
    private readonly Dictionary<string, SortedSet<string>> _equivalenceClasses = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<QueryTerm> _ids = [];

    /// <param name="select">A SELECT, or a PIVOT.</param>
    /// <param name="ids">The expressions over its result that identify the patient.</param>
    /// <param name="getOutputs">The columns of a subquery. Empty for a table or a file.</param>
    public PatientIds(JsonNode select, IReadOnlyList<QueryTerm> ids, Func<JsonNode, List<string>> getOutputs)
    {
        var from = select["from_table"] ?? select["source"]!;
        (_select, _tables, _joins) = (select, [.. ListTables(from)], [.. ListJoins(from)]);
        var paths = select.OwnParts().Select(part => part.Names("column_names")).Where(path => path.Count > 1).ToList();
        _columns = _tables.ConvertAll(table => ListKnownColumns(table, getOutputs(table), paths));
        var sourceIds = ids.Select(id => id.Substitute(ResolveOutputColumn)).OfType<QueryTerm>().ToList();
        // If the result has no ids, assume that the first file has a column patient.
        if (sourceIds is [] && ids is [{ Column: PatientRoles.Patient }] && getOutputs(_tables[0]) is [])
            sourceIds.Add(QueryTerm.Of($"0.{PatientRoles.Patient}"));
        var equalities = _joins.Select(join => join["condition"]).Append(select["where_clause"])
            .SelectMany(ListEqualities).Concat(_joins.SelectMany(join => ListUsingEqualities(join, sourceIds)))
            .ToList();
        foreach (var (one, other) in equalities)
            MergeEquivalenceClasses(one.Column, other.Column);
        foreach (var id in sourceIds)
            AddWithEquivalents(id, equalities);
    }

    /// <summary>Whether the list of the SELECT names an id. A star does not count.</summary>
    public bool IsIdInSelectList { get; private set; }

    /// <summary>Whether an id is made of several columns, as in site || number.</summary>
    public bool HasCompositeId => _ids.Any(id => id.Columns.Distinct().Count() > 1);

    /// <summary>The expressions over the columns of a table after FROM that identify the patient.</summary>
    public List<QueryTerm> In(JsonNode table)
    {
        var prefix = $"{_tables.IndexOf(table)}.";
        return [.. _ids.Where(id => id.Columns.All(column => EquivalentsInTable(column).Any())).SelectMany(id =>
            id.Column is { } singleColumn
                ? EquivalentsInTable(singleColumn)
                : [id.Substitute(column => EquivalentsInTable(column).First())!])];

        IEnumerable<QueryTerm> EquivalentsInTable(string column) => GetEquivalentColumns(column)
            .Where(other => other.StartsWith(prefix, StringComparison.Ordinal))
            .Select(other => QueryTerm.Of(other[prefix.Length..]));
    }

    /// <summary>Whether rows that agree in these expressions belong to one patient.</summary>
    public bool AreDeterminedBy(IEnumerable<JsonNode> expressions)
    {
        var canonicalTerms = expressions.Select(ToTerm).Select(Canonicalize).ToHashSet();
        return _ids.Any(id =>
            canonicalTerms.Contains(id) || id.Columns.All(column => canonicalTerms.Contains(QueryTerm.Of(column))));
    }

    private void AddWithEquivalents(QueryTerm id, List<(QueryTerm One, QueryTerm Other)> equalities)
    {
        if (id.Columns.Count == 0 || !_ids.Add(id = Canonicalize(id)))
            return;
        foreach (var (one, other) in equalities.Where(sides => sides.One.Column is null || sides.Other.Column is null))
        {
            if (Canonicalize(one) == id || Canonicalize(other) == id)
                AddWithEquivalents(Canonicalize(one) == id ? other : one, equalities);
        }
    }

    // A subquery lists its columns. Of a table or a file, only the columns named as table.column are known.
    private static List<string> ListKnownColumns(JsonNode table, List<string> outputs, List<List<string>> paths) =>
        outputs.Count > 0 ? outputs : [Star, .. paths.Where(path => HasName(table, path[0])).Select(path => path[1])];

    // Replaces each column by the first name of its equivalence class.
    private QueryTerm Canonicalize(QueryTerm term) =>
        term.Substitute(column => QueryTerm.Of(GetEquivalentColumns(column).Min!))!;

    private SortedSet<string> GetEquivalentColumns(string column) =>
        _equivalenceClasses.GetValueOrDefault(column) ?? new([column], StringComparer.OrdinalIgnoreCase);

    private void MergeEquivalenceClasses(string? text, string? other)
    {
        if (text is null || other is null)
            return;
        var merged = new SortedSet<string>(
            [.. GetEquivalentColumns(text), .. GetEquivalentColumns(other)], StringComparer.OrdinalIgnoreCase);
        foreach (var column in merged)
            _equivalenceClasses[column] = merged;
    }

    // The expression behind a column of the result; null if the result has no such column.
    private QueryTerm? ResolveOutputColumn(string column)
    {
        var outputs = _select.Outputs();
        var rootName = column.Split('.')[0];
        var index = outputs.FindIndex(output => Same(output, column) || Same(output, rootName));
        if (index < 0)
        {
            // A PIVOT has no select list. It passes its columns through, as a star does.
            var stars = _select["select_list"] is null
                ? [new JsonObject()]
                : _select.Selected().Where(item => item.Text("type") == "STAR");
            return stars.Select(star => ResolveThroughStar(star!, column)).FirstOrDefault(term => term is not null);
        }
        IsIdInSelectList = true;
        var item = _select.Selected()[index]!;
        var field = column[outputs[index].Length..];
        // After a full join, coalesce takes the id from the side that has a row.
        var term = ToTerm(item.Text("type") == "OPERATOR_COALESCE" ? item["children"]![0]! : item);
        return term.Column is { } singleColumn
            ? QueryTerm.Of(singleColumn + field)
            : term with { Shape = term.Shape + field };
    }

    private QueryTerm? ResolveThroughStar(JsonNode star, string column)
    {
        if (star.Items("replace_list").FirstOrDefault(node => Same(node.Text("key"), column)) is { } replaced)
            return ToTerm(replaced["value"]!);
        var renames = star.Items("rename_list");
        var renamed = renames.FirstOrDefault(node => Same(node.Text("value"), column))?["key"];
        var name = renamed?.Text("column") ?? column;
        // The tables that lose this column. An empty name stands for all.
        var excludedTables = star.Items("qualified_exclude_list").Concat(renames.Select(node => node!["key"]))
            .Where(node => node != renamed && Same(node.Text("column"), name)).Select(node => node.Text("table"))
            .Concat(star.Names("exclude_list").Where(text => Same(text, name)).Select(_ => "")).ToList();
        // If several tables have the column, the first one keeps its name.
        var first = _tables.Find(table => (HasColumn(table, name) || HasColumn(table, Star))
            && HasName(table, star.Text("relation_name")) && HasName(table, renamed.Text("table"))
            && !excludedTables.Exists(text => HasName(table, text)));
        return first is null ? null : QueryTerm.Of($"{_tables.IndexOf(first)}.{name}");
    }

    private QueryTerm ToTerm(JsonNode expression) => QueryTerm.Of(expression, path =>
    {
        // The name of a schema can stand before that of the table.
        var alias = path[..^1].FindIndex(name => _tables.Exists(table => HasName(table, name)));
        return alias < 0 ? QualifyColumn(_tables, string.Join('.', path))
            : $"{_tables.FindIndex(table => HasName(table, path[alias]))}.{string.Join('.', path[(alias + 1)..])}";
    });

    // The tree does not say which file has a column. So take a table that is known to have it, or else the first one
    // that may have it. Only USING lets two tables have a column of the same name.
    private string QualifyColumn(List<JsonNode> tables, string column)
    {
        if (_joins.Find(join => join.Names("using_columns").Exists(name => Same(name, column))
            && !ListTables(join).Except(tables).Any()) is { } join)
            tables = [.. ListTables(join["left"]!)];
        var owner = tables.Find(table => HasColumn(table, column)) ?? tables.Find(table => HasColumn(table, Star));
        return $"{_tables.IndexOf(owner!)}.{column}";
    }

    private bool HasColumn(JsonNode table, string column) =>
        _columns[_tables.IndexOf(table)].Exists(name => Same(name, column) || Same(name, column.Split('.')[0]));

    // An equality after OR or NOT need not hold.
    private IEnumerable<(QueryTerm One, QueryTerm Other)> ListEqualities(JsonNode? condition) =>
        condition.Text("type") switch
        {
            "CONJUNCTION_AND" => condition.Items("children").SelectMany(ListEqualities),
            "COMPARE_EQUAL" or "COMPARE_NOT_DISTINCT_FROM" =>
                [(ToTerm(condition!["left"]!), ToTerm(condition["right"]!))],
            _ => [],
        };

    // A natural join compares all columns. An ASOF join compares its last column with >=.
    private IEnumerable<(QueryTerm One, QueryTerm Other)> ListUsingEqualities(JsonNode join, List<QueryTerm> ids)
    {
        var names = join.Text("ref_type") == "NATURAL"
            ? ids.SelectMany(id => id.Columns).Select(column => column.Split('.', 2)[1])
            : join.Names("using_columns").SkipLast(join.Text("ref_type") == "ASOF" ? 1 : 0);
        return names.Select(name => (GetIdsIn("left", name), GetIdsIn("right", name)));

        QueryTerm GetIdsIn(string side, string name) => QueryTerm.Of(QualifyColumn([.. ListTables(join[side]!)], name));
    }

    // An empty name fits every table. DuckDB calls the table of labs.csv "labs".
    private static bool HasName(JsonNode table, string name) => name.Length == 0
        || Same(name, table.Text("alias") is { Length: > 0 } alias ? alias
            : Path.GetFileName(table.Text("table_name")).Split('.')[0]);

    private static IEnumerable<JsonNode> ListTables(JsonNode from) =>
        from.Text("type") == "JOIN" ? [.. ListTables(from["left"]!), .. ListTables(from["right"]!)] : [from];

    // The innermost join comes first.
    private static IEnumerable<JsonNode> ListJoins(JsonNode from) =>
        from.Text("type") == "JOIN" ? [.. ListJoins(from["left"]!), .. ListJoins(from["right"]!), from] : [];
}
