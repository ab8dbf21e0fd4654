using System.IO.Compression;
using FedActors.Images.Reading;

namespace FedActors.Images.Tests;

public sealed class DicomTests
{
    private const uint Frames = 0x0028_0008, IsSigned = 0x0028_0103, Centre = 0x0028_1050, Width = 0x0028_1051,
        Intercept = 0x0028_1052, Slope = 0x0028_1053;

    [TestCase("implicit", "grey", 0)]
    [TestCase("big-endian", "grey", 0)]
    [TestCase("deflated", "grey", 0)]
    [TestCase("rle", "grey", 0)]
    [TestCase("jpeg-lossless", "grey", 0)]
    [TestCase("jpeg-2000", "grey", 0)]
    [TestCase("predictor-6", "grey", 0)]
    [TestCase("predictor-7-colour", "colour", 0)]
    [TestCase("noise-predictor-2", "noise", 0)]
    [TestCase("noise-predictor-3", "noise", 0)]
    [TestCase("noise-predictor-4", "noise", 0)]
    [TestCase("noise-predictor-5", "noise", 0)]
    [TestCase("noise-predictor-7", "noise", 0)]
    [TestCase("jpeg-ls", "grey", 0)]
    [TestCase("jpeg-ls-near", "grey", .001f)]
    [TestCase("jpeg-ls-colour", "colour", 0)]
    [TestCase("jpeg-ls-planes", "colour", 0)]
    [TestCase("high-throughput", "grey", 0)]
    [TestCase("jpeg-xl-colour", "colour", 0)]
    [TestCase("signed-jpeg-xl", "signed", 0)]
    [TestCase("jpeg-extended", "grey", .002f)]
    [TestCase("signed-jpeg-2000", "signed", 0)]
    [TestCase("rle-colour", "colour", 0)]
    [TestCase("jpeg-2000-colour", "colour", 0)]
    [TestCase("jpeg-rgb", "colour", .03f)]
    // Its colours have half the resolution, so the edges of the disc differ.
    [TestCase("jpeg-baseline", "colour", .3f)]
    public void A_compressed_file_gives_the_pixels_of_the_original(string compressed, string original, float tolerance)
    {
        var (picture, expected) = (FramesOf(compressed).Single(), Single(TestDicom.File(original)));
        Assert.That(
            (picture.Width, picture.Height, picture.Channels), Is.EqualTo((40, 32, original == "colour" ? 3 : 1)));
        Assert.That(picture.Values.Zip(expected.Values, (value, other) => Math.Abs(value - other)).Max(),
            Is.LessThanOrEqualTo(tolerance));
    }

    [Test]
    public void A_grey_file_without_a_window_reaches_from_black_to_white()
    {
        var picture = Single(TestDicom.File("grey"));
        Assert.That(picture.Values[0], Is.Zero);
        Assert.That(picture.Values[1], Is.EqualTo(58 / 4095f).Within(1e-6f));
        Assert.That(picture.Values[^1], Is.EqualTo(1).Within(1e-6f));
    }

    /// <summary>White above the diagonal, black below. JPEG returns numbers below 0 there.</summary>
    [Test]
    public void Numbers_that_JPEG_overshoots_stay_in_their_range()
    {
        var picture = Single(TestDicom.File("jpeg-extended-edge"));
        Assert.That(
            Enumerable.Range(0, 16).SelectMany(y => Enumerable.Range(0, y).Select(x => picture.Values[16 * y + x])),
            Is.All.LessThan(.5));
    }

    [Test]
    public void A_video_gives_all_its_frames([Values("mpeg2", "h264", "h265")] string file)
    {
        var original = Single(TestDicom.File("colour")).Values;
        var errors = FramesOf(file).Select(frame => frame.Values.Zip(original, (a, b) => Math.Abs(a - b)).Average());
        Assert.That(errors.ToArray(), Has.Length.EqualTo(3).And.All.LessThan(.03));
    }

    [Test]
    public void Other_compressions_are_refused_by_name() =>
        Assert.That(() => Single(TestDicom.OnAServer), Throws.TypeOf<NotSupportedException>()
            .With.Message.EqualTo("JPIP, pixels on a server (1.2.840.10008.1.2.4.94)"));

    [Test]
    public void The_scale_and_the_window_decide_which_greys_show()
    {
        // Stored 0, 1000, 1024, 1050, 4095 are -1024, -24, 0, 26, 3071 Hounsfield units. The window shows -50 to 49.
        var file = TestDicom.Row("MONOCHROME2", 5, 12, [0, 1000, 1024, 1050, 4095],
            (Intercept, "DS", "-1024"), (Slope, "DS", "1"), (Centre, "DS", "0\\40"), (Width, "DS", "101\\400"));
        Assert.That(Single(file).Values, Is.EqualTo(new[] { 0, .265f, .505f, .765f, 1 }).Within(1e-5));
        Assert.That(Single(file, new GreyWindow(1000, 2001)).Values,
            Is.EqualTo(new[] { 0, 0, .00025f, .01325f, 1 }).Within(1e-5));
    }

