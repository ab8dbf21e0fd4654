using System.Text.Json.Nodes;

namespace FedActors.Datasets.Queries;

/// <summary>Reads the syntax tree that DuckDB's json_serialize_sql gives. A part that is absent is empty.</summary>
internal static class SqlSyntaxTree
{
    /// <summary>Stands in a list of names for all columns that a star selects.</summary>
    public const string Star = "*";

    public static JsonArray Items(this JsonNode? node, string field) => (node as JsonObject)?[field] as JsonArray ?? [];

    public static string Text(this JsonNode? node, string field) => $"{(node as JsonObject)?[field] as JsonValue}";

    /// <summary>A list of names, such as the columns after USING.</summary>
    public static List<string> Names(this JsonNode? node, string field) =>
        [.. node.Items(field).Select(jsonNode => $"{jsonNode}")];

    /// <summary>Names in SQL ignore case.</summary>
    public static bool Same(string text, string other) =>
        string.Equals(text, other, StringComparison.OrdinalIgnoreCase);

    /// <summary>The list of a SELECT. The first SELECT of a union gives the names.</summary>
    public static JsonArray Selected(this JsonNode? query) =>
        query?["select_list"] as JsonArray ?? (query is null ? [] : query["left"].Selected());

    /// <summary>The names of a query's columns. A column without a name gets its place as its name.</summary>
    public static List<string> Outputs(this JsonNode? query) => [.. query.Selected().Select((item, index) =>
    {
        if (item.Text("type") == "STAR")
            return Star;
        var alias = item.Text("alias");
        return alias.Length > 0 ? alias : item.Names("column_names").LastOrDefault($"#{index}");
    })];

    public static IEnumerable<JsonNode> Children(this JsonNode? node) =>
        (node is JsonObject part ? part.Select(field => field.Value) : node as JsonArray ?? []).OfType<JsonNode>();

    /// <summary>The node and all nodes inside it, without those of its subqueries.</summary>
    public static IEnumerable<JsonNode> OwnParts(this JsonNode node) => node.Children()
        .Where(child => node is JsonArray || child.GetPropertyName() is not ("subquery" or "cte_map"))
        .SelectMany(OwnParts).Prepend(node);
}
