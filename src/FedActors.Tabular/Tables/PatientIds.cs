//  Which columns tell the patient
//      The result's column patient tells the patient. So does the column that it is made from, and each column that a
//      join or WHERE sets equal to such a column. A name alone proves nothing: a subquery can write sex AS patient.

using System.Text.Json.Nodes;
using static FedActors.Tabular.Tables.SyntaxTree;

namespace FedActors.Tabular.Tables;

/// <summary>Follows the patient's id from the result of one SELECT into the tables after its FROM.</summary>
internal sealed class PatientIds
{
    // These functions change only the spelling of an id. substr(id, 1, 2) would be the same for several patients.
    private static readonly string[] Spellings =
        ["||", "concat", "md5", "sha1", "sha256", "lower", "upper", "trim", "ltrim", "rtrim", "lpad", "replace"];

    private readonly JsonNode _from;
    private readonly Func<JsonNode, List<string>> _outputsOf;
    private readonly Dictionary<JsonNode, HashSet<string>> _ids;
    private readonly List<JsonNode> _items = [];

    /// <param name="select">A SELECT, or a PIVOT.</param>
    /// <param name="ids">The columns of its result that tell the patient.</param>
    /// <param name="outputsOf">The names of a table's columns, as far as the query shows them.</param>
    public PatientIds(JsonNode select, List<string> ids, Func<JsonNode, List<string>> outputsOf)
    {
        (_from, _outputsOf) = (select["from_table"] ?? select["source"]!, outputsOf);
        _ids = TablesIn(_from).ToDictionary(table => table, _ => new HashSet<string>(StringComparer.OrdinalIgnoreCase));
        foreach (var id in ids)
            FollowOutput(select, id);
        // A result without ids can still come from a file that has them.
        if (ids is [PatientRoles.Patient] && _items.Count == 0 && _ids.Values.All(own => own.Count == 0)
            && TablesIn(_from).First() is var first && outputsOf(first) is [])
            _ids[first].Add(PatientRoles.Patient);
        var equalities = JoinsIn(_from).Select(join => join["condition"]).Append(select["where_clause"])
            .SelectMany(EqualitiesIn).ToList();
        for (var known = -1; known < (known = _ids.Values.Sum(own => own.Count));)
        {
            foreach (var join in JoinsIn(_from))
                FollowUsing(join);
            foreach (var (_, other) in equalities.Where(sides => IsId(sides.One)))
                FollowSource(other);
        }
    }

    /// <summary>The columns of a table after FROM that tell the patient. A field of a structure has its path as its
    /// name: subject.reference.</summary>
    public IReadOnlySet<string> In(JsonNode table) => _ids[table];

    /// <summary>Whether rows that agree in these expressions belong to one patient.</summary>
    public bool AreAmong(List<JsonNode> expressions) => expressions.Exists(IsId) || _items.Exists(item =>
        item.Columns() is [_, ..] parts && parts.TrueForAll(part => expressions.Exists(one => one.Form() == part.Form())));

    private void FollowOutput(JsonNode select, string id)
    {
        var (name, field) = id.Split('.', 2) is [var whole, var part] ? (whole, $".{part}") : (id, "");
        if (select.Outputs().FindIndex(output => Same(output, id) || Same(output, name)) is >= 0 and var place)
            FollowItem(select.Selected()[place]!, Same(select.Outputs()[place], id) ? "" : field);
        // A PIVOT passes its columns on, as a star does.
        else if (select["select_list"] is null)
            FollowStar(new JsonObject(), id);
        else
            _ = select.Selected().Any(item => item.Text("type") == "STAR" && FollowStar(item!, id));
    }

    private void FollowItem(JsonNode item, string field = "")
    {
        if (field.Length == 0)
            _items.Add(item);
        FollowSource(item, field);
    }

    // The only column that an expression uses, as in md5(id).
    private void FollowSource(JsonNode expression, string field = "")
    {
        foreach (var (table, name) in expression.Columns() is [var only] ? PlacesOf(only) : [])
            _ids[table].Add(name + field);
    }

