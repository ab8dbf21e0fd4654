using System.Text.Json;

namespace FedActors;

/// <summary>Maps the names of .NET properties to the columns of a table. <c>MeanRadius</c> is <c>mean_radius</c>, and
/// the elements of the array <c>Genes</c> are <c>genes_0</c>, <c>genes_1</c> and so on.</summary>
internal sealed class ColumnNames(IEnumerable<string> columns)
{
    private readonly HashSet<string> _columns = new(columns, StringComparer.OrdinalIgnoreCase);

    public static string FromProperty(string property) => JsonNamingPolicy.SnakeCaseLower.ConvertName(property);

    public static string FromElement(string array, int index) => $"{array}_{index}";

    /// <summary>Returns the column with this name, or else the column of the property with this name. Any other name
    /// stays as it is, because it may be a variable. If it is not, the job's reader reports it.</summary>
    public string Resolve(string name) => Find(name) ?? Find(FromProperty(name)) ?? name;

    /// <summary>Like <see cref="Resolve"/>, but an array yields the columns of its elements, or else the
    /// dictionary's pattern for them, such as <c>genes_*</c>.</summary>
    public IEnumerable<string> Expand(string name)
    {
        if (Find(Resolve(name)) is { } column)
            return [column];
        string[] spellings = [name, FromProperty(name)];
        // A pattern comes first, because a dictionary can declare a few of its columns separately.
        if (spellings.Select(array => Find($"{array}_*")).FirstOrDefault(found => found is not null) is { } pattern)
            return [pattern];
        return spellings.Select(ListElements).FirstOrDefault(elements => elements.Count > 0) ?? [name];
    }

    /// <summary>Lists the arrays that have more elements in another table than in this one.</summary>
    public IEnumerable<string> ListLongerArrays(IEnumerable<string> otherColumns)
    {
        var other = new ColumnNames(otherColumns);
        var firstElement = FromElement("", 0);
        return _columns.Where(column => column.EndsWith(firstElement, StringComparison.Ordinal))
            .Select(column => column[..^firstElement.Length])
            .Where(array => other.ListElements(array).Count > ListElements(array).Count);
    }

    public bool HasElementOf(string array) =>
        _columns.Any(column => column.StartsWith($"{array}_", StringComparison.OrdinalIgnoreCase));

    /// <summary>Lists the consecutive element columns of an array, from index 0.</summary>
    public List<string> ListElements(string array)
    {
        var elements = new List<string>();
        while (Find(FromElement(array, elements.Count)) is { } element)
            elements.Add(element);
        return elements;
    }

    private string? Find(string name) => _columns.TryGetValue(name, out var column) ? column : null;
}
