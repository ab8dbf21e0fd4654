using System.IO.Compression;
using DuckDB.NET.Data;
using FedActors.CommandLine;
using FedActors.Images.Reading;
using FedActors.Protocol.Cryptography;
using Sdcb.SimdCodecs;
using Sdcb.SimdCodecs.Abstractions;

namespace FedActors.Images.Tests;

public sealed class EncodeCommandTests
{
    private string _folder = "";
    private string _images = "";
    private string _table = "";
    private string _encoder = "";

    [SetUp]
    public void MakeFolder()
    {
        _folder = Directory.CreateTempSubdirectory("fedactors-images-").FullName;
        _images = Path.Combine(_folder, "images");
        _table = Path.Combine(_folder, "table.parquet");
        _encoder = Path.Combine(_folder, "means.onnx");
        Directory.CreateDirectory(_images);
        File.WriteAllBytes(_encoder, TestEncoder.Means(1, 3, -1, -1));
    }

    [TearDown]
    public void DeleteFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void Each_image_becomes_a_row()
    {
        Save("b.png", 51);
        Save("a/c.png", 255);
        Save("a.dcm", TestDicom.Row("MONOCHROME2", 2, 8, [0, 255, 255, 255], (0x0028_0008, "IS", "2")));
        var (exit, output, error) = Encode();
        Assert.That(exit, Is.Zero, error);
        Assert.That(output, Does.StartWith($"{_table} has 4 images with 3 numbers each."));
        Assert.That(Rows(), Is.EqualTo(new[] { ("a.dcm#1", .5f), ("a.dcm#2", 1f), ("a/c.png", 1f), ("b.png", .2f) }));
    }

    [Test]
    [Platform(Exclude = "Win")]
    public void A_link_to_a_folder_above_is_not_followed()
    {
        Save("a/b.png", 51);
        Directory.CreateSymbolicLink(Path.Combine(_images, "a", "up"), "..");
        Assert.That(Encode().Item1, Is.Zero);
        Assert.That(Rows(), Is.EqualTo(new[] { ("a/b.png", .2f) }));
    }

    [Test]
    public void Copies_of_an_image_are_named()
    {
        Save("a.png", 51);
        Save("b.png", 52);
        Save("c.png", 51);
        Assert.That(Encode().Item2, Does.Contain("Exact copies of another file: 1 (c.png)."));
    }

    [Test]
    public void A_label_finds_the_frames_of_a_file_whose_name_has_a_hash_sign()
    {
        var check = LabelCheck.Of(["case#7.dcm#1", "case#7.dcm#2"], ["case#7.dcm"]);
        Assert.That(check.ImagesWithoutLabel.Concat(check.LabelsWithoutImage), Is.Empty);
    }

    [Test]
    public void Files_that_are_no_images_are_named_and_skipped()
    {
        Save("good.png", 51);
        Save("notes.txt", "A text."u8.ToArray());
        Save("lost.png", File.ReadAllBytes(Path.Combine(_images, "good.png"))[..40]);
        Save("empty.dcm", []);
        Save("new.dcm", TestDicom.OnAServer);
        var (exit, output, _) = Encode();
        Assert.That(exit, Is.Zero);
        Assert.That(Rows(), Has.Length.EqualTo(1));
        Assert.That(output, Does.Contain("Files skipped: 4\n").And.Contain("not an image: empty.dcm, notes.txt\n")
            .And.Match("damaged: .*: lost.png\n")
            .And.Contain("not supported: JPIP, pixels on a server (1.2.840.10008.1.2.4.94): new.dcm\n"));
    }

    [Test]
    public void Images_without_a_label_and_labels_without_an_image_are_counted_and_named()
    {
        Save("both.png", 51);
        Save("unlisted.png", 52);
        Save("blank.png", 53);
        Save("damaged.png", []);
        var labels = Path.Combine(_folder, "labels.csv");
        File.WriteAllText(labels, "file,patient,sick\nboth.png,a,1\ngone.png,b,0\ndamaged.png,c,0\nblank.png,d,\n");
        var (exit, output, error) = Encode(_images, "--labels", labels);
        Assert.That(exit, Is.Zero, error);
        Assert.That(output, Does.Contain("Images without a label: 2 (blank.png, unlisted.png)\n")
            .And.Contain("Labels without an image: 2 (damaged.png, gone.png)\n"));
    }

