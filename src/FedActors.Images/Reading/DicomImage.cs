//  From stored pixels to pictures
//      Grey:    stored number → the device's unit (slope, intercept) → window → 0 to 1. MONOCHROME1 is then inverted.
//      Colour:  RGB as it is, YBR converted, palettes looked up.
//  Source:   DICOM PS3.3, C.7.6.3 (pixels), C.11.1 (slope and intercept), C.11.2 (window).
//  Not read: lookup tables for greys, overlays, and the windows of single frames (the first frame's is used for all).

using System.Numerics.Tensors;

namespace FedActors.Images.Reading;

/// <summary>The pictures in a DICOM file.</summary>
internal sealed class DicomImage
{
    // Only these known values may be quoted in a message. In a damaged file, a value can run into the next element,
    // which may identify the patient.
    private static readonly string[] UnsupportedInterpretations =
        ["HSV", "ARGB", "CMYK", "XYB", "YBR_PARTIAL_422", "YBR_PARTIAL_420"];

    private readonly DicomFile _file;
    private readonly PixelCoding _coding;
    private readonly string _photometricInterpretation;
    private readonly int _width, _height, _samplesPerPixel, _bytesPerSample, _bitsStored;
    private readonly bool _isSigned;

    /// <exception cref="InvalidDataException">The file is damaged.</exception>
    /// <exception cref="NotSupportedException">The file has no image, or one of a kind that the message
    /// names.</exception>
    public DicomImage(DicomFile file)
    {
        _file = file;
        if (file.Pixels.Count == 0)
            throw new NotSupportedException("DICOM without an image");
        _coding = DicomSyntax.GetPixelCoding(file.Syntax);
        _photometricInterpretation = file.GetString(DicomTag.PhotometricInterpretation);
        (_width, _height) = (file.GetUInt16(DicomTag.Columns, 0), file.GetUInt16(DicomTag.Rows, 0));
        _samplesPerPixel = file.GetUInt16(DicomTag.SamplesPerPixel, 1);
        var allocated = file.GetUInt16(DicomTag.BitsAllocated, 0);
        (_bytesPerSample, _bitsStored) =
            (allocated / 8, _coding == PixelCoding.Video ? 8 : file.GetUInt16(DicomTag.BitsStored, allocated));
        _isSigned = file.GetUInt16(DicomTag.PixelRepresentation, 0) == 1;
        if (allocated is not (8 or 16))
            throw new NotSupportedException($"DICOM with {allocated}-bit numbers");
        if (_width == 0 || _height == 0 || _bitsStored == 0 || _bitsStored > allocated)
            throw new InvalidDataException("The size of the image is missing or wrong.");
        if ((long)_width * _height > ImageReader.MaxPixels)
            throw new NotSupportedException(ImageReader.TooLarge);
        if (!HasSupportedInterpretation)
            throw new NotSupportedException(UnsupportedInterpretations.Contains(_photometricInterpretation)
                ? $"DICOM with the photometric interpretation '{_photometricInterpretation}'"
                : "DICOM with an unknown or unsuitable photometric interpretation");
        Frames = file.GetDecimal(DicomTag.NumberOfFrames) is not float.NaN and var frames
            ? Math.Max(1, (int)(frames ?? 1))
            : throw new InvalidDataException("The number of frames is not a number.");
    }

    public int Frames { get; }

    public ImageFacts Facts =>
        new($"{_width} x {_height} pixels", _bitsStored, Frames > 1,
            _file.GetString(DicomTag.BurnedInAnnotation) == "YES");

    /// <param name="window">Replaces the file's own window, unless the file has plain greys of 8 bits.</param>
    public IEnumerable<Picture> Read(GreyWindow? window)
    {
        var frames = _coding == PixelCoding.Video
            ? InstalledCodecs.DecodeVideo(
                _file.Pixels.Skip(1).SelectMany(fragment => fragment.ToArray()).ToArray(), _samplesPerPixel, Frames)
            : Enumerable.Range(0, Frames).Select(DecodeFrame);
        var slopes = _file.GetDecimalByFrame(DicomTag.RescaleSlope, Frames);
        var intercepts = _file.GetDecimalByFrame(DicomTag.RescaleIntercept, Frames);
        return frames.Select((frame, k) => ToPicture(frame, slopes(k) ?? 1, intercepts(k) ?? 0, window));
    }

    private Picture ToPicture(StoredFrame frame, float slope, float intercept, GreyWindow? window)
    {
        if (frame.Width != _width || frame.Height != _height || frame.SamplesPerPixel != _samplesPerPixel)
            throw new InvalidDataException("The compressed image has another size than the file says.");
        var stored = frame.Values;
        TensorPrimitives.BitwiseAnd(stored, (ushort)((1 << _bitsStored) - 1), stored);
        if (_photometricInterpretation == "PALETTE COLOR")
            return new Picture(_width, _height, 3, ApplyPalette(stored));
        var values = new float[stored.Length];
        var sign = _isSigned ? 1 << (_bitsStored - 1) : 0;
        for (var i = 0; i < values.Length; i++)
            values[i] = (stored[i] ^ sign) - sign;
        if (_samplesPerPixel == 1)
            ToGrey(values, slope, intercept, window);
        else
        {
            TensorPrimitives.Divide(values, (1 << _bitsStored) - 1, values);
            if (_photometricInterpretation.StartsWith("YBR_FULL", StringComparison.Ordinal) && !IsDecodedToRgb)
                ToRgb(values);
        }
        return new Picture(_width, _height, _samplesPerPixel, values);
    }

