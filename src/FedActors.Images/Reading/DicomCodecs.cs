using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using JpegLibrary;
using Sdcb.SimdCodecs.Jpeg;
using Sdcb.SimdCodecs.Jpeg2000;
using JpegDecoder = Sdcb.SimdCodecs.Jpeg.JpegDecoder;

namespace FedActors.Images.Reading;

/// <summary>The stored sample values of one frame. The samples of a pixel are interleaved.</summary>
internal sealed record StoredFrame(int Width, int Height, int SamplesPerPixel, ushort[] Values);

/// <summary>Decompresses the frames of DICOM files.</summary>
internal static class DicomCodecs
{
    // T.81, table B.1: the kind of compression is the last digit of the marker SOFn.
    private const int Lossless = 3;

    private const byte MarkerPrefix = 0xff, EndOfImage = 0xd9, StartOfScan = 0xda, DefineRestartInterval = 0xdd;

    /// <summary>Decodes run-length encoding (PS3.5, annex G).</summary>
    /// <param name="size">The bytes of the frame.</param>
    /// <param name="width">The bytes of a number. Each byte of it has its own segment, the highest one first.</param>
    /// <returns>Planes of numbers, the lowest byte first.</returns>
    public static byte[] DecodeRunLength(ReadOnlySpan<byte> packed, int size, int width)
    {
        var bytes = new byte[size];
        var segments = BinaryPrimitives.ReadInt32LittleEndian(packed);
        if (segments is < 1 or > 15)
            throw new InvalidDataException("The compressed image has no segments.");
        var plane = size / segments;
        for (var segment = 0; segment < segments; segment++)
        {
            var from = BinaryPrimitives.ReadInt32LittleEndian(packed[(4 * segment + 4)..]);
            var to = segment / width * width * plane + width - 1 - segment % width;
            for (var end = to + plane * width; to < end;)
            {
                // PackBits: n >= 0 copies n + 1 literal bytes, n < 0 repeats the next byte 1 - n times, and -128 does
                // nothing.
                var control = (sbyte)packed[from++];
                if (control == -128)
                    continue;
                for (var run = Math.Abs(control) + 1; run > 0 && to < end; run--, to += width)
                    bytes[to] = control < 0 ? packed[from] : packed[from++];
                from += control < 0 ? 1 : 0;
            }
        }
        return bytes;
    }

    /// <summary>Whether the stream is lossy 8-bit JPEG.</summary>
    public static bool IsBaseline(ReadOnlySpan<byte> jpeg) =>
        ReadHeaders(jpeg) is { Process: not Lossless, Bits: <= 8 };

    /// <summary>Decodes lossy or lossless JPEG with 8 to 16 bits.</summary>
    /// <param name="isYbr">Whether the file declares YCbCr colours. They are converted to RGB only if
    /// <see cref="IsBaseline"/>.</param>
    public static StoredFrame DecodeJpeg(ReadOnlyMemory<byte> jpeg, int samples, bool isYbr)
    {
        RequireEndMarker(jpeg.Span);
        var headers = ReadHeaders(jpeg.Span);
        if (headers.Process == Lossless)
            return DecodeLosslessJpeg(jpeg.ToArray(), headers);
        if (headers.Bits > 8)
            return Decode12BitJpeg(jpeg);
        var info = JpegDecoder.ReadInfo(jpeg.Span);
        var bytes = new byte[info.Width * info.Height * samples];
        var colours = isYbr ? JpegColorTransform.YCbCr : JpegColorTransform.None;
        JpegDecoder.DecodeTo(jpeg.Span, bytes, info.Width * samples,
            samples == 1 ? JpegPixelFormat.Gray8 : JpegPixelFormat.Rgb24,
            new JpegDecodeOptions { ColorTransform = colours }, JpegScale.Full, CancellationToken.None);
        return new StoredFrame(info.Width, info.Height, samples, [.. bytes.Select(value => (ushort)value)]);
    }

    /// <summary>Checks that a JPEG stream is not cut off. The decoder would invent the rest.</summary>
    /// <exception cref="InvalidDataException">The stream has no end marker.</exception>
    public static void RequireEndMarker(ReadOnlySpan<byte> jpeg)
    {
        // Skip the headers, because a preview in them has its own end marker.
        var index = 2;
        while (index + 4 < jpeg.Length && jpeg[index] == MarkerPrefix && jpeg[index + 1] != StartOfScan)
            index += jpeg[index + 1] == MarkerPrefix ? 1 : 2 + (jpeg[index + 2] << 8 | jpeg[index + 3]);
        if (index >= jpeg.Length || jpeg[index..].IndexOf((ReadOnlySpan<byte>)[MarkerPrefix, EndOfImage]) < 0)
            throw new InvalidDataException("The file ends too early.");
    }

