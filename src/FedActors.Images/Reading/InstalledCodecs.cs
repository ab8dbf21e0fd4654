using System.Buffers.Binary;
using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.RegularExpressions;

namespace FedActors.Images.Reading;

/// <summary>
/// Decompresses DICOM frames with libraries and programs of the operating system. They get only the compressed pixels,
/// never the other elements of a file. If one is missing, a <see cref="NotSupportedException"/> names its package.
/// </summary>
internal static partial class InstalledCodecs
{
    private const string CharLs = "libcharls.so.2";

    private static readonly TimeSpan TimeLimit = TimeSpan.FromMinutes(10);

    /// <summary>Decodes lossless or near-lossless JPEG-LS.</summary>
    public static StoredFrame DecodeJpegLs(ReadOnlyMemory<byte> stream)
    {
        if (!NativeLibrary.TryLoad(CharLs, out _))
            throw CreateMissingPackageError("JPEG-LS", "libcharls2");
        // The decoder keeps the address of the stream between calls.
        using var pinned = stream.Pin();
        var decoder = CreateDecoder();
        try
        {
            ThrowOnError(SetSource(decoder, stream.Span, stream.Length));
            ThrowOnError(ReadHeader(decoder));
            ThrowOnError(GetFrame(decoder, out var frame));
            ThrowOnError(GetInterleaving(decoder, out var interleaving));
            if ((long)frame.Width * frame.Height > ImageReader.MaxPixels)
                throw new NotSupportedException(ImageReader.TooLarge);
            var plane = frame.Width * frame.Height;
            var bytesPerSample = frame.Bits > 8 ? 2 : 1;
            var bytes = new byte[checked(plane * frame.Samples * bytesPerSample)];
            ThrowOnError(Decode(decoder, bytes, bytes.Length, stride: 0));
            var stored = new ushort[bytes.Length / bytesPerSample];
            for (var i = 0; i < stored.Length; i++)
            {
                // Interleave mode 0 stores each component as a separate plane.
                var from = interleaving == 0 ? i % frame.Samples * plane + i / frame.Samples : i;
                stored[i] = bytesPerSample == 1 ? bytes[from] : BitConverter.ToUInt16(bytes, 2 * from);
            }
            return new StoredFrame(frame.Width, frame.Height, frame.Samples, stored);
        }
        finally
        {
            DestroyDecoder(decoder);
        }

        static void ThrowOnError(int error)
        {
            if (error != 0)
                throw new InvalidDataException("The JPEG-LS stream cannot be read.");
        }
    }

    /// <summary>Decodes JPEG 2000 with unsigned samples, including High-Throughput JPEG 2000.</summary>
    public static (StoredFrame Frame, int Bits) DecodeJpeg2000(ReadOnlyMemory<byte> stream) =>
        RunDecoder(
            "this kind of JPEG 2000", "libopenjp2-tools", stream, "in.j2c", "opj_decompress -i in.j2c -o out.pnm")
            .Single();

    /// <summary>JPEG XL. Colours come as RGB.</summary>
    public static StoredFrame DecodeJpegXl(ReadOnlyMemory<byte> stream, int samples)
    {
        var output = samples == 1 ? "out.pgm" : "out.ppm";
        var (frame, bits) = RunDecoder("JPEG XL", "libjxl-tools", stream, "in.jxl", $"djxl in.jxl {output}").Single();
        // With libjxl 0.7, a 12-bit picture did not come back unchanged.
        return bits is 8 or 16 ? frame : throw new NotSupportedException($"JPEG XL with {bits} bits");
    }

    /// <summary>The frames of an MPEG-2, H.264 or H.265 video, with 8 bits. Colours come as RGB.</summary>
    /// <param name="frames">The most frames to read.</param>
    // The list of formats keeps out playlists, which would make FFmpeg open other files.
    public static IEnumerable<StoredFrame> DecodeVideo(ReadOnlyMemory<byte> stream, int samples, int frames) =>
        RunDecoder("video", "ffmpeg", stream, "in",
            "ffmpeg -nostdin -format_whitelist mov,mpeg,mpegts,mpegvideo,h264,hevc -i in -fps_mode passthrough "
                + $"-frames:v {frames} -pix_fmt {(samples == 1 ? "gray out%09d.pgm" : "rgb24 out%09d.ppm")}")
            .Select(item => item.Frame);

