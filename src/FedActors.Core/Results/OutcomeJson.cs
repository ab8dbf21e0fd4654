using System.Text.Json;
using System.Text.Json.Serialization;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Results;

/// <summary>
/// The internal JSON format in which hospitals store and send round records and results. It preserves every bit of a
/// number, and users never see it.
/// </summary>
public static class OutcomeJson
{
    private static readonly JsonSerializerOptions Options = new()
    {
        NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        IgnoreReadOnlyProperties = true,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        Converters =
        {
            new JsonText<Digest>(digest => $"{digest}", Digest.Parse),
            new JsonText<HospitalId>(hospital => $"{hospital}", name => new HospitalId(name)),
        },
    };

    public static byte[] Write<T>(T value) => JsonSerializer.SerializeToUtf8Bytes(value, Options);

    /// <summary>Null if the bytes are not such a value.</summary>
    public static T? Read<T>(ReadOnlySpan<byte> bytes) where T : class
    {
        try
        {
            return JsonSerializer.Deserialize<T>(bytes, Options);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }
}