    [Test]
    public void A_file_with_many_frames_may_keep_its_window_in_a_sequence()
    {
        var window = TestDicom.Element(0x0028_9132, "SQ", Item(
            [.. TestDicom.Element(Centre, "DS", "50.5"), .. TestDicom.Element(Width, "DS", "101")]));
        var preview = TestDicom.Element(Centre, "DS", "1000");
        var file = TestDicom.Row("MONOCHROME2", 2, 12, [25, 4095],
            (0x0008_1140, "SQ", Item(preview)), (0x5200_9229, "SQ", Item(window)));
        Assert.That(Single(file).Values, Is.EqualTo(new[] { .25f, 1 }).Within(1e-5));
    }

    [Test]
    public void Each_frame_can_have_its_own_scale()
    {
        byte[] Frame(string slope) =>
            Item(TestDicom.Element(0x0028_9145, "SQ", Item(TestDicom.Element(0x0028_1053, "DS", slope))));
        var file = TestDicom.Row(
            "MONOCHROME2", 1, 12, [25, 25], (0x0028_0008, "IS", "2"), (Centre, "DS", "50.5"), (Width, "DS", "101"),
            (0x5200_9230, "SQ", (byte[])[.. Frame("1"), .. Frame("3")]));
        Assert.That(ImageReader.Read(file, 8, null, out _)!.Select(frame => frame.Values[0]),
            Is.EqualTo(new[] { .25f, .75f }).Within(1e-5));
    }

    [TestCase("MONOCHROME2 ", "MONO2 SMITH ")]
    [TestCase("1.2.840.10008.1.2.1", "1.2.840.10008 SMITH")]
    public void A_refusal_repeats_no_text_of_the_file(string right, string damaged)
    {
        var latin = System.Text.Encoding.Latin1;
        var file = latin.GetBytes(latin.GetString(TestDicom.Row("MONOCHROME2", 1, 8, [0])).Replace(right, damaged));
        Assert.That(() => Single(file), Throws.TypeOf<NotSupportedException>().With.Message.Not.Contain("SMITH"));
    }

    private static byte[] Item(byte[] elements) =>
        [0xfe, 0xff, 0x00, 0xe0, .. BitConverter.GetBytes(elements.Length), .. elements];

    [Test]
    public void Inverted_greys_are_turned_back() =>
        Assert.That(Single(TestDicom.Row("MONOCHROME1", 3, 8, [0, 51, 255])).Values,
            Is.EqualTo(new[] { 1, .8f, 0 }).Within(1e-6));

    [Test]
    public void Numbers_may_have_a_sign() =>
        Assert.That(Single(TestDicom.Row("MONOCHROME2", 3, 12, [0xc00, 0, 0x400], (IsSigned, "US", 1))).Values,
            Is.EqualTo(new[] { 0, .5f, 1 }).Within(1e-6));

    [Test]
    public void The_value_around_the_image_does_not_count_as_a_grey() =>
        Assert.That(Single(TestDicom.Row("MONOCHROME2", 3, 16, [63536, 100, 200],
            (IsSigned, "US", 1), (0x0028_0120, "US", 63536))).Values, Is.EqualTo(new[] { 0f, 0, 1 }));

    [Test]
    public void A_range_of_values_around_the_image_does_not_count_as_greys() =>
        Assert.That(Single(TestDicom.Row("MONOCHROME2", 4, 16, [0, 7, 100, 200],
            (0x0028_0120, "US", 0), (0x0028_0121, "US", 9))).Values, Is.EqualTo(new[] { 0f, 0, 0, 1 }));

    [Test]
    public void A_window_for_CT_leaves_greys_of_8_bits_alone() =>
        Assert.That(Single(TestDicom.Row("MONOCHROME2", 3, 8, [0, 51, 255]), new GreyWindow(-600, 1500)).Values,
            Is.EqualTo(new[] { 0, .2f, 1 }).Within(1e-6));

    [Test]
    public void A_file_whose_number_of_frames_cannot_be_read_is_damaged() => Assert.That(
        () => Single(TestDicom.Row("MONOCHROME2", 1, 8, [50], (0x0028_0008, "IS", "many"))),
        Throws.TypeOf<InvalidDataException>().With.Message.Contain("number of frames"));

    [Test]
    public void A_small_file_that_unpacks_to_a_huge_one_is_refused()
    {
        using var file = new MemoryStream();
        file.Write([.. new byte[128], .. "DICM"u8, .. TestDicom.Element(0x0002_0010, "UI", DicomSyntax.Deflated)]);
        using (var deflate = new DeflateStream(file, CompressionLevel.Optimal, leaveOpen: true))
            deflate.Write(new byte[65 << 20]);

        Assert.That(
            () => Single(file.ToArray()), Throws.TypeOf<InvalidDataException>().With.Message.Contain("unpacks"));
    }

