using System.Globalization;
using System.Text;
using FedActors.Protocol.Cryptography;

namespace FedActors.Hospital.Records;

/// <summary>
/// The current end of an <see cref="AppendOnlyFile{T}"/>. The default value represents an empty file.
/// </summary>
/// <param name="Entries">The number of lines.</param>
/// <param name="Bytes">The length of these lines.</param>
/// <param name="Link">The link of the last line.</param>
public readonly record struct FileHead(long Entries, long Bytes, Digest Link)
{
    /// <summary>Always the same number of bytes. So a new head replaces the old one in place, also on a full disk.
    /// </summary>
    internal byte[] Write() =>
        Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{Entries:D19} {Bytes:D19} {Link}\n"));

    /// <summary>Reads what <see cref="Write"/> wrote. Null for any other text.</summary>
    internal static FileHead? Read(string text)
    {
        if (text.TrimEnd('\n').Split(' ') is not [var first, var second, var third])
            return null;
        if (!TryReadCount(first, out var entries) || !TryReadCount(second, out var bytes))
            return null;
        return Digest.TryParse(third, out var link) ? new FileHead(entries, bytes, link) : null;
    }

    private static bool TryReadCount(string text, out long count) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out count);
}
