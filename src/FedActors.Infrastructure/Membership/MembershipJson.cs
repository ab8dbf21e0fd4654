using System.Security.Cryptography;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using FedActors.Protocol.Faults;

namespace FedActors.Infrastructure.Membership;

/// <summary>Reads and writes the JSON files used by the office and its members. Parsing is strict.</summary>
public static class MembershipJson
{
    /// <summary>The format of all these files.</summary>
    public static JsonSerializerOptions Options { get; } = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        WriteIndented = true,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        RespectRequiredConstructorParameters = true,
        RespectNullableAnnotations = true,
        AllowDuplicateProperties = false,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.CamelCase, allowIntegerValues: false) },
    };

    /// <summary>The bytes of a file.</summary>
    public static byte[] Write<T>(T value) => JsonSerializer.SerializeToUtf8Bytes(value, Options);

    /// <exception cref="JsonException">The bytes are no such value.</exception>
    public static T Parse<T>(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize<T>(bytes, Options) ?? throw new JsonException("The document is null.");

    /// <summary>Reads a file.</summary>
    /// <exception cref="FaultException"><paramref name="unreadable"/>: the file is missing or malformed.</exception>
    public static T Read<T>(string path, Fault unreadable)
    {
        try
        {
            return Parse<T>(File.ReadAllBytes(path));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            throw new FaultException(unreadable);
        }
    }

    /// <summary>Whether malformed JSON, Base64, hex digits, keys or certificates cause this exception.</summary>
    internal static bool IsMalformed(Exception e) =>
        e is JsonException or FormatException or CryptographicException or ArgumentException;
}
