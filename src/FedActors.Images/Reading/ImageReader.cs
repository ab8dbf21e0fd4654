using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using Sdcb.SimdCodecs;
using Sdcb.SimdCodecs.Abstractions;

namespace FedActors.Images.Reading;

/// <summary>Reads the pictures of a file in any of the accepted formats.</summary>
internal static class ImageReader
{
    public const long MaxPixels = 1L << 28;
    public const string TooLarge = "an image with more than 256 megapixels";

    // DICOM and JPEG have the same limit. One wrong byte in a TIFF can claim millions of rows, which take hours.
    private const int MaxSide = ushort.MaxValue;

    /// <summary>One picture, or one for each frame or page. Null if the file is not an image.</summary>
    /// <param name="size">The size that the pictures are used in. Much larger ones may come out smaller, but never
    /// below twice this size.</param>
    /// <param name="window">For greys with more than 8 bits; null: the image's own.</param>
    /// <exception cref="NotSupportedException">An image of a kind that the message names. Also thrown while the
    /// pictures are read.</exception>
    /// <exception cref="InvalidDataException">The file is damaged. Also thrown while the pictures are read.</exception>
    public static IEnumerable<Picture>? Read(
        ReadOnlyMemory<byte> file, int size, GreyWindow? window, out ImageFacts facts)
    {
        if (DicomFile.IsDicom(file.Span))
        {
            var image = new DicomImage(new DicomFile(file));
            facts = image.Facts;
            return image.Read(window);
        }
        if (NiftiFile.IsNifti(file.Span))
            throw new NotSupportedException("NIfTI (save its slices as PNG, or read it in a training script)");
        facts = ImageFacts.Faulty("not an image");
        if (ImageCodecs.DetectFormat(file.Span) == ImageFormat.Unknown)
            return null;
        if (file.Span is [0xff, 0xd8, ..])
            DicomCodecs.RequireEndMarker(file.Span);
        using var pages = ImageDecoder.Open(file);
        var first = pages.GetFrame(0).Info;
        var bits = first.SampleFormat switch { SampleFormat.UInt8 => 8, SampleFormat.UInt16 => 16, _ => 32 };
        facts = new ImageFacts($"{first.Width} x {first.Height} pixels", bits, pages.FrameCount > 1, false);
        return Pages(file, size, window);
    }

    /// <summary>Whether the exception is one of those that the libraries throw for damaged images.</summary>
    public static bool IsDamage(Exception e) =>
        e is InvalidDataException or ArgumentException or IndexOutOfRangeException
        or OverflowException or InvalidOperationException or OutOfMemoryException;

    private static IEnumerable<Picture> Pages(ReadOnlyMemory<byte> file, int size, GreyWindow? window)
    {
        using var images = ImageDecoder.Open(file);
        for (var i = 0; i < images.FrameCount; i++)
        {
            var page = images.GetFrame(i);
            var width = page.Info.Width;
            var height = page.Info.Height;
            if ((long)width * height > MaxPixels)
                throw new NotSupportedException(TooLarge);
            if (Math.Max(width, height) > MaxSide)
                throw new InvalidDataException("The size of the image is wrong.");
            // JPEG files are read several times faster at a half, a quarter or an eighth of their size.
            var part = 1;
            while (Math.Min(width, height) / (2 * part) >= 2 * size)
                part *= 2;
            using var decoded = page.Decode(new DecodeOptions { ApplyOrientation = true, ScaleDenominator = part });
            yield return ToPicture(decoded, window);
        }
    }

    private static Picture ToPicture(IDecodedImage image, GreyWindow? window)
    {
        var values = new float[image.Width * image.Height * image.Channels];
        if (image.SampleFormat == SampleFormat.UInt8)
            TensorPrimitives.ConvertTruncating(image.Pixels, values);
        else if (image.SampleFormat == SampleFormat.UInt16)
            TensorPrimitives.ConvertTruncating(MemoryMarshal.Cast<byte, ushort>(image.Pixels), values);
        else
            MemoryMarshal.Cast<byte, float>(image.Pixels).CopyTo(values);
        var channels = image.Channels;
        if (channels % 2 == 0)
            (values, channels) = (WithoutOpacity(values, channels), channels - 1);
        if (image.SampleFormat == SampleFormat.UInt8)
            TensorPrimitives.Divide(values, byte.MaxValue, values);
        else if (window is not null && channels == 1)
            window.Apply(values);
        else if (image.SampleFormat == SampleFormat.UInt16)
            TensorPrimitives.Divide(values, ushort.MaxValue, values);
        else
            GreyWindow.Stretch(values);
        TensorPrimitives.MaxNumber(values, 0, values);                          // NaN becomes black
        return new Picture(image.Width, image.Height, channels, values);
    }

    private static float[] WithoutOpacity(float[] values, int channels) =>
        [.. values.Where((_, i) => i % channels < channels - 1)];
}
