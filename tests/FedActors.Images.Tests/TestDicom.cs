using System.Buffers.Binary;
using System.Text;
using FedActors.Images.Reading;

namespace FedActors.Images.Tests;

/// <summary>Writes small DICOM files without compression.</summary>
internal static class TestDicom
{
    public static byte[] File(string name) =>
        System.IO.File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Files", $"{name}.dcm"));

    /// <summary>A file with a transfer syntax that is not supported.</summary>
    public static byte[] OnAServer =>
        Encoding.Latin1.GetBytes(Encoding.Latin1.GetString(File("jpeg-ls")).Replace("1.2.4.80", "1.2.4.94"));

    /// <summary>A row of pixels.</summary>
    /// <param name="pixels">The samples of the pixels, 8 bits each, or 16 if <paramref name="bits"/> is above
    /// 8.</param>
    public static byte[] Row(
        string colours, int width, int bits, int[] pixels, params (uint Tag, string Kind, object Value)[] others)
    {
        var wide = bits > 8;
        (uint Tag, string Kind, object Value)[] elements =
        [
            (0x0028_0002, "US", colours is "RGB" or "YBR_FULL" or "YBR_FULL_422" ? 3 : 1),
            (0x0028_0004, "CS", colours),
            (0x0028_0010, "US", 1),
            (0x0028_0011, "US", width),
            (0x0028_0100, "US", wide ? 16 : 8),
            (0x0028_0101, "US", bits),
            (0x0028_0102, "US", bits - 1),
            .. others,
            (0x7fe0_0010, "OW", wide ? Words(pixels) : pixels.Select(pixel => (byte)pixel).ToArray()),
        ];
        return
        [
            .. new byte[128], .. "DICM"u8, .. Element(0x0002_0010, "UI", DicomSyntax.ExplicitLittleEndian),
            .. elements.OrderBy(element => element.Tag)
            .SelectMany(element => Element(element.Tag, element.Kind, element.Value)),
        ];
    }

    public static byte[] Words(params int[] words) =>
        [.. words.SelectMany(word => new[] { (byte)word, (byte)(word >> 8) })];

    public static byte[] Element(uint tag, string kind, object value)
    {
        var bytes = value switch
        {
            int number => Words(number),
            string text => Encoding.ASCII.GetBytes(text.Length % 2 == 0 ? text : text + " "),
            _ => (byte[])value,
        };
        var header = new byte[kind is "OW" or "SQ" ? 12 : 8];
        BinaryPrimitives.WriteUInt16LittleEndian(header, (ushort)(tag >> 16));
        BinaryPrimitives.WriteUInt16LittleEndian(header.AsSpan(2), (ushort)tag);
        Encoding.ASCII.GetBytes(kind, header.AsSpan(4));
        if (header.Length == 12)
            BinaryPrimitives.WriteInt32LittleEndian(header.AsSpan(8), bytes.Length);
        else
            BinaryPrimitives.WriteUInt16LittleEndian(header.AsSpan(6), (ushort)bytes.Length);
        return [.. header, .. bytes];
    }
}
