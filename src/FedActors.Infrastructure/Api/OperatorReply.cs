using System.Collections.Frozen;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace FedActors.Infrastructure.Api;

/// <summary>A reply in its wire format: a record and its kind. The requesting client turns it into text.</summary>
[JsonConverter(typeof(Converter))]
public sealed record OperatorReply(HubReply Document)
{
    /// <summary>A value with the same JSON under <see cref="ReplyJson.Options"/>. A serializer can send it in pieces,
    /// and needs no buffer for the whole reply.</summary>
    public object ToEnvelope() => new Envelope<object>(NameKind(Document.GetType()), Document);

    private static string NameKind(Type type) => JsonNamingPolicy.KebabCaseLower.ConvertName(type.Name);

    // The key "kind" names the document's record. So a client never guesses the record from its keys.
    private sealed record Envelope<T>(string Kind, T Document);

    private sealed class Converter : JsonConverter<OperatorReply>
    {
        private static readonly FrozenDictionary<string, Type> Kinds = typeof(HubReply).Assembly.GetExportedTypes()
            .Where(type => type.IsSubclassOf(typeof(HubReply))).ToFrozenDictionary(NameKind);

        public override OperatorReply Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            var envelope = JsonSerializer.Deserialize<Envelope<JsonElement>>(ref reader, ReplyJson.Options)!;
            if (!Kinds.TryGetValue(envelope.Kind, out var kind))
                throw new JsonException("The kind of the reply is unknown.");
            if (envelope.Document.Deserialize(kind, ReplyJson.Options) is not HubReply document)
                throw new JsonException("The reply has no document.");
            return new OperatorReply(document);
        }

        public override void Write(Utf8JsonWriter writer, OperatorReply value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value.ToEnvelope(), ReplyJson.Options);
    }
}
