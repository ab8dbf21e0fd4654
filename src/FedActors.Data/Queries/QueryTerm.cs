using System.Text.Json.Nodes;

namespace FedActors.Data.Queries;

/// <summary>An expression of SQL, in a form in which its columns can be compared and replaced.</summary>
/// <param name="Shape">The expression with a gap for each column.</param>
/// <param name="Columns">The name for each gap. A field of a structure has its path as its name:
/// subject.reference.</param>
internal sealed record QueryTerm(string Shape, IReadOnlyList<string> Columns)
{
    private const char Gap = '\0';

    // People use these functions to spell an id as another table spells it.
    private static readonly string[] Spellings =
        ["||", "concat", "md5", "sha1", "sha256", "lower", "upper", "trim", "ltrim", "lpad"];

    /// <summary>The column, if the expression is only this column; else null.</summary>
    public string? Column => Shape is [Gap] ? Columns[0] : null;

    public static QueryTerm Of(string column) => new($"{Gap}", [column]);

    /// <summary>The term of an expression. Another spelling of a value counts as the value: md5(id::text) is
    /// id.</summary>
    /// <param name="nameOf">Names a column, from its path in the query.</param>
    public static QueryTerm Of(JsonNode expression, Func<List<string>, string> nameOf)
    {
        var columns = new List<string>();
        return new QueryTerm(ShapeOf(expression), columns);

        string ShapeOf(JsonNode? node)
        {
            if (node.Text("type") == "COLUMN_REF")
            {
                columns.Add(nameOf(node.Names("column_names")));
                return $"{Gap}";
            }
            if (node.Text("class") == "CAST")
                return ShapeOf(node!["child"]);
            if (Spellings.Contains(node.Text("function_name").ToLowerInvariant())
                && node.Items("children").Where(one => one.Text("class") != "CONSTANT").ToList() is [var only])
                return ShapeOf(only);
            return node is JsonValue or null ? node?.ToJsonString() ?? "" : $"({string.Join(' ', node.Children()
                .Where(part => node is JsonArray || part.GetPropertyName() is not ("alias" or "query_location"))
                .Select(ShapeOf))})";
        }
    }

    /// <summary>The expression with a term in place of each column; null if a column has none.</summary>
    public QueryTerm? With(Func<string, QueryTerm?> termOf)
    {
        var terms = Columns.Select(termOf).OfType<QueryTerm>().ToList();
        return terms.Count < Columns.Count ? null : new QueryTerm(
            string.Concat(Shape.Split(Gap).Select((text, k) => k == 0 ? text : terms[k - 1].Shape + text)),
            [.. terms.SelectMany(term => term.Columns)]);
    }

    public bool Equals(QueryTerm? other) => SqlSyntaxTree.Same(ToString(), $"{other}");

    public override int GetHashCode() => ToString().GetHashCode(StringComparison.OrdinalIgnoreCase);

    public override string ToString() => $"{Shape}{Gap}{string.Join(Gap, Columns)}";
}
