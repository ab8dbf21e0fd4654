using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.Studies;

/// <summary>The <c>signatures.json</c> file that accompanies an exported result.</summary>
public sealed record SignatureFile(ResultEvidence Evidence)
{
    public const string Name = "signatures.json";

    private const string CurrentSchema = "fedactors.signatures/7";

    internal static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        WriteIndented = true,
        NewLine = "\n",
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        // A reader of the file must see nothing that the check does not see.
        IgnoreReadOnlyProperties = true,
        AllowDuplicateProperties = false,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        RespectRequiredConstructorParameters = true,
        Converters =
        {
            new JsonStringEnumConverter(JsonNamingPolicy.CamelCase, allowIntegerValues: false),
            new JsonText<Digest>(digest => $"{digest}", Digest.Parse),
            new JsonText<HospitalId>(hospital => $"{hospital}", name => new HospitalId(name)),
            new JsonText<Signature>(signature => Convert.ToHexStringLower(signature.Span), ParseSignature),
            new JsonText<ImmutableArray<byte>>(
                bytes => Convert.ToBase64String(bytes.AsSpan()), text => [.. Convert.FromBase64String(text)]),
        },
    };

    [JsonPropertyOrder(-1)]
    public string Schema { get; init; } = CurrentSchema;

    public byte[] ToBytes() => [.. JsonSerializer.SerializeToUtf8Bytes(this, Json), (byte)'\n'];

    /// <summary>Reads <see cref="ToBytes"/>. It checks no signature.</summary>
    /// <exception cref="FaultException">FA-8213: the bytes are not such a file.</exception>
    public static SignatureFile Parse(ReadOnlySpan<byte> bytes) =>
        TryParse<SignatureFile>(bytes) is { Schema: CurrentSchema } file ? file : throw CreateDamagedException();

    internal static T? TryParse<T>(ReadOnlySpan<byte> bytes) where T : class
    {
        try
        {
            return HasNull(bytes) ? null : JsonSerializer.Deserialize<T>(bytes, Json);
        }
        catch (Exception e) when (e is JsonException or FormatException or ArgumentException)
        {
            return null;
        }
    }

    private static bool HasNull(ReadOnlySpan<byte> bytes)
    {
        var reader = new Utf8JsonReader(bytes);
        while (reader.Read())
        {
            if (reader.TokenType == JsonTokenType.Null)
                return true;
        }
        return false;
    }

    private static Signature ParseSignature(string hex) =>
        hex.Length == 0 ? default : new Signature(Convert.FromHexString(hex));

    private static FaultException CreateDamagedException() => new(new Fault(
        StudyFaults.SignatureWrong, "The file is damaged, or it is from another version of FedActors.", Name,
        "Export the job again. To verify the result of an older version, use that version."));
}