    [Test]
    public void Images_of_another_size_or_depth_than_most_are_counted_and_named()
    {
        Save("a.dcm", TestDicom.Row("MONOCHROME2", 2, 8, [0, 1]));
        Save("b.dcm", TestDicom.Row("MONOCHROME2", 2, 8, [0, 2]));
        Save("deep.dcm", TestDicom.Row("MONOCHROME2", 2, 12, [0, 3]));
        Save("wide.dcm", TestDicom.Row("MONOCHROME2", 4, 8, [0, 1, 2, 3]));
        Assert.That(Encode().Output, Does.Contain("size than 2 x 1 pixels, which are resized too: 1 (wide.dcm)")
            .And.Contain("depth than 8 bits, which may need a window: 1 (deep.dcm)"));
    }

    [Test]
    public void A_JPEG_that_is_cut_off_anywhere_is_damaged()
    {
        var whole = new DicomFile(TestDicom.File("jpeg-baseline")).Pixels[1];
        Assert.That(ImageReader.Read(whole, 4, null, out _)!.Count(), Is.EqualTo(1));
        for (var length = 20; length < whole.Length - 2; length++)
            Assert.That(() => ImageReader.Read(whole[..length], 4, null, out _), Throws.TypeOf<InvalidDataException>());
    }

    [Test]
    public void A_folder_without_images_is_an_error()
    {
        Save("notes.txt", "A text."u8.ToArray());
        var (exit, _, error) = Encode();
        Assert.That((exit, error), Is.EqualTo((4, error)));
        Assert.That(error, Does.Contain("FA-2060").And.Contain("notes.txt"));
        Assert.That(File.Exists(_table), Is.False);
    }

    [Test]
    public void Images_in_a_zip_are_named_after_it_if_it_lies_in_the_folder()
    {
        Save("scans/1.png", 255);
        ZipFile.CreateFromDirectory(Path.Combine(_images, "scans"), Path.Combine(_images, "march.zip"));
        Encode();
        Assert.That(Rows().Select(row => row.File), Is.EqualTo(new[] { "march.zip/1.png", "scans/1.png" }));
        Encode(Path.Combine(_images, "march.zip"));
        Assert.That(Rows().Select(row => row.File), Is.EqualTo(new[] { "1.png" }));
    }

    [Test]
    public void The_same_images_give_the_same_bytes()
    {
        for (var i = 0; i < 100; i++)
            Save($"{i}.png", i);
        Encode();
        var first = File.ReadAllBytes(_table);
        Encode();
        Assert.That(File.ReadAllBytes(_table), Is.EqualTo(first));
    }

    [Test]
    public void An_interrupted_run_continues_where_it_stopped()
    {
        for (var i = 0; i < 250; i++)
            Save($"{i}.png", i);
        Encode();
        var whole = File.ReadAllBytes(_table);
        File.Delete(_table);

        using var stop = new CancellationTokenSource();
        using var files = new ImageFiles(_images, _table);
        using var encoder = new Encoder(_encoder);
        var done = 0;
        Assert.That(() =>
            ImageEncoding.Run(files, encoder, null, _table, count => { done = count; stop.Cancel(); }, stop.Token),
            Throws.InstanceOf<OperationCanceledException>());
        Assert.That(File.Exists(_table), Is.False);
        Assert.That(ImageEncoding.Run(files, encoder, null, _table, _ => { }, default).Kept,
            Is.EqualTo(done).And.InRange(1, 249));
        Assert.That(Directory.GetFiles(_folder).Select(Path.GetFileName),
            Is.EquivalentTo(new[] { "means.onnx", "table.parquet" }));
        Assert.That(Rows(), Has.Length.EqualTo(250));
        Assert.That(whole, Is.Not.Empty);
    }

