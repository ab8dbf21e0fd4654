using System.Collections.Immutable;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.Studies;

namespace FedActors.Infrastructure.Storage;

/// <summary>
/// Serializes studies, signed jobs and decisions as JSON that an auditor can read, with hashes and signatures in hex.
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
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { HandleNulls } },
        Converters =
        {
            new JsonText<Digest>(digest => $"{digest}", text => new Digest(Convert.FromHexString(text))),
            new JsonText<Signature>(
                signature => Convert.ToHexStringLower(signature.Span), text =>
                    new Signature(Convert.FromHexString(text))),
            new JsonText<ByteString>(
                bytes => Convert.ToBase64String(bytes.Span), text => ByteString.Wrap(Convert.FromBase64String(text))),
            new JsonText<ImmutableArray<byte>>(
                bytes => Convert.ToBase64String(bytes.AsSpan()), text => [.. Convert.FromBase64String(text)]),
            new JsonText<string>(text => text, text => text),
            new JsonText<HospitalId>(hospital => $"{hospital}", text => new HospitalId(text)),
            new PayloadConverter(),
        },
    };

    // The converter of texts refuses null, because a list must hold none. The serializer checks no list by itself.
    private static void HandleNulls(JsonTypeInfo type)
    {
        foreach (var property in type.Properties.Where(
            info => info.PropertyType == typeof(string) && info.IsGetNullable))
            property.CustomConverter = JsonMetadataServices.StringConverter;
        if (type.Type == typeof(StudyPlan))
            type.OnDeserialized = plan => RefuseNull(ListItems((StudyPlan)plan));
        if (type.Type == typeof(JobTerms))
            type.OnDeserialized = terms => RefuseNull(((JobTerms)terms).Files);
        if (type.Type == typeof(SignedJob))
            type.OnDeserialized = job => RefuseNull(((SignedJob)job).Snapshots);
    }

    private static IEnumerable<object?> ListItems(StudyPlan plan) =>
        [.. plan.Jobs, .. plan.Variables, .. plan.Populations];

    private static void RefuseNull(IEnumerable<object?> items)
    {
        if (items.Contains(null))
            throw new JsonException("A list holds null.");
    }

    // The kind of a payload is not serialized.
    private sealed class PayloadConverter : JsonConverter<Payload>
    {
        public override Payload? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            JsonSerializer.Deserialize<Payload.Plain>(ref reader, options);

        public override void Write(Utf8JsonWriter writer, Payload value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, new Payload.Plain(value.Length, value.Bytes, value.FileHash), options);
    }
}
