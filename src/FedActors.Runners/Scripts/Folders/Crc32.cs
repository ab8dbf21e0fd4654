namespace FedActors.Runners.Scripts.Folders;

/// <summary>The checksum of zip and PNG files (RFC 1952, section 8). ZipArchive does not check it.</summary>
public static class Crc32
{
    private static readonly uint[] Table = [.. Enumerable.Range(0, 256).Select(ComputeTableEntry)];

    /// <summary>Reads the stream to its end.</summary>
    public static uint Compute(Stream file)
    {
        var buffer = new byte[1 << 14];
        var crc = uint.MaxValue;
        for (int length; (length = file.Read(buffer)) > 0;)
        {
            foreach (var value in buffer.AsSpan(0, length))
                crc = Table[(byte)(crc ^ value)] ^ crc >> 8;
        }
        return ~crc;
    }

    private static uint ComputeTableEntry(int value)
    {
        const uint ReversedPolynomial = 0xEDB88320;
        var remainder = (uint)value;
        for (var bit = 0; bit < 8; bit++)
            remainder = remainder % 2 == 1 ? ReversedPolynomial ^ (remainder >> 1) : remainder >> 1;
        return remainder;
    }
}
