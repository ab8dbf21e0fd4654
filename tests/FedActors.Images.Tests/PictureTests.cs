using FedActors.Images.Reading;
using Sdcb.SimdCodecs;
using Sdcb.SimdCodecs.Abstractions;

namespace FedActors.Images.Tests;

public sealed class PictureTests
{
    [Test]
    public void Enlarging_a_picture_interpolates_between_pixels() =>
        Assert.That(
            new Picture(2, 1, 1, [0, 1]).Resize(4, 1).Values, Is.EqualTo(new[] { 0, .25f, .75f, 1 }).Within(1e-6));

    /// <summary>Numbers of Pillow's BILINEAR filter: a new pixel counts all old ones that it covers.</summary>
    [Test]
    public void Shrinking_a_picture_averages_pixels() =>
        Assert.That(new Picture(1, 6, 1, [0, 0, 0, 1, 1, 1]).Resize(1, 2).Values,
            Is.EqualTo(new[] { .125f, .875f }).Within(1e-6));

    [Test]
    public void Channels_stay_apart() =>
        Assert.That(new Picture(2, 2, 3, [1, .5f, 0, 1, .5f, 0, 1, .5f, 0, 1, .5f, 0]).Resize(1, 1).Values,
            Is.EqualTo(new[] { 1, .5f, 0 }).Within(1e-6));

    [TestCase(ImageFormat.Png)]
    [TestCase(ImageFormat.Tiff)]
    public void Sixteen_bits_are_kept(ImageFormat format)
    {
        ushort[] greys = [0, 1, 2, 65535];
        var picture =
            Read(ImageCodecs.Encode([.. greys.SelectMany(BitConverter.GetBytes)], 4, 1, PixelFormat.Gray16, format));
        Assert.That(picture.Values, Is.EqualTo(greys.Select(grey => grey / 65535f)));
    }

    [Test]
    public void An_image_that_claims_more_rows_than_any_camera_has_is_damaged() => Assert.That(
        () => Read(ImageCodecs.Encode(new byte[70_000], 1, 70_000, PixelFormat.Gray8, ImageFormat.Tiff)),
        Throws.TypeOf<InvalidDataException>());

    [TestCase(ImageFormat.Png, 0)]
    [TestCase(ImageFormat.Tiff, 0)]
    [TestCase(ImageFormat.Jpeg, .02)]
    public void Colours_are_red_green_and_blue(ImageFormat format, double tolerance)
    {
        byte[] orange = [255, 102, 0];
        byte[] pixels = [.. Enumerable.Repeat(orange, 64).SelectMany(colour => colour)];
        var picture = Read(ImageCodecs.Encode(pixels, 8, 8, PixelFormat.Rgb24, format));
        Assert.That(picture.Channels, Is.EqualTo(3));
        Assert.That(picture.Values[..3], Is.EqualTo(new[] { 1, .4f, 0 }).Within(tolerance));
    }

    [Test]
    public void The_opacity_of_a_pixel_is_ignored() =>
        Assert.That(Read(ImageCodecs.Encode([255, 0, 0, 1], 1, 1, PixelFormat.Rgba32, ImageFormat.Png)).Values,
            Is.EqualTo(new[] { 1f, 0, 0 }));

    [Test]
    public void The_window_applies_to_greys_with_an_opacity()
    {
        var file = ImageCodecs.Encode([25, 0, 255, 255], 1, 1, PixelFormat.GrayAlpha32, ImageFormat.Png);
        Assert.That(ImageReader.Read(file, 8, new GreyWindow(50.5f, 101), out _)!.Single().Values,
            Is.EqualTo(new[] { .25f }).Within(1e-5));
    }

    private static Picture Read(byte[] file) => ImageReader.Read(file, 8, null, out _)!.Single();
}
