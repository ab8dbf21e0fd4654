using System.Text.Json;
using System.Text.Json.Serialization;

namespace FedActors.Protocol.Studies;

/// <summary>
/// Serializes a value as a JSON string. Null, or any text that <paramref name="read"/> rejects, is treated as malformed
/// JSON.
/// </summary>
public sealed class JsonText<T>(Func<T, string> write, Func<string, T> read) : JsonConverter<T>
{
    public override bool HandleNull => true;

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
