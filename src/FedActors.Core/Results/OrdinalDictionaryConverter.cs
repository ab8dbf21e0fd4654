using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace FedActors.Core.Results;

/// <summary>
/// Deserializes a sorted dictionary with ordinal key comparison. The default would sort by the current culture, which
/// can also treat two different keys as equal.
/// </summary>
public sealed class OrdinalDictionaryConverter<TValue> : JsonConverter<ImmutableSortedDictionary<string, TValue>>
{
    /// <inheritdoc/>
    public override ImmutableSortedDictionary<string, TValue> Read(
        ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        var entries = JsonSerializer.Deserialize<Dictionary<string, TValue>>(ref reader, options)!;
        return entries.ToImmutableSortedDictionary(StringComparer.Ordinal);
    }

    /// <inheritdoc/>
    public override void Write(
        Utf8JsonWriter writer, ImmutableSortedDictionary<string, TValue> value, JsonSerializerOptions options) =>
        JsonSerializer.Serialize<IReadOnlyDictionary<string, TValue>>(writer, value, options);
}
