using System.Collections;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FedActors.Protocol.Faults;

namespace FedActors.Tables.Designs;

/// <summary>Writes and reads a <see cref="ModelDesign"/>, without its empty parts.</summary>
public static class DesignJson
{
    private static readonly JsonSerializerOptions Options = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        IgnoreReadOnlyProperties = true,
        RespectRequiredConstructorParameters = true,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.KebabCaseLower, allowIntegerValues: false) },
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { LeaveOutEmptyValues } },
    };

    // The JSON that a design was read from. A changed copy is another design, and has no entry.
    private static readonly ConditionalWeakTable<ModelDesign, string> Sources = [];

    /// <summary>The key <c>design</c> of a model. A design that was read gets no key that it did not have, so a
    /// model keeps its hash when a later version adds a property.</summary>
    public static JsonNode Write(ModelDesign design)
    {
        var json = JsonSerializer.SerializeToNode(Finish(design), Options)!;
        if (Sources.TryGetValue(design, out var source))
            RemoveNewKeys(json, JsonNode.Parse(source));
        return json;
    }

    /// <summary>Reads JSON that a stranger may have written.</summary>
    /// <exception cref="JsonException">It has another form, or its features do not fit its terms.</exception>
    public static ModelDesign Read(JsonNode? json)
    {
        if (HasNull(json))
            throw new JsonException("A part of the design is missing.");
        var design = Finish(json.Deserialize<ModelDesign>(Options)!);
        Sources.Add(design, json!.ToJsonString());
        try
        {
            var fits = design.Features.IsEmpty || design.Features.Length == design.Matrix.Design.Columns.Length;
            return fits ? design : throw new JsonException("The features do not fit the terms.");
        }
        catch (FaultException e)
        {
            throw new JsonException("The terms do not fit their columns.", e);
        }
    }

    // Small groups concern one job. A finished model leaves out no patient and no feature, whatever its file says.
    private static ModelDesign Finish(ModelDesign design) => design with
    {
        Categories = [.. design.Categories.Select(levels => levels with { Small = [] })],
        Features = [.. design.Features.Select(feature => feature with { IsLeftOut = false })],
    };

    private static void RemoveNewKeys(JsonNode? json, JsonNode? source)
    {
        if (json is JsonArray items && source is JsonArray sourceItems)
        {
            foreach (var (item, sourceItem) in items.Zip(sourceItems))
                RemoveNewKeys(item, sourceItem);
        }
        if (json is not JsonObject section || source is not JsonObject sourceSection)
            return;
        foreach (var (key, value) in section.ToList())
        {
            if (sourceSection.TryGetPropertyValue(key, out var sourceValue))
                RemoveNewKeys(value, sourceValue);
            else
                section.Remove(key);
        }
    }

    private static bool HasNull(JsonNode? json) => json switch
    {
        JsonArray list => list.Any(HasNull),
        JsonObject section => section.Any(entry => HasNull(entry.Value)),
        _ => json is null,
    };

    private static void LeaveOutEmptyValues(JsonTypeInfo type)
    {
        foreach (var property in type.Properties.Where(property => property is { IsRequired: false, Set: not null }))
            property.ShouldSerialize = (_, value) => value is not (null or "" or false or ICollection { Count: 0 });
    }
}