    // Runs a command in a temporary folder that only this user can read. Returns the pictures that it wrote.
    private static IEnumerable<(StoredFrame Frame, int Bits)> RunDecoder(
        string format, string package, ReadOnlyMemory<byte> stream, string input, string command)
    {
        var folder = Directory.CreateTempSubdirectory("fedactors-frames-").FullName;
        try
        {
            File.WriteAllBytes(Path.Combine(folder, input), stream.Span);
            using var program = TryStart(command.Split(' '), folder)
                ?? throw CreateMissingPackageError(format, package);
            // Discard the program's messages. They can quote comments in the stream.
            program.BeginOutputReadLine();
            program.BeginErrorReadLine();
            if (!program.WaitForExit(TimeLimit))
                program.Kill();
            program.WaitForExit();
            var pictures = Directory.GetFiles(folder, "out*");
            if (program.ExitCode != 0 || pictures.Length == 0)
                throw new InvalidDataException("The compressed image cannot be read.");
            foreach (var file in pictures.Order(StringComparer.Ordinal))
                yield return ReadNetpbm(File.ReadAllBytes(file));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static Process? TryStart(string[] command, string folder)
    {
        try
        {
            return Process.Start(new ProcessStartInfo(command[0], command[1..])
            {
                WorkingDirectory = folder,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            });
        }
        catch (Win32Exception)
        {
            return null;
        }
    }

    // Returns the numbers as they are stored, without scaling them to 8 or 16 bits.
    private static (StoredFrame Frame, int Bits) ReadNetpbm(byte[] file)
    {
        var header = NetpbmHeaderPattern().Match(Encoding.Latin1.GetString(file, 0, Math.Min(file.Length, 200)));
        if (!header.Success)
            throw new InvalidDataException("The decoder wrote no grey or colour picture.");
        var samples = ParseGroup(1) == 5 ? 1 : 3;
        var width = ParseGroup(2);
        var height = ParseGroup(3);
        var bits = int.Log2(ParseGroup(4)) + 1;
        var stored = new ushort[checked(width * height * samples)];
        var pixels = file.AsSpan(header.Length);
        for (var i = 0; i < stored.Length; i++)
            stored[i] = bits > 8 ? BinaryPrimitives.ReadUInt16BigEndian(pixels[(2 * i)..]) : pixels[i];
        return (new StoredFrame(width, height, samples, stored), bits);

        int ParseGroup(int group) => int.Parse(header.Groups[group].Value, CultureInfo.InvariantCulture);
    }

    private static NotSupportedException CreateMissingPackageError(string format, string package) =>
        new($"{format}, until you install the package {package}");

    // "P5 640 480 255 ": the format (5 is grey, 6 is colour), an optional comment, width, height and maximum value.
    [GeneratedRegex(@"^P([56])\s(?:#.*\n)?(\d+)\s(\d+)\s(\d+)\s")]
    private static partial Regex NetpbmHeaderPattern();

    [LibraryImport(CharLs, EntryPoint = "charls_jpegls_decoder_create")]
    private static partial nint CreateDecoder();

    [LibraryImport(CharLs, EntryPoint = "charls_jpegls_decoder_destroy")]
    private static partial void DestroyDecoder(nint decoder);

    [LibraryImport(CharLs, EntryPoint = "charls_jpegls_decoder_set_source_buffer")]
    private static partial int SetSource(nint decoder, ReadOnlySpan<byte> stream, nint length);

    [LibraryImport(CharLs, EntryPoint = "charls_jpegls_decoder_read_header")]
    private static partial int ReadHeader(nint decoder);

    [LibraryImport(CharLs, EntryPoint = "charls_jpegls_decoder_get_frame_info")]
    private static partial int GetFrame(nint decoder, out FrameInfo frame);

    [LibraryImport(CharLs, EntryPoint = "charls_jpegls_decoder_get_interleave_mode")]
    private static partial int GetInterleaving(nint decoder, out int mode);

    [LibraryImport(CharLs, EntryPoint = "charls_jpegls_decoder_decode_to_buffer")]
    private static partial int Decode(nint decoder, Span<byte> pixels, nint length, uint stride);

    private readonly record struct FrameInfo(int Width, int Height, int Bits, int Samples);
}
