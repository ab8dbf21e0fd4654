using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace FedActors.Structure.Tests.Pinned;

/// <summary>A JSON document that is stored, signed or hashed, as its serializer sees it.</summary>
/// <param name="Name">Begins each of its pinned lines, so it never changes.</param>
internal sealed record StoredFormat(string Name, Type Root, JsonSerializerOptions Options)
{
    /// <summary>Every key, event name and enum value, by its path in the document.</summary>
    public IEnumerable<(string Line, Type Type)> ListNames()
    {
        Options.MakeReadOnly(populateMissingResolver: true);
        return Walk(Name, Root, parents: []);
    }

    private IEnumerable<(string Line, Type Type)> Walk(string path, Type declared, Type[] parents)
    {
        var type = Nullable.GetUnderlyingType(declared) ?? declared;
        if (type.IsEnum)
            return Enum.GetValues(type).Cast<object>().Select(value => ($"{path} = {DescribeValue(value)}", type));
        var contract = Options.GetTypeInfo(type);
        if (contract.ElementType is { } element)
            return Walk($"{path}[]", element, parents);
        if (parents.Contains(type))
            return [(path, type)];
        var keys = contract.Properties.Where(IsStored)
            .SelectMany(property => Walk($"{path}.{property.Name}", property.PropertyType, [.. parents, type]));
        return [(path, type), .. keys, .. WalkKinds(path, contract, [.. parents, type])];
    }

    private IEnumerable<(string Line, Type Type)> WalkKinds(string path, JsonTypeInfo contract, Type[] parents)
    {
        if (contract.PolymorphismOptions is not { } kinds)
            return [];
        return kinds.DerivedTypes.SelectMany(kind =>
            Walk($"{path}({kinds.TypeDiscriminatorPropertyName}={kind.TypeDiscriminator})", kind.DerivedType, parents));
    }

    private bool IsStored(JsonPropertyInfo property)
    {
        if (property.Get is null || property.IsExtensionData)
            return false;
        var isComputed = property.Set is null && property.AssociatedParameter is null;
        return !(isComputed && property.AttributeProvider is PropertyInfo && Options.IgnoreReadOnlyProperties);
    }

    // A number says nothing by itself, so its line also has the member's name.
    private string DescribeValue(object value)
    {
        var json = JsonSerializer.Serialize(value, value.GetType(), Options);
        return json.StartsWith('"') ? json : $"{json} ({value})";
    }
}