    [Test]
    public void Numbers_of_other_settings_are_not_kept()
    {
        for (var i = 0; i < 250; i++)
            Save($"{i}.png", i);
        using var files = new ImageFiles(_images, _table);
        using (var stop = new CancellationTokenSource())
        using (var encoder = new Encoder(_encoder))
            Assert.That(() => ImageEncoding.Run(files, encoder, null, _table, _ => stop.Cancel(), stop.Token),
                Throws.InstanceOf<OperationCanceledException>());
        using var other = new Encoder(_encoder, size: 8);
        Assert.That(ImageEncoding.Run(files, other, null, _table, _ => { }, default).Kept, Is.Zero);
    }

    [Test]
    public void Encoders_may_have_their_channels_last_or_only_one()
    {
        Save("orange.png", ImageCodecs.Encode([255, 102, 0], 1, 1, PixelFormat.Rgb24, ImageFormat.Png));
        File.WriteAllBytes(_encoder, TestEncoder.Means(1, 4, 4, 3));
        Encode();
        Assert.That(Numbers(), Is.EqualTo(new[] { 1, .4f, 0 }).Within(1e-5));
    }

    [Test]
    public void A_model_that_is_no_encoder_is_refused()
    {
        Save("1.png", 1);
        foreach (var (model, reason) in new[]
        {
            (TestEncoder.Nothing(1, 128), "the shape 1 x 128"),
            (TestEncoder.Nothing(1, 3, -1, -1), "No output"),
            ("not a model"u8.ToArray(), "cannot load"),
        })
        {
            File.WriteAllBytes(_encoder, model);
            var (exit, _, error) = Encode();
            Assert.That(exit, Is.EqualTo(4), error);
            Assert.That(error, Does.Contain("FA-2061").And.Contain(reason));
        }
    }

    [TestCaseSource(typeof(TestEncoder), nameof(TestEncoder.ListForbidden))]
    public void An_encoder_that_could_read_a_file_or_keep_state_is_refused(byte[] addition)
    {
        Save("1.png", 1);
        File.AppendAllBytes(_encoder, addition);

        Assert.That(Encode().Error, Does.Contain("FA-2062"));
    }

    [Test]
    public void A_file_with_the_mark_of_the_ORT_format_still_loads_as_the_ONNX_that_was_checked()
    {
        Save("1.png", 1);
        // The name of the producer puts the mark at byte 4.
        File.WriteAllBytes(_encoder, [0x12, 6, .. "..ORTM"u8, .. File.ReadAllBytes(_encoder)]);

        var (exit, _, error) = Encode();

        Assert.That(exit, Is.Zero, error);
    }

    [Test]
    public void NIfTI_files_are_named_as_such()
    {
        byte[] volume = [.. new byte[344], .. "n+1"u8, .. new byte[100]];
        Save("a.nii", volume);
        Save("b.hdr", [.. new byte[4], .. "ni2"u8, .. new byte[533]]);
        using (var packed = new GZipStream(File.Create(Path.Combine(_images, "c.nii.gz")), CompressionMode.Compress))
            packed.Write(volume);

        Assert.That(Encode().Error, Does.Contain("3 x not supported: NIfTI"));
    }

    [Test]
    public void Each_row_names_its_encoder_with_all_options_that_change_its_numbers()
    {
        Save("1.png", 1);
        var declaration =
            $"sha256 {Digest.Of(File.ReadAllBytes(_encoder))} --size 4 --mean 0 --deviation 1 --window -600,1500";

        var (_, output, _) = Encode(_images, "--window", "-600,1500");

        Assert.That(Query($"SELECT encoder, f1 FROM '{_table}'").Single().File, Is.EqualTo(declaration));
        Assert.That(output, Does.Contain($"encoder = \"{declaration}\""));
    }

