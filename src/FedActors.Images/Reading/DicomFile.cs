//  DICOM files
//      A file is a list of elements: a tag, a length and a value. A sequence is an element that has lists of elements.
//  Source:   DICOM PS3.10 section 7 (the file), PS3.5 section 7 (elements), PS3.5 annex A (transfer syntaxes).
//  Privacy:  only the values of the tags in DicomTag are kept. All others, such as names and dates, are jumped over.

using System.Buffers.Binary;
using System.Globalization;
using System.IO.Compression;
using System.Text;

namespace FedActors.Images.Reading;

/// <summary>Every tag that the program reads, besides the pixels.</summary>
internal enum DicomTag : uint
{
    TransferSyntax = 0x0002_0010,
    SamplesPerPixel = 0x0028_0002,
    PhotometricInterpretation = 0x0028_0004,
    PlanarConfiguration = 0x0028_0006,
    NumberOfFrames = 0x0028_0008,
    Rows = 0x0028_0010,
    Columns = 0x0028_0011,
    BitsAllocated = 0x0028_0100,
    BitsStored = 0x0028_0101,
    HighBit = 0x0028_0102,
    PixelRepresentation = 0x0028_0103,
    PixelPaddingValue = 0x0028_0120,
    PixelPaddingRangeLimit = 0x0028_0121,
    BurnedInAnnotation = 0x0028_0301,
    WindowCenter = 0x0028_1050,
    WindowWidth = 0x0028_1051,
    RescaleIntercept = 0x0028_1052,
    RescaleSlope = 0x0028_1053,
    VoiLutFunction = 0x0028_1056,
    RedPaletteDescriptor = 0x0028_1101,
    RedPalette = 0x0028_1201,
    GreenPalette = 0x0028_1202,
    BluePalette = 0x0028_1203,
}

/// <summary>The elements of a DICOM file that describe its image, and its pixels as they are stored.</summary>
internal sealed class DicomFile
{
    private const uint Item = 0xfffe_e000, ItemEnd = 0xfffe_e00d, SequenceEnd = 0xfffe_e0dd, PixelData = 0x7fe0_0010;
    private const uint ModalityLut = 0x0028_3000, UnknownLength = uint.MaxValue;
    private const int PreambleLength = 132, MaxSequenceDepth = 32;

    // Limits against decompression bombs. Scans compress about 3:1, but masks far more, so a small output is always
    // allowed.
    private const int MaxCompressionRatio = 100, MinInflateLimit = 64 << 20;

    // Multi-frame files may store the window and the rescale values in sequences: Shared Functional Groups, Per-Frame
    // Functional Groups, and within them Frame VOI LUT and Pixel Value Transformation.
    private static readonly uint[] InspectedSequences = [0x5200_9229, 0x5200_9230, 0x0028_9132, 0x0028_9145];

    private static readonly string[] VrsWithLongLength =
        ["OB", "OD", "OF", "OL", "OV", "OW", "SQ", "SV", "UC", "UN", "UR", "UT", "UV"];

    private readonly Dictionary<DicomTag, ReadOnlyMemory<byte>> _values = [];
    private readonly List<(DicomTag Tag, ReadOnlyMemory<byte> Value)> _nested = [];
    private readonly ReadOnlyMemory<byte> _data;
    private int _position = PreambleLength;
    private bool _isExplicitVr = true;
    private readonly bool _isBigEndian;

    /// <exception cref="InvalidDataException">The file is damaged.</exception>
    public DicomFile(ReadOnlyMemory<byte> file)
    {
        _data = file;
        // Group 2 is the file meta information, which is always little-endian with explicit VR.
        while (_position + 2 <= _data.Length && BinaryPrimitives.ReadUInt16LittleEndian(_data.Span[_position..]) == 2)
            ReadElement(0, storesValues: true);
        Syntax = GetString(DicomTag.TransferSyntax);
        if (Syntax == DicomSyntax.Deflated)
            (_data, _position) = (Inflate(_data[_position..]), 0);
        _isExplicitVr = Syntax != DicomSyntax.ImplicitLittleEndian;
        _isBigEndian = Syntax == DicomSyntax.BigEndian;
        while (Pixels.Count == 0 && _position < _data.Length)
            ReadElement(0, storesValues: true);
    }

