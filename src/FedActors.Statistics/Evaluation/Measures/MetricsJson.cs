using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FedActors.Core.Results;
using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Evaluation.Measures;

/// <summary><see cref="ResultJson"/> for documents that hold <see cref="Metrics"/>.</summary>
public static class MetricsJson
{
    /// <inheritdoc cref="ResultJson.Indented"/>
    public static JsonSerializerOptions Indented { get; } = Extend(ResultJson.Indented);

    /// <inheritdoc cref="ResultJson.Compact"/>
    public static JsonSerializerOptions Compact { get; } = Extend(ResultJson.Compact);

    private static JsonSerializerOptions Extend(JsonSerializerOptions general) => new(general)
    {
        Converters = { new IntervalAsList() },
        TypeInfoResolver = general.TypeInfoResolver!.WithAddedModifier(PreferCustomMetrics),
    };

    // A declared metric takes the keys of a built-in one with its name. Without declared metrics, there is no list.
    private static void PreferCustomMetrics(JsonTypeInfo type)
    {
        if (!type.Type.IsAssignableTo(typeof(Metrics)))
            return;
        foreach (var property in type.Properties.Where(property => !property.IsExtensionData))
        {
            var name = property.Name.Replace("Interval", "", StringComparison.Ordinal);
            property.ShouldSerialize = (metrics, value) => value is not (null or ImmutableArray<CustomMetric> and [])
                && !((Metrics)metrics).Own.Any(own => own.Metric.Name == name);
        }
    }

    // [low, high]
    private sealed class IntervalAsList : JsonConverter<Interval>
    {
        public override Interval Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            JsonSerializer.Deserialize<double[]>(ref reader, options) is [var low, var high]
                ? new Interval(low, high)
                : throw new JsonException("An interval has two ends.");

        public override void Write(Utf8JsonWriter writer, Interval value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, (double[])[value.Low, value.High], options);
    }
}
