using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using FedActors.Core.Hospital;
using FedActors.Core.Identity;

namespace FedActors.Actors.Site;

//  One line of the release record
//      {"number":7,"time":"...","entry":{...},"salt":"...","link":"..."}
//  Link:     the SHA-256 of the previous link, followed by the line's bytes before ,"link". The first line follows 32
//            zero bytes. So a link depends on every byte of all lines so far, and on their order.
//  Salt:     random. Links leave the hospital. Without the salt, a hub could test a guess of a snapshot's hash.

/// <summary>An entry with its place in the release record.</summary>
/// <param name="Number">From 1.</param>
public sealed record ReleaseLine(long Number, DateTimeOffset Time, ReleaseEntry Entry, string Salt)
{
    private static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        RespectRequiredConstructorParameters = true,
        RespectNullableAnnotations = true,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.CamelCase) },
    };

    /// <summary>The number of bytes that <see cref="WriteEnd"/> returns.</summary>
    internal static int EndBytes { get; } = WriteEnd(default).Length;

    [JsonIgnore]
    public Digest Link { get; private init; }

    /// <summary>The last bytes of the line with this link.</summary>
    internal static byte[] WriteEnd(Digest link) => Encoding.ASCII.GetBytes($",\"link\":\"{link}\"}}\n");

    /// <summary>The line's bytes, with the line break.</summary>
    internal byte[] Write(Digest previous, out Digest link)
    {
        var body = JsonSerializer.SerializeToUtf8Bytes(this, Json).AsSpan(..^1);
        link = ComputeLink(previous, body);
        return [.. body, .. WriteEnd(link)];
    }

    /// <summary>Reads what <see cref="Write"/> wrote. Null unless the bytes follow exactly this link.</summary>
    internal static ReleaseLine? Read(ReadOnlySpan<byte> bytes, Digest previous)
    {
        if (bytes.Length <= EndBytes)
            return null;
        var link = ComputeLink(previous, bytes[..^EndBytes]);
        if (!bytes.EndsWith(WriteEnd(link)))
            return null;
        try
        {
            return JsonSerializer.Deserialize<ReleaseLine>(bytes, Json)! with { Link = link };
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static Digest ComputeLink(Digest previous, ReadOnlySpan<byte> body) =>
        Digest.Of([.. previous.ToBytes(), .. body]);
}