    public string Syntax { get; }

    /// <summary>One part if the pixels are not compressed. Else the table of offsets, and then the parts that hold the
    /// compressed frames. Empty: the file has no image.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Pixels { get; private set; } = [];

    /// <summary>Whether a lookup table gives the device's unit, instead of slope and intercept.</summary>
    public bool HasModalityLut { get; private set; }

    public static bool IsDicom(ReadOnlySpan<byte> file) =>
        file.Length > PreambleLength && file[128..PreambleLength].SequenceEqual("DICM"u8);

    /// <summary>The value as text; empty if the file does not have it.</summary>
    public string GetString(DicomTag tag) => DecodeString(_values.GetValueOrDefault(tag));

    /// <summary>A number that is stored as text; the first one of several. Null if it is missing, NaN if it is
    /// not a number.</summary>
    public float? GetDecimal(DicomTag tag) => ParseDecimal(_values.GetValueOrDefault(tag));

    /// <summary>The number for each frame. PET often has another scale in each frame.</summary>
    public Func<int, float?> GetDecimalByFrame(DicomTag tag, int frames)
    {
        var perFrame = _nested.FindAll(item => item.Tag == tag);
        if (perFrame.Count == frames)
            return frame => ParseDecimal(perFrame[frame].Value);
        return _ => GetDecimal(tag);
    }

    /// <summary>A number that is stored in two bytes.</summary>
    public int GetUInt16(DicomTag tag, int fallback) =>
        _values.TryGetValue(tag, out var value) && value.Length >= 2 ? GetUInt16Array(tag)[0] : fallback;

    /// <summary>All numbers of two bytes.</summary>
    public ushort[] GetUInt16Array(DicomTag tag)
    {
        var value = _values.GetValueOrDefault(tag);
        return [.. Enumerable.Range(0, value.Length / 2).Select(i => ToUInt16(value.Span[(2 * i)..]))];
    }

    private static string DecodeString(ReadOnlyMemory<byte> value) =>
        Encoding.ASCII.GetString(value.Span).Split('\\')[0].Trim(' ', '\0');

    // Some devices write a decimal comma, although the standard forbids it.
    private static float? ParseDecimal(ReadOnlyMemory<byte> value)
    {
        if (DecodeString(value).Replace(',', '.') is not [_, ..] text)
            return null;
        if (float.TryParse(text, CultureInfo.InvariantCulture, out var number) && float.IsFinite(number))
            return number;
        return float.NaN;
    }

    // Deflate can shrink data a thousandfold. So count the bytes first, and keep them only if they are few enough.
    private static byte[] Inflate(ReadOnlyMemory<byte> data)
    {
        var compressed = data.ToArray();
        var limit = Math.Clamp((long)MaxCompressionRatio * compressed.Length, MinInflateLimit, Array.MaxLength);
        var inflated = new byte[CountInflated(compressed, limit)];
        using var deflate = new DeflateStream(new MemoryStream(compressed), CompressionMode.Decompress);
        deflate.ReadExactly(inflated);
        return inflated;
    }

    private static long CountInflated(byte[] compressed, long limit)
    {
        using var deflate = new DeflateStream(new MemoryStream(compressed), CompressionMode.Decompress);
        var buffer = new byte[1 << 16];
        var length = 0L;
        for (int read; (read = deflate.Read(buffer)) > 0;)
        {
            length += read;
            if (length > limit)
                throw new InvalidDataException($"It unpacks to more than {limit >> 20:#,0} MB, too much for its size.");
        }
        return length;
    }