    [Test]
    public void A_slope_may_have_a_decimal_comma_but_must_be_a_number()
    {
        static byte[] With(string slope) =>
            TestDicom.Row(
                "MONOCHROME2", 1, 12, [50], (Centre, "DS", "50.5"), (Width, "DS", "101"), (Slope, "DS", slope));
        Assert.That(Single(With("0,5")).Values[0], Is.EqualTo(.25f).Within(1e-5));
        Assert.That(() => Single(With("half")), Throws.TypeOf<InvalidDataException>());
    }

    [Test]
    public void A_window_that_needs_a_modality_lookup_table_is_refused() => Assert.That(
        () => Single(TestDicom.Row("MONOCHROME2", 1, 12, [50],
            (0x0028_3000, "SQ", Item(TestDicom.Element(0x0028_3004, "LO", "HU")))), new GreyWindow(0, 100)),
        Throws.TypeOf<NotSupportedException>());

    [Test]
    public void A_JPEG_stream_without_its_end_is_damaged(
        [Values("jpeg-baseline", "jpeg-extended", "jpeg-lossless")] string name)
    {
        var file = TestDicom.File(name);
        file.AsSpan(file.AsSpan().LastIndexOf((ReadOnlySpan<byte>)[0xff, 0xd9]) - 40, 42).Clear();
        Assert.That(() => Single(file), Throws.TypeOf<InvalidDataException>());
    }

    [Test]
    public void Palettes_are_looked_up()
    {
        byte[] Palette(int first, int second) => TestDicom.Words(first, second);
        var file = TestDicom.Row("PALETTE COLOR", 3, 8, [5, 6, 9],
            (0x0028_1101, "US", TestDicom.Words(2, 5, 16)), (0x0028_1201, "OW", Palette(0, 65535)),
            (0x0028_1202, "OW", Palette(65535, 0)), (0x0028_1203, "OW", Palette(0, 13107)));
        Assert.That(Single(file).Values, Is.EqualTo(new[] { 0, 1, 0, 1, 0, .2f, 1, 0, .2f }).Within(1e-6));
    }

    [TestCase("YBR_FULL", new[] { 76, 85, 255, 76, 85, 255 })]
    [TestCase("YBR_FULL_422", new[] { 76, 76, 85, 255 })]
    public void Brightness_and_two_colours_become_red_green_and_blue(string colours, int[] red) =>
        Assert.That(
            Single(TestDicom.Row(colours, 2, 8, red)).Values, Is.EqualTo(new[] { 1, 0, 0, 1f, 0, 0 }).Within(.01));

    [Test]
    public void Each_frame_is_a_picture()
    {
        var file = TestDicom.Row("MONOCHROME2", 2, 8, [0, 255, 255, 0], (Frames, "IS", "2"));
        Assert.That(ImageReader.Read(file, 8, null, out _)!.Select(picture => picture.Values),
            Is.EqualTo(new float[][] { [0, 1], [1, 0] }));
    }

    [Test]
    public void A_file_can_say_that_text_is_part_of_the_pixels()
    {
        ImageReader.Read(TestDicom.Row("MONOCHROME2", 1, 8, [0], (0x0028_0301, "CS", "YES")), 8, null, out var facts);
        Assert.That(facts.HasBurntInText);
    }

    /// <summary>Group 0002 describes the file, and group 0028 the image. Others have names, dates and
    /// numbers.</summary>
    [Test]
    public void Only_tags_about_the_file_and_the_image_are_kept() =>
        Assert.That(Enum.GetValues<DicomTag>().Select(tag => (uint)tag >> 16), Is.All.AnyOf(0x0002u, 0x0028u));

    /// <summary>Damage may go unnoticed. It never hangs the program, and never ends it.</summary>
    [TestCase("rle")]
    [TestCase("jpeg-lossless")]
    [TestCase("jpeg-2000")]
    [TestCase("jpeg-extended")]
    [TestCase("implicit")]
    public void A_damaged_file_is_refused_or_read(string name)
    {
        var random = new Random(7);
        for (var i = 0; i < 200; i++)
        {
            var file = TestDicom.File(name);
            file[random.Next(132, file.Length)] ^= (byte)random.Next(1, 256);
            try
            {
                ImageReader.Read(file.AsMemory(0, random.Next(file.Length / 2, file.Length)), 8, null, out _)?.Count();
            }
            catch (Exception e) when (e is NotSupportedException || ImageEncoding.IsDamage(e))
            {
                // One of the exceptions that the program expects.
            }
        }
    }

    private static Picture[] FramesOf(string file)
    {
        try
        {
            return [.. ImageReader.Read(TestDicom.File(file), 224, null, out _)!];
        }
        catch (NotSupportedException e) when (e.Message.Contains("install the package"))
        {
            throw new IgnoreException($"Not supported: {e.Message}.");
        }
    }

    private static Picture Single(byte[] file, GreyWindow? window = null) =>
        ImageReader.Read(file, 8, window, out _)!.Single();
}
