using System.Buffers.Binary;
using System.IO.Compression;
using System.IO.Hashing;
using FedActors.Learning.Models;

namespace FedActors.Simulation.Images;

/// <summary>Writes one slice of a network's input as a PNG file (RFC 2083).</summary>
internal static class SliceImage
{
    private const byte BitDepth = 8, Grey = 0, Colour = 2, NoFilter = 0;

    /// <summary>Three channels give a colour picture. Of any other number, it shows the first.</summary>
    /// <param name="pixels">In the column's shape, from 0 for black to 1 for white.</param>
    /// <param name="depth">The slice's position in a volume, from 0 to below 1.</param>
    public static byte[] Encode(ImageColumn image, float[] pixels, double depth)
    {
        var width = image.Shape[^1];
        var height = image.Shape[^2];
        var channelLength = image.Length / image.Shape[0];
        var slice = (int)(depth * (channelLength / (width * height)));
        var channels = image.Shape[0] == 3 ? 3 : 1;
        using var lines = new MemoryStream();
        using (var compressor = new ZLibStream(lines, CompressionLevel.Optimal))
        {
            for (var y = 0; y < height; y++)
            {
                var values = from pixel in Enumerable.Range((slice * height + y) * width, width)
                             from channel in Enumerable.Range(0, channels)
                             select pixels[channel * channelLength + pixel];
                compressor.Write([NoFilter, .. values.Select(ToByte)]);
            }
        }
        byte[] header = [.. ToBytes(width), .. ToBytes(height), BitDepth, channels == 3 ? Colour : Grey, 0, 0, 0];
        return
        [
            0x89, .. "PNG\r\n\x1a\n"u8,
            .. CreateChunk("IHDR"u8, header), .. CreateChunk("IDAT"u8, lines.ToArray()), .. CreateChunk("IEND"u8, []),
        ];
    }

    private static byte ToByte(float value) => (byte)Math.Round(byte.MaxValue * Math.Clamp(value, 0, 1));

    private static byte[] CreateChunk(ReadOnlySpan<byte> type, byte[] content)
    {
        byte[] body = [.. type, .. content];
        var checksum = Crc32.HashToUInt32(body);
        return [.. ToBytes(content.Length), .. body, .. ToBytes(unchecked((int)checksum))];
    }

    private static byte[] ToBytes(int number)
    {
        var bytes = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(bytes, number);
        return bytes;
    }
}
