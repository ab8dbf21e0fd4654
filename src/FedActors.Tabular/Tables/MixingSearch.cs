using System.Collections.Immutable;
using System.Text.Json.Nodes;
using static FedActors.Tabular.Tables.SyntaxTree;
using With = System.Collections.Immutable.ImmutableDictionary<string, System.Text.Json.Nodes.JsonNode>;

namespace FedActors.Tabular.Tables;

/// <summary>Searches a query for a part with which one patient can change the row of another.</summary>
internal sealed class MixingSearch
{
    private readonly HashSet<string> _aggregates;
    private string? _found;

    private MixingSearch(HashSet<string> aggregates) => _aggregates = aggregates;

    /// <summary>One place where the query reads a table or a file.</summary>
    /// <param name="Ids">The columns that tell the patient there. Empty for a list of codes.</param>
    private sealed record Scan(string Table, IReadOnlySet<string> Ids);

    /// <summary>The first part that can mix patients, in words; null if there is none.</summary>
    /// <param name="tree">DuckDB's syntax tree of the query.</param>
    /// <param name="aggregates">The names of functions that combine rows.</param>
    public static string? Find(JsonNode tree, HashSet<string> aggregates)
    {
        var search = new MixingSearch(aggregates);
        var nothing = ImmutableDictionary.Create<string, JsonNode>(StringComparer.OrdinalIgnoreCase);
        foreach (var statement in tree.Items("statements"))
            search.InQuery(statement!["node"]!, [PatientRoles.Patient], nothing);
        return search._found;
    }

    // ids: the columns of the query's result that tell the patient. with: the queries that WITH has named so far.
    private List<Scan> InQuery(JsonNode query, List<string> ids, With with)
    {
        foreach (var named in query["cte_map"].Items("map"))
            with = with.SetItem(named.Text("key"), named!["value"]!);
        if (query["left"] is not { } left || query["right"] is not { } right)
            return InSelect(query, ids, with);
        Search(query, isGrouped: false);
        var kind = query.Text("setop_type");
        var idsOfRight = kind == "UNION_BY_NAME" ? ids : ByPlace(ids, left.Outputs(), right.Outputs());
        if (kind is "EXCEPT" or "INTERSECT" && !(Lists(left.Outputs(), ids) && Lists(right.Outputs(), idsOfRight)))
            _found ??= $"{kind} without the column patient";
        return [.. InQuery(left, ids, with), .. InQuery(right, idsOfRight, with)];
    }

    private List<Scan> InSelect(JsonNode select, List<string> ids, With with)
    {
        if ((select["from_table"] ?? select["source"]) is not { } from)
        {
            _found ??= "something that this program cannot check";
            return [];
        }
        var patients = new PatientIds(select, ids, table => OutputsOf(table, with));
        Search(select, select["groups"] is not null ? Lists(select.Names("groups"), ids) : IsGrouped(select, patients));
        return InFrom(from, patients, with);
    }

    private List<Scan> InFrom(JsonNode from, PatientIds patients, With with)
    {
        if (from.Text("type") == "PIVOT")
            return InSelect(from, [.. patients.In(from)], with);
        Search(from, isGrouped: false);
        if (from.Text("type") == "JOIN")
            return Joined(InFrom(from["left"]!, patients, with), InFrom(from["right"]!, patients, with));
        if (QueryOf(from, with) is { } query)
            // A recursive query names itself.
            return InQuery(query, ByPlace([.. patients.In(from)], OutputsOf(from, with), query.Outputs()),
                with.Remove(from.Text("table_name")));
        return NameOf(from) is { Length: > 0 } name ? [new Scan(name, patients.In(from))] : [];
    }

    // A table of patients may be read twice, if the same column tells the patient both times. A list of codes may be
    // read several times. If no table has ids, the rows of the first one are the patients.
    private List<Scan> Joined(List<Scan> left, List<Scan> right)
    {
        var first = left.TrueForAll(scan => scan.Ids.Count == 0) ? left.FirstOrDefault() : null;
        if (left.Exists(one => right.Exists(other => Same(one.Table, other.Table) && !AreSamePatient(one, other)
            && (one == first || one.Ids.Count + other.Ids.Count > 0))))
            _found ??= "a join of a table with itself, not by patient";
        return [.. left, .. right];

        // In FHIR, one file can hold a patient's id, and references to it in a structure.
        static bool AreSamePatient(Scan one, Scan other) => one.Ids.Overlaps(other.Ids)
            || one.Ids.Count > 0 && other.Ids.Count > 0 && one.Ids.Concat(other.Ids).Any(id => id.Contains('.'));
    }

    // Looks at a node and its expressions. isGrouped: whether each group of the surrounding SELECT is one patient.
    private void Search(JsonNode node, bool isGrouped)
    {
        _found ??= Mixing(node, isGrouped);
        foreach (var child in node.Children().Where(child => !IsFollowed(node, child)))
            Search(child, isGrouped);
    }