    /// <returns>False at the end of an item or sequence.</returns>
    private bool ReadElement(int depth, bool storesValues)
    {
        var tag = ReadTag();
        if (tag is ItemEnd or SequenceEnd)
        {
            ReadBytes(4);
            return false;
        }
        var (vr, length) = ReadLength();
        var start = _position;
        if (tag == PixelData)
        {
            var pixels = length == UnknownLength ? ReadFragments() : [ReadBytes(length)];
            // A small preview in a sequence has pixels, too.
            if (depth == 0)
                Pixels = _isBigEndian && vr == "OW" ? [.. pixels.Select(SwapByteOrder)] : pixels;
        }
        else if (length == UnknownLength || InspectedSequences.Contains(tag))
        {
            // PS3.5, 6.2.2: the value representation UN with an undefined length is a sequence with implicit VR.
            (var wasExplicitVr, _isExplicitVr) = (_isExplicitVr, _isExplicitVr && vr != "UN");
            ReadItems(length, depth + 1, storesValues && InspectedSequences.Contains(tag));
            _isExplicitVr = wasExplicitVr;
        }
        else if (storesValues && Enum.IsDefined((DicomTag)tag))
        {
            var value = ReadBytes(length);
            _values.TryAdd((DicomTag)tag, value);
            if (depth > 0)
                _nested.Add(((DicomTag)tag, value));
        }
        else
            ReadBytes(length);
        // An empty sequence does not count. It has at most 8 bytes, which mark its end.
        HasModalityLut |= tag == ModalityLut && depth == 0 && _position - start > 8;
        return true;
    }

    private void ReadItems(uint length, int depth, bool storesValues)
    {
        if (depth > MaxSequenceDepth)
            throw new InvalidDataException("Its sequences are nested too deeply.");
        var end = length == UnknownLength ? _data.Length : _position + (long)length;
        while (_position < end)
        {
            var tag = ReadTag();
            var itemLength = ReadUInt32();
            if (tag == SequenceEnd)
                return;
            if (tag != Item)
                throw new InvalidDataException("A sequence has no items.");
            var itemEnd = itemLength == UnknownLength ? _data.Length : _position + (long)itemLength;
            while (_position < itemEnd && ReadElement(depth, storesValues)) { }
        }
    }

    private List<ReadOnlyMemory<byte>> ReadFragments()
    {
        var fragments = new List<ReadOnlyMemory<byte>>();
        while (ReadTag() == Item)
            fragments.Add(ReadBytes(ReadUInt32()));
        ReadBytes(4);
        return fragments;
    }

    private uint ReadTag() => (uint)ToUInt16(ReadBytes(2).Span) << 16 | ToUInt16(ReadBytes(2).Span);

    // With an explicit value representation (VR), most lengths have two bytes. A few VRs have two reserved bytes and
    // then a four-byte length.
    private (string Kind, uint Length) ReadLength()
    {
        if (!_isExplicitVr)
            return ("", ReadUInt32());
        var vr = Encoding.ASCII.GetString(ReadBytes(2).Span);
        if (!VrsWithLongLength.Contains(vr))
            return (vr, ToUInt16(ReadBytes(2).Span));
        ReadBytes(2);
        return (vr, ReadUInt32());
    }

    private ushort ToUInt16(ReadOnlySpan<byte> bytes) => _isBigEndian
        ? BinaryPrimitives.ReadUInt16BigEndian(bytes)
        : BinaryPrimitives.ReadUInt16LittleEndian(bytes);

    private uint ReadUInt32() => _isBigEndian
        ? BinaryPrimitives.ReadUInt32BigEndian(ReadBytes(4).Span)
        : BinaryPrimitives.ReadUInt32LittleEndian(ReadBytes(4).Span);

    private ReadOnlyMemory<byte> ReadBytes(uint length)
    {
        if (length > _data.Length - _position)
            throw new InvalidDataException("The file ends too early.");
        var taken = _data.Slice(_position, (int)length);
        _position += (int)length;
        return taken;
    }

    private static ReadOnlyMemory<byte> SwapByteOrder(ReadOnlyMemory<byte> words)
    {
        var swapped = words.ToArray();
        for (var i = 0; i + 1 < swapped.Length; i += 2)
            (swapped[i], swapped[i + 1]) = (swapped[i + 1], swapped[i]);
        return swapped;
    }
}
