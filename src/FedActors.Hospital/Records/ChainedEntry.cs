using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using FedActors.Protocol.Cryptography;

namespace FedActors.Hospital.Records;

//  One line of an append-only file
//      {"number":7,"time":"...","entry":{...},"salt":"...","link":"..."}
//  Link:     the SHA-256 of the previous link, followed by the line's bytes before ,"link". The first line follows 32
//            zero bytes. So a link depends on every byte of all lines so far, and on their order.
//  Salt:     random. Links leave the hospital. Without the salt, a hub could test a guess of a snapshot's hash.

/// <summary>An entry together with its position in an <see cref="AppendOnlyFile{T}"/>.</summary>
/// <param name="Number">From 1.</param>
public sealed record ChainedEntry<T>(long Number, DateTimeOffset Time, T Entry, string Salt)
{
    private static readonly int EndLength = WriteEnd(default).Length;

    /// <summary>The head of a file that ends with this line.</summary>
    [JsonIgnore]
    public FileHead Head { get; private init; }

    [JsonIgnore]
    public Digest Link => Head.Link;

    /// <summary>The last bytes of the line with this link. Their number is the same for all links.</summary>
    internal static byte[] WriteEnd(Digest link) => Encoding.ASCII.GetBytes($",\"link\":\"{link}\"}}\n");

    /// <summary>The line's bytes, with the line break.</summary>
    internal byte[] Write(Digest previous, JsonSerializerOptions json, out Digest link)
    {
        var body = JsonSerializer.SerializeToUtf8Bytes(this, json).AsSpan(..^1);
        link = ComputeLink(previous, body);
        return [.. body, .. WriteEnd(link)];
    }

    /// <summary>Reads what <see cref="Write"/> wrote. Null unless the bytes follow exactly this head.</summary>
    /// <exception cref="JsonException">The link is right, but the entry is of another version.</exception>
    internal static ChainedEntry<T>? Read(ReadOnlySpan<byte> bytes, FileHead previous, JsonSerializerOptions json)
    {
        if (CheckLink(bytes, previous.Link) is not { } link)
            return null;
        var line = JsonSerializer.Deserialize<ChainedEntry<T>>(bytes, json)!;
        return line with { Head = new FileHead(line.Number, previous.Bytes + bytes.Length, link) };
    }

    /// <summary>The link of a line; null unless its bytes follow exactly the previous link.</summary>
    internal static Digest? CheckLink(ReadOnlySpan<byte> bytes, Digest previous)
    {
        if (bytes.Length <= EndLength)
            return null;
        var link = ComputeLink(previous, bytes[..^EndLength]);
        return bytes.EndsWith(WriteEnd(link)) ? link : null;
    }

    private static Digest ComputeLink(Digest previous, ReadOnlySpan<byte> body) =>
        Digest.Of([.. previous.ToBytes(), .. body]);
}