    // The other methods look at these parts, because each has ids of its own.
    private static bool IsFollowed(JsonNode node, JsonNode child) => node is JsonObject && node["class"] is null
        && child.GetPropertyName() is "cte_map" or "from_table" or "source" or "subquery" or "left" or "right";

    private string? Mixing(JsonNode node, bool isGrouped) =>
        (node.Text("type"), node.Text("class"), FunctionOf(node)) switch
        {
            ("LIMIT_MODIFIER" or "LIMIT_PERCENT_MODIFIER", _, _) => "LIMIT",
            ("DISTINCT_MODIFIER", _, _) when node.Items("distinct_on_targets").Count > 0 => "DISTINCT ON",
            ("SHOW_REF", _, _) => "SUMMARIZE or DESCRIBE",
            ("JOIN", _, _) when node.Text("ref_type") == "POSITIONAL" => "a positional join",
            (_, "SUBQUERY", _) => "a subquery inside an expression",
            (_, "WINDOW", _) => "a window function",
            (_, _, "query" or "query_table" or "json_execute_serialized_sql" or "query_to_xml") =>
                "a query inside a text",
            (_, _, "read_text" or "read_blob" or "parquet_metadata" or "parquet_file_metadata"
                or "parquet_full_metadata") => "a function that describes a whole file",
            (_, "FUNCTION", var name) when !isGrouped
                && (_aggregates.Contains(name) || name.EndsWith("_agg", StringComparison.Ordinal)) =>
                $"the aggregate {name} over several patients",
            _ when FunctionOf(node) == "random" || (node as JsonObject)?["sample"] is JsonObject => "a sample",
            _ when node.Text("with_ordinality") == "WITH_ORDINALITY" && FunctionOf(node["function"]) != "unnest"
                || node.Names("column_names").LastOrDefault()?.ToLowerInvariant()
                    is "file_row_number" or "rowid" or "ctid" => "the numbers of rows",
            _ => null,
        };

    private bool IsGrouped(JsonNode select, PatientIds patients)
    {
        List<JsonNode> items = [.. select.Selected().OfType<JsonNode>()];
        if (select.Text("aggregate_handling") == "FORCE_AGGREGATES")            // GROUP BY ALL
            return patients.AreAmong(items.FindAll(item => !item.Parts().Select(FunctionOf).Any(_aggregates.Contains)));
        // A group can name an item of the SELECT by its place or by its alias.
        var groups = select.Items("group_expressions").Select(group => items
            .Where((item, k) => group!["value"].Text("value") == $"{k + 1}"
                || group.Names("column_names") is [var name] && Same(item.Text("alias"), name))
            .Append(group!)).ToList();
        // ROLLUP, CUBE and GROUPING SETS have several sets of columns. Each set needs the patient.
        return select.Items("group_sets") is { Count: > 0 } sets
            && sets.All(set => patients.AreAmong([.. set.Children().SelectMany(place => groups[(int)place])]));
    }

    // The names that the same places have in another list. The places after a star are not known.
    private static List<string> ByPlace(List<string> ids, List<string> names, List<string> others) =>
        [.. ids.Select(id => names.FindIndex(name => Same(name, id)) is >= 0 and var place && place < others.Count
            && !names[..place].Concat(others[..(place + 1)]).Contains(Star) ? others[place] : id)];

    // Empty for a table or a file, whose columns the query does not show. A list after an alias renames columns.
    private static List<string> OutputsOf(JsonNode table, With with)
    {
        var names = QueryOf(table, with).Outputs();
        foreach (var renamed in new[] { with.GetValueOrDefault(table.Text("table_name")).Names("aliases"),
            table.Names("column_name_alias") })
            names = names is [] ? [] : [.. renamed, .. names.Where((name, k) => k >= renamed.Count || name == Star)];
        return names;
    }

    private static JsonNode? QueryOf(JsonNode table, With with) =>
        (table["subquery"] ?? with.GetValueOrDefault(table.Text("table_name"))?["query"])?["node"];

    // The name of a table, or the file of a function such as read_csv. Empty for other functions.
    private static string NameOf(JsonNode table) =>
        (FunctionOf(table["function"]).StartsWith("read_", StringComparison.Ordinal)
            ? table["function"]!.Parts().Select(part => part.Text("is_null").Length > 0 ? part.Text("value") : "")
                .FirstOrDefault(file => file.Length > 0, "")
            : table.Text("table_name")).Replace("./", "", StringComparison.Ordinal);

    private static bool Lists(List<string> names, List<string> ids) =>
        names.Intersect(ids, StringComparer.OrdinalIgnoreCase).Any();

    private static string FunctionOf(JsonNode? node) => node.Text("function_name").ToLowerInvariant();
}
