using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;

namespace FedActors.Infrastructure.Api;

/// <summary>The JSON serialization of the hub's replies.</summary>
public static class ReplyJson
{
    /// <summary>A null is written, unless the property says otherwise. A missing key is an error.</summary>
    public static JsonSerializerOptions Options { get; } = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        RespectRequiredConstructorParameters = true,
        RespectNullableAnnotations = true,
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { PutInheritedKeysFirst } },
        Converters =
        {
            EmbedAsStudy<SignedStudy>(),
            EmbedAsStudy<SignedJob>(),
            EmbedAsStudy<SignedSnapshot>(),
            EmbedAsStudy<StudyVersion>(),
            EmbedAsStudy<StudyEvidence>(),
            EmbedAsStudy<EncryptedProgress>(),
            EmbedAsStudy<Signature>(),
            EmbedAsStudy<ReleasedResult>(),
            new Embedded<SignatureFile>(file => file.ToBytes(), bytes => SignatureFile.Parse(bytes)),
            new Embedded<ExportedResult>(result => result.Json, bytes => new ExportedResult(bytes)),
        },
    };

    /// <summary>The reply as <c>--json</c> prints it.</summary>
    public static JsonElement ToJson(this HubReply reply) =>
        JsonSerializer.SerializeToElement(reply, reply.GetType(), Options);

    private static Embedded<T> EmbedAsStudy<T>() => new(
        value => JsonSerializer.SerializeToUtf8Bytes(value, StudyJson.Options),
        bytes => JsonSerializer.Deserialize<T>(bytes, StudyJson.Options) ?? throw new JsonException());

    private static void PutInheritedKeysFirst(JsonTypeInfo type)
    {
        foreach (var property in type.Properties.Where(property => property.DeclaringType != type.Type))
            property.Order = -1;
    }

    // A value that has a JSON format of its own.
    private sealed class Embedded<T>(Func<T, byte[]> write, Func<byte[], T> read) : JsonConverter<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            read(JsonMarshal.GetRawUtf8Value(JsonElement.ParseValue(ref reader)).ToArray());

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options)
        {
            using var document = JsonDocument.Parse(write(value));
            document.WriteTo(writer);
        }
    }
}
