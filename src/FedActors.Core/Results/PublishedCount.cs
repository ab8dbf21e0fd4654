using System.Text.Json;
using System.Text.Json.Serialization;

namespace FedActors.Core.Results;

/// <summary>
/// A count of patients, rows or events that is safe to publish. No number converts to this type, so a true count cannot
/// end up in a table by mistake: it must go through <see cref="SmallCounts.Round"/>.
/// </summary>
[JsonConverter(typeof(NumberOrNull))]
public readonly record struct PublishedCount
{
    private readonly double? _value;

    private PublishedCount(double? value) => _value = value;

    /// <summary>Also stands for a count that is unknown, or does not apply.</summary>
    public static PublishedCount Hidden => default;

    /// <summary>NaN if it is hidden.</summary>
    public double Value => _value ?? double.NaN;

    /// <summary>Returns the <see cref="Value"/>.</summary>
    public static implicit operator double(PublishedCount count) => count.Value;

    /// <summary>For a count that needs no rounding: a noisy one, a rounded one, or the total that a job has used.
    /// </summary>
    public static PublishedCount Unrounded(double count) => double.IsFinite(count) ? new(count) : Hidden;

    /// <summary>Formats the count with thousands separators.</summary>
    public override string ToString() => Invariant($"{Value:#,0}");

    internal sealed class NumberOrNull : JsonConverter<PublishedCount>
    {
        public override PublishedCount Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            reader.TokenType == JsonTokenType.Null ? Hidden : Unrounded(reader.GetDouble());

        public override void Write(Utf8JsonWriter writer, PublishedCount count, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, count._value, options);
    }

    // An absent key means that the count does not apply, and null means that it is hidden.
    internal sealed class Optional : JsonConverter<PublishedCount?>
    {
        public override bool HandleNull => true;

        public override PublishedCount? Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            JsonSerializer.Deserialize<PublishedCount>(ref reader, options);

        public override void Write(Utf8JsonWriter writer, PublishedCount? count, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, count ?? Hidden, options);
    }
}