    // If several tables have the column, the first one keeps its name.
    private bool FollowStar(JsonNode star, string id)
    {
        if (star.Items("replace_list").FirstOrDefault(one => Same(one.Text("key"), id)) is { } replaced)
        {
            FollowItem(replaced["value"]!);
            return true;
        }
        var renames = star.Items("rename_list");
        var renamed = renames.FirstOrDefault(one => Same(one.Text("value"), id))?["key"];
        var name = renamed?.Text("column") ?? id;
        var lost = star.Items("qualified_exclude_list").Concat(renames.Select(one => one!["key"]))
            .Where(one => one != renamed && Same(one.Text("column"), name)).Select(one => one.Text("table"))
            .Concat(star.Names("exclude_list").Where(one => Same(one, name)).Select(_ => "")).ToList();
        var source = TablesIn(_from).FirstOrDefault(table => MayHave(table, name)
            && IsCalled(table, star.Text("relation_name")) && IsCalled(table, renamed.Text("table"))
            && !lost.Exists(one => IsCalled(table, one)));
        if (source is not null)
            _ids[source].Add(name);
        return source is not null;
    }

    private void FollowUsing(JsonNode join)
    {
        var ids = TablesIn(join).SelectMany(table => _ids[table]).Where(id => Joins(join, id)).ToList();
        foreach (var table in TablesIn(join))
            _ids[table].UnionWith(ids.Where(id => MayHave(table, id)));
    }

    private bool IsId(JsonNode expression) => _items.Exists(item => item.Form() == expression.Form())
        || expression.Columns() is [var only] && PlacesOf(only).Any(place => _ids[place.Table].Contains(place.Name))
        && expression.Parts().All(part => part.Text("class") is "" or "COLUMN_REF" or "CONSTANT" or "CAST"
            || Spellings.Contains(part.Text("function_name").ToLowerInvariant()));

    // The tree does not say which file has a column. The database refuses a name that two tables have, unless USING
    // names it.
    private IEnumerable<(JsonNode Table, string Name)> PlacesOf(JsonNode column)
    {
        var path = column.Names("column_names");
        for (var k = 0; k < path.Count - 1; k++)
        {
            if (TablesIn(_from).FirstOrDefault(table => IsCalled(table, path[k])) is { } named)
                return [(named, string.Join('.', path[(k + 1)..]))];
        }
        var name = string.Join('.', path);
        var join = JoinsIn(_from).FirstOrDefault(join => join.Names("using_columns").Exists(one => Same(one, name)));
        return TablesIn(join ?? _from).Where(table => MayHave(table, name)).Select(table => (table, name));
    }

    private bool MayHave(JsonNode table, string name) => _outputsOf(table) is var outputs && (outputs is []
        || outputs.Exists(output => output == Star || Same(output, name) || Same(output, name.Split('.')[0])));

    private static bool Joins(JsonNode join, string name) =>
        join.Text("ref_type") == "NATURAL" || join.Names("using_columns").Exists(one => Same(one, name));

    // An empty name fits every table. DuckDB calls the table of labs.csv "labs".
    private static bool IsCalled(JsonNode table, string name) => name.Length == 0 || Same(name,
        table.Text("alias") is { Length: > 0 } alias ? alias : Path.GetFileName(table.Text("table_name")).Split('.')[0]);

    // Each equality in both directions. One that stands after OR or NOT need not hold.
    private static IEnumerable<(JsonNode One, JsonNode Other)> EqualitiesIn(JsonNode? condition) =>
        condition.Text("type") switch
        {
            "CONJUNCTION_AND" => condition.Items("children").SelectMany(EqualitiesIn),
            "COMPARE_EQUAL" when condition!["left"] is { } left && condition["right"] is { } right =>
                [(left, right), (right, left)],
            _ => [],
        };

    private static IEnumerable<JsonNode> TablesIn(JsonNode from) =>
        from.Text("type") == "JOIN" ? TablesIn(from["left"]!).Concat(TablesIn(from["right"]!)) : [from];

    private static IEnumerable<JsonNode> JoinsIn(JsonNode from) =>
        from.Text("type") == "JOIN" ? [from, .. JoinsIn(from["left"]!), .. JoinsIn(from["right"]!)] : [];
}
