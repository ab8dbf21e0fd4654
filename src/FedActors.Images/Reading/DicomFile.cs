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
    private const int Start = 132, DeepestSequence = 32;

    // Limits against decompression bombs. Scans compress about 3:1, but masks far more, so a small output is always
    // allowed.
    private const int LargestGrowth = 100, AlwaysUnpacked = 64 << 20;

    // Multi-frame files may store the window and the rescale values in sequences: Shared Functional Groups, Per-Frame
    // Functional Groups, and within them Frame VOI LUT and Pixel Value Transformation.
    private static readonly uint[] OpenedSequences = [0x5200_9229, 0x5200_9230, 0x0028_9132, 0x0028_9145];

    private static readonly string[] LongKinds =
        ["OB", "OD", "OF", "OL", "OV", "OW", "SQ", "SV", "UC", "UN", "UR", "UT", "UV"];

    private readonly Dictionary<DicomTag, ReadOnlyMemory<byte>> _values = [];
    private readonly List<(DicomTag Tag, ReadOnlyMemory<byte> Value)> _nested = [];
    private readonly ReadOnlyMemory<byte> _data;
    private int _at = Start;
    private bool _hasKinds = true;
    private readonly bool _isBigEndian;

    /// <exception cref="InvalidDataException">The file is damaged.</exception>
    public DicomFile(ReadOnlyMemory<byte> file)
    {
        _data = file;
        // Group 2 is the file meta information, which is always little-endian with explicit VR.
        while (_at + 2 <= _data.Length && BinaryPrimitives.ReadUInt16LittleEndian(_data.Span[_at..]) == 2)
            ReadElement(0, storesValues: true);
        Syntax = Text(DicomTag.TransferSyntax);
        if (Syntax == DicomSyntax.Deflated)
            (_data, _at) = (Inflate(_data[_at..]), 0);
        _hasKinds = Syntax != DicomSyntax.ImplicitLittleEndian;
        _isBigEndian = Syntax == DicomSyntax.BigEndian;
        while (Pixels.Count == 0 && _at < _data.Length)
            ReadElement(0, storesValues: true);
    }

    public string Syntax { get; }

    /// <summary>One part if the pixels are not compressed. Else the table of offsets, and then the parts that hold the
    /// compressed frames. Empty: the file has no image.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Pixels { get; private set; } = [];

    /// <summary>Whether a lookup table gives the device's unit, instead of slope and intercept.</summary>
    public bool HasModalityLut { get; private set; }

    public static bool IsDicom(ReadOnlySpan<byte> file) =>
        file.Length > Start && file[128..Start].SequenceEqual("DICM"u8);

    /// <summary>The value as text; empty if the file does not have it.</summary>
    public string Text(DicomTag tag) => TextOf(_values.GetValueOrDefault(tag));

    /// <summary>A number that is stored as text; the first one of several. Null if it is missing, NaN if it is
    /// not a number.</summary>
    public float? Number(DicomTag tag) => NumberOf(_values.GetValueOrDefault(tag));

    /// <summary>The number for each frame. PET often has another scale in each frame.</summary>
    public Func<int, float?> Numbers(DicomTag tag, int frames)
    {
        var perFrame = _nested.FindAll(one => one.Tag == tag);
        if (perFrame.Count == frames)
            return frame => NumberOf(perFrame[frame].Value);
        return _ => Number(tag);
    }

    /// <summary>A number that is stored in two bytes.</summary>
    public int Whole(DicomTag tag, int fallback) =>
        _values.TryGetValue(tag, out var value) && value.Length >= 2 ? Words(tag)[0] : fallback;

    /// <summary>All numbers of two bytes.</summary>
    public ushort[] Words(DicomTag tag)
    {
        var value = _values.GetValueOrDefault(tag);
        return [.. Enumerable.Range(0, value.Length / 2).Select(i => Word(value.Span[(2 * i)..]))];
    }

    private static string TextOf(ReadOnlyMemory<byte> value) =>
        Encoding.ASCII.GetString(value.Span).Split('\\')[0].Trim(' ', '\0');

    // Some devices write a decimal comma, although the standard forbids it.
    private static float? NumberOf(ReadOnlyMemory<byte> value)
    {
        if (TextOf(value).Replace(',', '.') is not [_, ..] text)
            return null;
        if (float.TryParse(text, CultureInfo.InvariantCulture, out var number) && float.IsFinite(number))
            return number;
        return float.NaN;
    }

    // Deflate can shrink data a thousandfold. So count the bytes first, and keep them only if they are few enough.
    private static byte[] Inflate(ReadOnlyMemory<byte> data)
    {
        var compressed = data.ToArray();
        var limit = Math.Clamp((long)LargestGrowth * compressed.Length, AlwaysUnpacked, Array.MaxLength);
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
            Take(4);
            return false;
        }
        var (vr, length) = ReadLength();
        var start = _at;
        if (tag == PixelData)
        {
            var pixels = length == UnknownLength ? ReadFragments() : [Take(length)];
            // A small preview in a sequence has pixels, too.
            if (depth == 0)
                Pixels = _isBigEndian && vr == "OW" ? [.. pixels.Select(Swap)] : pixels;
        }
        else if (length == UnknownLength || OpenedSequences.Contains(tag))
        {
            // PS3.5, 6.2.2: the value representation UN with an undefined length is a sequence with implicit VR.
            (var wasExplicitVr, _hasKinds) = (_hasKinds, _hasKinds && vr != "UN");
            ReadItems(length, depth + 1, storesValues && OpenedSequences.Contains(tag));
            _hasKinds = wasExplicitVr;
        }
        else if (storesValues && Enum.IsDefined((DicomTag)tag))
        {
            var value = Take(length);
            _values.TryAdd((DicomTag)tag, value);
            if (depth > 0)
                _nested.Add(((DicomTag)tag, value));
        }
        else
            Take(length);
        // An empty sequence does not count. It has at most 8 bytes, which mark its end.
        HasModalityLut |= tag == ModalityLut && depth == 0 && _at - start > 8;
        return true;
    }

    private void ReadItems(uint length, int depth, bool storesValues)
    {
        if (depth > DeepestSequence)
            throw new InvalidDataException("Its sequences are nested too deeply.");
        var end = length == UnknownLength ? _data.Length : _at + (long)length;
        while (_at < end)
        {
            var tag = ReadTag();
            var itemLength = Long();
            if (tag == SequenceEnd)
                return;
            if (tag != Item)
                throw new InvalidDataException("A sequence has no items.");
            var itemEnd = itemLength == UnknownLength ? _data.Length : _at + (long)itemLength;
            while (_at < itemEnd && ReadElement(depth, storesValues)) { }
        }
    }

    private List<ReadOnlyMemory<byte>> ReadFragments()
    {
        var fragments = new List<ReadOnlyMemory<byte>>();
        while (ReadTag() == Item)
            fragments.Add(Take(Long()));
        Take(4);
        return fragments;
    }

    private uint ReadTag() => (uint)Word(Take(2).Span) << 16 | Word(Take(2).Span);

    // With an explicit value representation (VR), most lengths have two bytes. A few VRs have two reserved bytes and
    // then a four-byte length.
    private (string Kind, uint Length) ReadLength()
    {
        if (!_hasKinds)
            return ("", Long());
        var vr = Encoding.ASCII.GetString(Take(2).Span);
        if (!LongKinds.Contains(vr))
            return (vr, Word(Take(2).Span));
        Take(2);
        return (vr, Long());
    }

    private ushort Word(ReadOnlySpan<byte> bytes) => _isBigEndian
        ? BinaryPrimitives.ReadUInt16BigEndian(bytes)
        : BinaryPrimitives.ReadUInt16LittleEndian(bytes);

    private uint Long() => _isBigEndian
        ? BinaryPrimitives.ReadUInt32BigEndian(Take(4).Span)
        : BinaryPrimitives.ReadUInt32LittleEndian(Take(4).Span);

    private ReadOnlyMemory<byte> Take(uint length)
    {
        if (length > _data.Length - _at)
            throw new InvalidDataException("The file ends too early.");
        var taken = _data.Slice(_at, (int)length);
        _at += (int)length;
        return taken;
    }

    private static ReadOnlyMemory<byte> Swap(ReadOnlyMemory<byte> words)
    {
        var swapped = words.ToArray();
        for (var i = 0; i + 1 < swapped.Length; i += 2)
            (swapped[i], swapped[i + 1]) = (swapped[i + 1], swapped[i]);
        return swapped;
    }
}
