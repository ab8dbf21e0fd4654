using System.Text.Json.Nodes;

namespace FedActors.Datasets.Queries;

/// <summary>An expression of SQL, in a form in which its columns can be compared and replaced.</summary>
/// <param name="Shape">The expression, with a placeholder for each column.</param>
/// <param name="Columns">The column name for each placeholder. A struct field is named by its path:
/// subject.reference.</param>
internal sealed record QueryTerm(string Shape, IReadOnlyList<string> Columns)
{
    private const char Placeholder = '\0';

    // Queries use these functions to reformat an id so that it matches another table.
    private static readonly string[] ReformattingFunctions =
        ["||", "concat", "md5", "sha1", "sha256", "lower", "upper", "trim", "ltrim", "lpad"];

    /// <summary>The column, if the expression is only this column; otherwise null.</summary>
    public string? Column => Shape is [Placeholder] ? Columns[0] : null;

    public static QueryTerm Of(string column) => new($"{Placeholder}", [column]);

    /// <summary>Converts a syntax tree to a term. Casts and reformatting functions are ignored, so md5(id::text) equals
    /// id.</summary>
    /// <param name="resolveName">Names a column, from its path in the query.</param>
    public static QueryTerm Of(JsonNode expression, Func<List<string>, string> resolveName)
    {
        var columns = new List<string>();
        return new QueryTerm(BuildShape(expression), columns);

        string BuildShape(JsonNode? node)
        {
            if (node.Text("type") == "COLUMN_REF")
            {
                columns.Add(resolveName(node.Names("column_names")));
                return $"{Placeholder}";
            }
            if (node.Text("class") == "CAST")
                return BuildShape(node!["child"]);
            if (ReformattingFunctions.Contains(node.Text("function_name").ToLowerInvariant())
                && node.Items("children").Where(jsonNode => jsonNode.Text("class") != "CONSTANT")
                    .ToList() is [var soleArgument])
                return BuildShape(soleArgument);
            if (node is JsonValue or null)
                return node?.ToJsonString() ?? "";
            var children = node.Children()
                .Where(part => node is JsonArray || part.GetPropertyName() is not ("alias" or "query_location"));
            return $"({string.Join(' ', children.Select(BuildShape))})";
        }
    }

    /// <summary>The expression with a term in place of each column; null if a column has none.</summary>
    public QueryTerm? Substitute(Func<string, QueryTerm?> getReplacement)
    {
        var terms = Columns.Select(getReplacement).OfType<QueryTerm>().ToList();
        if (terms.Count < Columns.Count)
            return null;
        var shape =
            string.Concat(Shape.Split(Placeholder).Select((text, k) => k == 0 ? text : terms[k - 1].Shape + text));
        return new QueryTerm(shape, [.. terms.SelectMany(term => term.Columns)]);
    }

    public bool Equals(QueryTerm? other) => SqlSyntaxTree.Same(ToString(), $"{other}");

    public override int GetHashCode() => ToString().GetHashCode(StringComparison.OrdinalIgnoreCase);

    public override string ToString() => $"{Shape}{Placeholder}{string.Join(Placeholder, Columns)}";
}
