using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using FedActors.CommandLine;
using FedActors.Core.Results;
using FedActors.Images.Faults;
using FedActors.Images.Reading;
using FedActors.Protocol.Faults;
using static FedActors.Images.Reading.ImageFacts;

namespace FedActors.Images;

/// <summary><c>encode</c>: computes a table of embeddings from a folder or zip of images.</summary>
internal static class EncodeCommand
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(10);

    /// <summary>The program's command line.</summary>
    public static CommandShell CreateShell(Terminal terminal)
    {
        var json = CommandShell.Json();
        var root = new RootCommand("Turns medical images into tables that FedActors can train on.")
        {
            json,
            Create(terminal, json),
            PreviewCommand.Create(terminal),
            WeightsCommand.Create(terminal, json),
        };
        return new CommandShell(terminal, root, "fedactors-images", "The images that were encoded are kept.");
    }

    private static CommandWithExample Create(Terminal terminal, Option<bool> json)
    {
        var options = new Options();
        var command = new CommandWithExample(
            "encode",
            "Turns each image into a row of numbers. An interrupted command continues where it stopped.",
            "fedactors-images encode scans --out scans.parquet")
        {
            options.Images, options.Output, options.Labels, options.Model, options.Window,
            options.Size, options.Mean, options.Deviation,
        };
        command.SetAction((parsed, cancellationToken) =>
        {
            Encode(terminal, options, parsed, parsed.GetValue(json), cancellationToken);
            return Task.FromResult((int)ExitCode.Done);
        });
        return command;
    }

    private static void Encode(
        Terminal terminal, Options options, ParseResult parsed, bool isJson, CancellationToken cancellationToken)
    {
        var started = terminal.Clock.GetTimestamp();
        var (images, path) = (parsed.GetValue(options.Images)!, parsed.GetValue(options.Output)!);
        var labelledFiles = parsed.GetValue(options.Labels) is { } list
            ? LabelCheck.FilesIn(list, needsLabel: true)
            : null;
        using var files = new ImageFiles(images, excludedOutput: path);
        using var encoder = new Encoder(
            parsed.GetValue(options.Model),
            scale => WithScaleOptions(scale, parsed.GetValue(options.Mean), parsed.GetValue(options.Deviation)),
            parsed.GetValue(options.Size));
        var window = ParseWindow(parsed.GetValue(options.Window));
        var result =
            ImageEncoding.Run(
                files, encoder, window, path, CreateProgressReporter(terminal, files.Names.Length), cancellationToken);
        if (result.Rows == 0)
        {
            PrintSummary(terminal.ProgressText, result);
            throw new FaultException(new Fault(ImageFaults.NoImageEncoded,
                $"None of the {files.Names.Length:#,0} files is an image that can be read.", images,
                "Give a folder or zip with JPEG, PNG, TIFF or DICOM files."));
        }
        var check = labelledFiles is null ? null : LabelCheck.Of(LabelCheck.FilesIn(path), labelledFiles);
        var declaration = encoder.Describe(window);
        if (isJson)
        {
            var document = new
            {
                Out = path,
                result.Rows,
                Numbers = encoder.EmbeddingLength,
                Encoder = new { File = encoder.Name, Sha256 = $"{encoder.Sha256}", Declaration = declaration },
                result.Kept,
                BurntIn = result.Encoded.Count(file => file.Facts.HasBurntInText),
                Notes = NotesOf(result),
                result.Skipped,
                Labels = check,
                DurationSeconds = terminal.Clock.GetElapsedTime(started).TotalSeconds,
            };
            terminal.OutputText.WriteLine(JsonSerializer.Serialize(document, ResultJson.Indented));
            return;
        }
        terminal.OutputText.WriteLine(
            $"{path} has {result.Rows:#,0} images with {encoder.EmbeddingLength:#,0} numbers each.");
        terminal.OutputText.WriteLine($"Encoder: {encoder.Name}, SHA-256 {encoder.Sha256}");
        terminal.OutputText.WriteLine($"A dictionary declares it for these numbers as: encoder = \"{declaration}\"");
        PrintSummary(terminal.OutputText, result);
        if (check is not null)
            Tell(terminal.OutputText, check);
    }

    private static void PrintSummary(TextWriter writer, EncodingResult result)
    {
        if (result.Kept > 0)
            writer.WriteLine($"Files kept from an interrupted command: {result.Kept:#,0}");
        foreach (var note in NotesOf(result))
            writer.WriteLine(note);
        if (result.Skipped.Length > 0)
            writer.WriteLine($"Files skipped: {result.Skipped.Length:#,0}");
        foreach (var group in result.Skipped.GroupBy(file => file.Reason).OrderByDescending(group => group.Count()))
            writer.WriteLine(
                $"  {group.Count():#,0} x {group.Key}: {FormatFirstNames([.. group.Select(file => file.File)])}");
    }

    private static void Tell(TextWriter writer, LabelCheck check)
    {
        writer.WriteLine($"Images without a label: {FormatCountAndNames(check.ImagesWithoutLabel)}");
        writer.WriteLine($"Labels without an image: {FormatCountAndNames(check.LabelsWithoutImage)}");
    }

    private static IEnumerable<string> NotesOf(EncodingResult result) =>
        result.Rows == 0 ? [] : ListNotes(result.Encoded);

    private static Action<int> CreateProgressReporter(Terminal terminal, int files)
    {
        var started = terminal.Clock.GetTimestamp();
        var lastPrinted = terminal.Clock.GetTimestamp();
        return done =>
        {
            if (terminal.Clock.GetElapsedTime(lastPrinted) < ProgressInterval || done == files)
                return;
            lastPrinted = terminal.Clock.GetTimestamp();
            var remaining = terminal.Clock.GetElapsedTime(started) * ((double)(files - done) / done);
            terminal.ProgressText.WriteLine(
                $"{done:#,0} of {files:#,0} files, about {Math.Ceiling(remaining.TotalMinutes):#,0} min left");
        };
    }

    private static PixelScale WithScaleOptions(PixelScale scale, string? mean, string? deviation) => scale with
    {
        Mean = ParseNumbers("--mean", mean, _ => true, 1, 3) ?? scale.Mean,
        StandardDeviation = ParseNumbers("--deviation", deviation, number => number > 0, 1, 3)
            ?? scale.StandardDeviation,
    };

    private static GreyWindow? ParseWindow(string? window)
    {
        if (ParseNumbers("--window", window, _ => true, 2) is not [var centre, var width])
            return null;
        if (width > 0)
            return new GreyWindow(centre, width);
        throw CreateUsageFault("--window", window!, "a centre and a width above 0");
    }

    private static float[]? ParseNumbers(
        string option, string? text, Func<float, bool> isAllowed, params int[] allowedCounts)
    {
        if (text is null)
            return null;
        var numbers = text.Split(',').Select(part =>
            float.TryParse(part, CultureInfo.InvariantCulture, out var number) && isAllowed(number)
                ? number
                : throw CreateUsageFault(option, text, "numbers with commas between them")).ToArray();
        return allowedCounts.Contains(numbers.Length)
            ? numbers
            : throw CreateUsageFault(option, text, $"{string.Join(" or ", allowedCounts)} numbers");
    }

    private static FaultException CreateUsageFault(string option, string text, string expected) =>
        new(new Fault(InputFaults.Usage,
        $"'{option} {text}': the value must be {expected}.", "command line", "See 'fedactors-images encode --help'."));

    private sealed class Options
    {
        public Argument<string> Images { get; } = new("FOLDER|ZIP")
        {
            Description = "JPEG, PNG, TIFF and DICOM files, also in subfolders and in zips.",
        };

        public Option<string> Output { get; } = new("--out")
        {
            Description = "The table: a column file, the encoder's numbers in f1, f2 and so on, and a column encoder.",
            HelpName = "FILE.parquet",
            Required = true,
        };

        public Option<string?> Labels { get; } = new("--labels")
        {
            Description = "The list of labels, with a column file. The command names images without a label, and "
                + "labels without an image.",
            HelpName = "FILE.csv",
        };

        public Option<string?> Model { get; } = new("--model")
        {
            Description = "The encoder. Default: a ResNet-18 that was trained with photographs.",
            HelpName = "ENCODER.onnx",
        };

        public Option<string?> Window { get; } = new("--window")
        {
            Description = "The greys to show, for images with more than 8 bits, for example -600,1500 for lungs in CT. "
                + "Default: each image's own.",
            HelpName = "CENTRE,WIDTH",
        };

        public Option<int?> Size { get; } = new("--size")
        {
            Description = "Width and height for an encoder that takes images of any size. Default: 224.",
            HelpName = "PIXELS",
        };

        public Option<string?> Mean { get; } = new("--mean")
        {
            Description = "What the encoder expects to be subtracted from each pixel. Black is 0 and white is 1. "
                + "Default with --model: 0.485,0.456,0.406.",
            HelpName = "NUMBERS",
        };

        public Option<string?> Deviation { get; } = new("--deviation")
        {
            Description = "What it expects each pixel to be divided by afterwards. "
                + "Default with --model: 0.229,0.224,0.225.",
            HelpName = "NUMBERS",
        };
    }
}