    [TestCase("chest-x-ray")]
    [TestCase("skin-lesions")]
    public void A_sample_declares_the_default_encoder(string sample)
    {
        using var encoder = new Encoder(null);

        var dictionary = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, $"{sample}.conf"));

        Assert.That(dictionary, Does.Contain($"encoder = \"{encoder.Describe(window: null)}\""));
    }

    [Test]
    public void The_default_encoder_is_the_ResNet_18_that_policies_allow()
    {
        using var encoder = new Encoder(null);
        Assert.That(encoder.Sha256, Is.EqualTo(Encoder.ResNet18));
        Assert.That((encoder.Width, encoder.Height, encoder.EmbeddingLength), Is.EqualTo((224, 224, 960)));
        var defaults = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "policy.conf"));
        Assert.That(defaults, Does.Contain($"allowed-encoders = [{Encoder.ResNet18}]"));
    }

    [Test]
    public void A_window_applies_to_all_greys_with_more_than_8_bits()
    {
        Save("ct.dcm", TestDicom.Row("MONOCHROME2", 1, 12, [424], (0x0028_1052, "DS", "-1024")));
        Save("ct.png", ImageCodecs.Encode([1, 0], 1, 1, PixelFormat.Gray16, ImageFormat.Png));
        var (exit, _, error) = Encode(_images, "--window", "-600.5,1501");
        Assert.That(exit, Is.Zero, error);
        Assert.That(Rows().Select(row => row.Mean), Is.EqualTo(new[] { .50067f, .90133f }).Within(1e-4));
    }

    [TestCase("a.dcm#1", 0f)]
    [TestCase("a.dcm#2", 1f)]
    [TestCase("march.zip/a.dcm#2", 1f)]
    [TestCase("packed#1.png", .2f)]
    [TestCase("a.dcm#3", null)]
    [TestCase("../means.onnx", null)]
    public void A_preview_shows_the_picture_that_a_row_names(string name, float? firstPixel)
    {
        Save("a.dcm", TestDicom.Row("MONOCHROME2", 2, 8, [0, 255, 255, 255], (0x0028_0008, "IS", "2")));
        Save("packed#1.png", 51);
        using var zip = new MemoryStream();
        ZipFile.CreateFromDirectory(_images, zip);
        Save("march.zip", zip.ToArray());
        File.Delete(Path.Combine(_images, "packed#1.png"));

        using var files = new ImageFiles(_images, excludedOutput: null);
        var png = PreviewCommand.PngOf(files, name);

        Assert.That(png is null ? null : ImageReader.Read(png, 2, null, out _)?.Single().Values[0],
            Is.EqualTo(firstPixel));
    }

    private void Save(string name, int grey) =>
        Save(name, ImageCodecs.Encode([(byte)grey], 1, 1, PixelFormat.Gray8, ImageFormat.Png));

    private void Save(string name, byte[] content)
    {
        var path = Path.Combine(_images, name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllBytes(path, content);
    }

    private (int Exit, string Output, string Error) Encode() => Encode(_images);

    private (int Exit, string Output, string Error) Encode(string images, params string[] options)
    {
        var (output, error) = (new StringWriter(), new StringWriter());
        var terminal = new Terminal(Terminal.ConsoleOn(output, plain: true, colours: false),
            Terminal.ConsoleOn(error, plain: true, colours: false), IsLive: false, _ => null, TimeProvider.System);
        var exit = EncodeCommand.CreateShell(terminal).RunAsync(
            ["encode", images, "--out", _table, "--model", _encoder,
                "--mean", "0", "--deviation", "1", "--size", "4", .. options])
            .GetAwaiter().GetResult();
        return (exit, output.ToString(), error.ToString());
    }

    private (string File, float Mean)[] Rows() => Query($"SELECT file, round(f1, 5)::FLOAT FROM '{_table}'");

    private float[] Numbers() =>
        [.. Query($"SELECT file, unnest([f1, f2, f3]) FROM '{_table}'").Select(row => row.Mean)];

    private static (string File, float Mean)[] Query(string sql)
    {
        using var database = new DuckDBConnection("DataSource=:memory:");
        database.Open();
        using var command = database.CreateCommand();
        command.CommandText = sql;
        using var reader = command.ExecuteReader();
        var rows = new List<(string, float)>();
        while (reader.Read())
            rows.Add((reader.GetString(0), reader.GetFloat(1)));
        return [.. rows];
    }
}