    private void ToGrey(Span<float> values, float slope, float intercept, GreyWindow? window)
    {
        if (float.IsNaN(slope + intercept))
            throw new InvalidDataException("The slope or the intercept is not a number.");
        TensorPrimitives.Multiply(values, slope, values);
        TensorPrimitives.Add(values, intercept, values);
        // Greys of 8 bits without slope or intercept need no window, as in a PNG file.
        var isPlain = _bitsStored <= 8 && slope == 1 && intercept == 0;
        window = (isPlain ? null : window) ?? ReadFileWindow();
        if (window is not null && _file.HasModalityLut)
            throw new NotSupportedException("DICOM whose window needs a modality lookup table");
        if (window is not null)
            window.Apply(values);
        else if (_bitsStored <= 8)
        {
            // Use a window that spans the full range of stored values.
            var range = (1 << _bitsStored) - 1;
            var lowest = _isSigned ? -(1 << (_bitsStored - 1)) : 0;
            new GreyWindow(slope * (lowest + range / 2f) + intercept, slope * range, "LINEAR_EXACT").Apply(values);
        }
        else
        {
            var padding = _file.GetUInt16(DicomTag.PixelPaddingValue, -1);
            var paddingValue = Rescale(padding);
            var paddingLimit = Rescale(_file.GetUInt16(DicomTag.PixelPaddingRangeLimit, padding));
            GreyWindow.Stretch(values, padding < 0
                ? null : (Math.Min(paddingValue, paddingLimit), Math.Max(paddingValue, paddingLimit)));
        }
        if (_photometricInterpretation == "MONOCHROME1")
            TensorPrimitives.Subtract(1, values, values);

        float Rescale(int stored) => (_isSigned ? (short)stored : stored) * slope + intercept;
    }

    private GreyWindow? ReadFileWindow()
    {
        var shape = _file.GetString(DicomTag.VoiLutFunction);
        return _file.GetDecimal(DicomTag.WindowCenter) is { } centre && !float.IsNaN(centre)
            && _file.GetDecimal(DicomTag.WindowWidth) is > 0 and var width
            ? new GreyWindow(centre, width, shape.Length > 0 ? shape : "LINEAR")
            : null;
    }

    // The inverse of PS3.3, C.7.6.3.1.2.
    private static void ToRgb(Span<float> values)
    {
        for (var i = 0; i + 2 < values.Length; i += 3)
        {
            var y = values[i];
            var blue = values[i + 1] - 128 / 255f;
            var red = values[i + 2] - 128 / 255f;
            values[i] = Math.Clamp(y + 1.402f * red, 0, 1);
            values[i + 1] = Math.Clamp(y - .344136f * blue - .714136f * red, 0, 1);
            values[i + 2] = Math.Clamp(y + 1.772f * blue, 0, 1);
        }
    }

    private float[] ApplyPalette(ushort[] stored)
    {
        if (_file.GetUInt16Array(DicomTag.RedPaletteDescriptor) is not [var count, var first, var bits])
            throw new InvalidDataException("The palette is missing.");
        var entries = count == 0 ? 65536 : count;
        float[][] palettes =
        [
            .. new[] { DicomTag.RedPalette, DicomTag.GreenPalette, DicomTag.BluePalette }
                .Select(tag => ReadPalette(_file.GetUInt16Array(tag), entries, bits)),
        ];
        var colours = new float[3 * stored.Length];
        for (var i = 0; i < colours.Length; i++)
            colours[i] = palettes[i % 3][Math.Clamp(stored[i / 3] - first, 0, entries - 1)];
        return colours;
    }

    // Two 8-bit entries may be packed into each 16-bit word.
    private static float[] ReadPalette(ushort[] words, int entries, int bits)
    {
        if (bits == 8 && words.Length == (entries + 1) / 2 && entries > 1)
            words = [.. words.SelectMany(pair => new[] { (ushort)(pair & 255), (ushort)(pair >> 8) })];
        if (words.Length < entries)
            throw new NotSupportedException("DICOM with a palette in segments");
        return [.. words.Select(word => word / (bits == 8 ? 255f : 65535f))];
    }

