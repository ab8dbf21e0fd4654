using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FedActors.Core.Approvals;
using FedActors.Core.Faults;
using FedActors.Core.Identity;

namespace FedActors.Actors.Storage;

/// <summary>Studies, signed jobs and decisions as JSON that an auditor can read. Hashes and signatures are hex digits.
/// </summary>
public static class StudyJson
{
    public static JsonSerializerOptions Options { get; } = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        WriteIndented = true,
        NewLine = "\n",
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        IgnoreReadOnlyProperties = true,
        RespectRequiredConstructorParameters = true,
        RespectNullableAnnotations = true,
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { NameEvents } },
        Converters =
        {
            new AsText<Digest>(digest => $"{digest}", text => new Digest(Convert.FromHexString(text))),
            new AsText<Signature>(one => Convert.ToHexStringLower(one.Span), text => new Signature(Convert.FromHexString(text))),
            new AsText<HospitalId>(hospital => $"{hospital}", text => new HospitalId(text)),
        },
    };

    private static void NameEvents(JsonTypeInfo type)
    {
        if (type.Type != typeof(StudyEvent))
            return;
        type.PolymorphismOptions = new JsonPolymorphismOptions { TypeDiscriminatorPropertyName = "event" };
        foreach (var kind in typeof(StudyEvent).GetNestedTypes())
            type.PolymorphismOptions.DerivedTypes.Add(new JsonDerivedType(kind, EnumText.Of(kind.Name)));
    }

    private sealed class AsText<T>(Func<T, string> write, Func<string, T> read) : JsonConverter<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            try
            {
                return read(reader.GetString() ?? throw new JsonException());
            }
            catch (Exception e) when (e is FormatException or ArgumentException)
            {
                throw new JsonException($"The text is not a {typeof(T).Name}.");
            }
        }

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            writer.WriteStringValue(write(value));
    }
}
