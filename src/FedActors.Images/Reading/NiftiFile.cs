using System.IO.Compression;

namespace FedActors.Images.Reading;

/// <summary>Recognises volumes in NIfTI-1 and NIfTI-2, so that the program can say why it skips them.</summary>
internal static class NiftiFile
{
    private const int HeaderLength = 348;
    private const int MagicOfVersion1 = 344, MagicOfVersion2 = 4;

    // Enough of a gzip file to unpack the header.
    private const int PackedLength = 1 << 17;

    /// <summary>Whether the file has such a header, also within gzip.</summary>
    /// <exception cref="InvalidDataException">It is a damaged gzip file.</exception>
    public static bool IsNifti(ReadOnlySpan<byte> file)
    {
        var header = file is [0x1f, 0x8b, ..] ? UnpackHeader(file) : file;
        if (header.Length < HeaderLength)
            return false;
        return HasMagic(header[MagicOfVersion1..], '1') || HasMagic(header[MagicOfVersion2..], '2');
    }

    private static bool HasMagic(ReadOnlySpan<byte> bytes, char version) =>
        bytes is [(byte)'n', (byte)'+' or (byte)'i', var digit, 0, ..] && digit == version;

    private static byte[] UnpackHeader(ReadOnlySpan<byte> file)
    {
        using var packed = new MemoryStream(file[..Math.Min(file.Length, PackedLength)].ToArray());
        using var unpacked = new GZipStream(packed, CompressionMode.Decompress);
        var header = new byte[HeaderLength];
        return header[..unpacked.ReadAtLeast(header, HeaderLength, throwOnEndOfStream: false)];
    }
}