    private StoredFrame DecodeFrame(int frame) => _coding switch
    {
        PixelCoding.None =>
            new StoredFrame(_width, _height, _samplesPerPixel, Unpack(GetUncompressedFrame(frame), IsPlanar)),
        PixelCoding.RunLength => new StoredFrame(_width, _height, _samplesPerPixel, Unpack(
            DicomCodecs.DecodeRunLength(
                GetCompressedFrame(frame).Span, _width * _height * _samplesPerPixel * _bytesPerSample, _bytesPerSample),
            isPlanar: true)),
        PixelCoding.Jpeg =>
            DicomCodecs.DecodeJpeg(GetCompressedFrame(frame), _samplesPerPixel,
                _photometricInterpretation.StartsWith("YBR", StringComparison.Ordinal)),
        PixelCoding.Jpeg2000 => DicomCodecs.DecodeJpeg2000(GetCompressedFrame(frame), isHighThroughput: false),
        PixelCoding.HighThroughput => DicomCodecs.DecodeJpeg2000(GetCompressedFrame(frame), isHighThroughput: true),
        PixelCoding.JpegLs => InstalledCodecs.DecodeJpegLs(GetCompressedFrame(frame)),
        PixelCoding.JpegXl => InstalledCodecs.DecodeJpegXl(GetCompressedFrame(frame), _samplesPerPixel),
        _ => throw new NotSupportedException($"single frames of {_coding}"),
    };

    private bool HasSupportedInterpretation => (_samplesPerPixel, _photometricInterpretation, _coding)
        is (1, "MONOCHROME1" or "MONOCHROME2" or "PALETTE COLOR", _)
        or (3, "RGB" or "YBR_FULL" or "YBR_FULL_422" or "YBR_RCT" or "YBR_ICT", _)
        or (3, "YBR_PARTIAL_420", PixelCoding.Video)
        or (3, "XYB", PixelCoding.JpegXl);

    private bool IsPlanar => _file.GetUInt16(DicomTag.PlanarConfiguration, 0) == 1;

    private bool IsDecodedToRgb => _coding is PixelCoding.JpegXl or PixelCoding.Video
        || _coding == PixelCoding.Jpeg && DicomCodecs.IsBaseline(GetCompressedFrame(0).Span);

    private bool IsChromaSubsampled => _coding == PixelCoding.None && _photometricInterpretation == "YBR_FULL_422";

    private ReadOnlySpan<byte> GetUncompressedFrame(int frame)
    {
        // Two pixels of YBR_FULL_422 share their colour: Y, Y, blue, red.
        var size = (long)_width * _height * (IsChromaSubsampled ? 2 : _samplesPerPixel) * _bytesPerSample;
        var pixels = _file.Syntax == DicomSyntax.EncapsulatedUncompressed ? GetCompressedFrame(frame) : _file.Pixels[0];
        var start = _file.Syntax == DicomSyntax.EncapsulatedUncompressed ? 0 : frame * size;
        return start + size <= pixels.Length
            ? pixels.Span.Slice((int)start, (int)size)
            : throw new InvalidDataException("The file ends too early.");
    }

    private ushort[] Unpack(ReadOnlySpan<byte> bytes, bool isPlanar)
    {
        var shift = Math.Max(0, _file.GetUInt16(DicomTag.HighBit, _bitsStored - 1) + 1 - _bitsStored);
        var stored = new ushort[_width * _height * _samplesPerPixel];
        var plane = _width * _height;
        for (var i = 0; i < stored.Length; i++)
        {
            var from = i;
            // Six output samples (two pixels) come from four stored samples: Y, Y, Cb, Cr.
            if (IsChromaSubsampled)
                from = i / 6 * 4 + (i % 6) switch { 0 => 0, 3 => 1, 1 or 4 => 2, _ => 3 };
            else if (isPlanar)
                from = i % _samplesPerPixel * plane + i / _samplesPerPixel;
            stored[i] =
                (ushort)((_bytesPerSample == 1 ? bytes[from] : bytes[2 * from] | bytes[2 * from + 1] << 8) >> shift);
        }
        return stored;
    }

    // Joins the fragments of a frame. The first item of the pixel data is the Basic Offset Table, which may be empty.
    private ReadOnlyMemory<byte> GetCompressedFrame(int frame)
    {
        var offsetTable = _file.Pixels[0];
        var fragments = _file.Pixels.Skip(1).ToList();
        if (fragments.Count == Frames)
            return fragments[frame];
        if (Frames > 1 && offsetTable.Length != 4 * Frames)
            throw new NotSupportedException("DICOM whose frames cannot be told apart");
        var from = Frames == 1 ? 0 : Offset(frame);
        var to = frame + 1 < Frames ? Offset(frame + 1) : long.MaxValue;
        var frameBytes = new List<byte>();
        var fragmentOffset = 0L;
        foreach (var fragment in fragments)
        {
            if (fragmentOffset >= from && fragmentOffset < to)
                frameBytes.AddRange(fragment.ToArray());
            // Each fragment has a header of 8 bytes: its tag and its length.
            fragmentOffset += 8 + fragment.Length;
        }
        return frameBytes.ToArray();

        long Offset(int i) => BitConverter.ToUInt32(offsetTable.Span[(4 * i)..]);
    }
}