    public static StoredFrame DecodeJpeg2000(ReadOnlyMemory<byte> codestream, bool isHighThroughput)
    {
        // The decoder supports only unsigned samples. Clearing the sign bit in the header shifts all samples up by half
        // their range (T.800, A.5.1 and G.1.2), which is subtracted afterwards.
        const int DepthOffset = 42; // of the first component's Ssiz field, whose highest bit is the sign
        // Some files wrap the codestream in a JP2 container, which DICOM does not allow. Skip to the markers SOC and
        // SIZ.
        var start = codestream.Span.IndexOf((ReadOnlySpan<byte>)[0xff, 0x4f, 0xff, 0x51]);
        var bytes = codestream[Math.Max(0, start)..].ToArray();
        var isSigned = bytes[DepthOffset] >= 128;
        for (var i = 0; isSigned && i < BinaryPrimitives.ReadUInt16BigEndian(bytes.AsSpan(DepthOffset - 2)); i++)
            bytes[DepthOffset + 3 * i] &= 127;
        var (frame, depth) = isHighThroughput ? InstalledCodecs.DecodeJpeg2000(bytes) : DecodePart1();
        var half = isSigned ? 1 << (depth - 1) : 0;
        return frame with { Values = Array.ConvertAll(frame.Values, value => (ushort)(value - half)) };

        (StoredFrame, int) DecodePart1()
        {
            try
            {
                var read = Jpeg2000Decoder.Decode(bytes);
                return (new StoredFrame(read.Width, read.Height, read.Components, [.. read.Samples]), read.BitDepth);
            }
            catch (NotSupportedException)
            {
                return InstalledCodecs.DecodeJpeg2000(bytes);
            }
        }
    }

    // Lossless JPEG stores each number's difference from a prediction. The decoder is right only for predictor 1, the
    // left neighbour. So it decodes with predictor 1, and this method adds the same differences to the true
    // predictions (T.81, H.1.2.1).
    private static StoredFrame DecodeLosslessJpeg(byte[] jpeg, JpegHeaders headers)
    {
        var predictor = jpeg[headers.PredictorAt];
        var shift = jpeg[headers.PredictorAt + 2];
        var hasMoreScans = jpeg.AsSpan(headers.PredictorAt)
            .IndexOf((ReadOnlySpan<byte>)[MarkerPrefix, StartOfScan]) >= 0;
        if (predictor != 1 && (shift != 0 || headers.HasRestarts || hasMoreScans))
            throw new NotSupportedException(
                $"lossless JPEG with predictor {predictor} and restarts, several scans or a point transform");
        jpeg[headers.PredictorAt] = 1;
        var image = LosslessJpeg.FromMemory(jpeg);
        var decoded = image.Samples;
        var values = image.Samples.ToArray();
        var pixelStride = image.Components;
        var row = image.Components * image.Width;
        // All predictors agree in the first row and in the first column.
        for (var i = row; predictor != 1 && i < values.Length; i++)
        {
            if (i % row < pixelStride)
                continue;
            var prediction =
                Predict(predictor, values[i - pixelStride], values[i - row], values[i - row - pixelStride]);
            values[i] = (ushort)((prediction + decoded[i] - decoded[i - pixelStride]) & ((1 << headers.Bits) - 1));
        }
        return new StoredFrame(image.Width, image.Height, image.Components, values);
    }

    // T.81, table H.1.
    private static int Predict(int predictor, int left, int above, int corner) => predictor switch
    {
        2 => above,
        3 => corner,
        4 => left + above - corner,
        5 => left + ((above - corner) >> 1),
        6 => above + ((left - corner) >> 1),
        7 => (left + above) >> 1,
        _ => throw new InvalidDataException("The JPEG stream has an unknown predictor."),
    };

    private static StoredFrame Decode12BitJpeg(ReadOnlyMemory<byte> jpeg)
    {
        var decoder = new JpegLibrary.JpegDecoder();
        decoder.SetInput(jpeg);
        decoder.Identify();
        var width = decoder.Width;
        var height = decoder.Height;
        var samples = decoder.NumberOfComponents;
        var frame = new StoredFrame(width, height, samples, new ushort[checked(width * height * samples)]);
        decoder.SetOutputWriter(new ClampingBlockWriter(frame, (1 << decoder.Precision) - 1));
        decoder.Decode();
        return frame;
    }

    // T.81, B.2.2 to B.2.4.
    private static JpegHeaders ReadHeaders(ReadOnlySpan<byte> jpeg)
    {
        var process = 0;
        var bits = 0;
        var hasRestarts = false;
        for (var index = 2; index + 4 < jpeg.Length; index += 2
            + BinaryPrimitives.ReadUInt16BigEndian(jpeg[(index + 2)..]))
        {
            var marker = jpeg[index + 1];
            // The start-of-frame markers SOF0 to SOF15. DHT, JPG and DAC lie in the same range.
            if (marker is >= 0xc0 and <= 0xcf and not (0xc4 or 0xc8 or 0xcc))
                (process, bits) = (marker & 15, jpeg[index + 4]);
            else if (marker == DefineRestartInterval)
                hasRestarts = BinaryPrimitives.ReadUInt16BigEndian(jpeg[(index + 4)..]) > 0;
            else if (marker == StartOfScan)
                return new JpegHeaders(process, bits, hasRestarts, index + 5 + 2 * jpeg[index + 4]);
        }
        throw new InvalidDataException("The JPEG stream has no image.");
    }

    /// <param name="Process">The kind of compression.</param>
    /// <param name="PredictorAt">For lossless JPEG: the offset of the first scan's predictor in the stream.</param>
    private sealed record JpegHeaders(int Process, int Bits, bool HasRestarts, int PredictorAt);

    // Near sharp edges, JPEG overshoots the range of the numbers.
    private sealed class ClampingBlockWriter(StoredFrame frame, int maxValue) : JpegBlockOutputWriter
    {
        public override void WriteBlock(ref short blockRef, int componentIndex, int x, int y)
        {
            for (var row = 0; row < 8 && y + row < frame.Height; row++)
            {
                for (var column = 0; column < 8 && x + column < frame.Width; column++)
                {
                    int number = Unsafe.Add(ref blockRef, 8 * row + column);
                    frame.Values[((y + row) * frame.Width + x + column) * frame.SamplesPerPixel + componentIndex] =
                        (ushort)Math.Clamp(number, 0, maxValue);
                }
            }
        }
    }
}
