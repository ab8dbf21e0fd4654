using System.CommandLine;
using System.Text.Json;
using FedActors.CommandLine;
using FedActors.Images.Reading;
using Sdcb.SimdCodecs;
using Sdcb.SimdCodecs.Abstractions;

namespace FedActors.Images;

/// <summary><c>preview</c>: small pictures for a simulation's report. They contain pixels only, and no tags.</summary>
internal static class PreviewCommand
{
    private const int MaxSide = 320;

    public static Command Create(Terminal terminal)
    {
        var images = new Argument<string>("FOLDER|ZIP") { Description = "The images that were encoded." };
        var command = new CommandWithExample(
            "preview",
            "Reads a JSON list of names from standard input. Prints a JSON list of small PNG files, in Base64.",
            """echo '["heart.dcm#2"]' | fedactors-images preview scans""")
        { images };
        command.SetAction(parsed =>
        {
            using var files = new ImageFiles(parsed.GetValue(images)!, excludedOutput: null);
            var names = JsonSerializer.Deserialize<string[]>(Console.OpenStandardInput())!;
            terminal.OutputText.WriteLine(JsonSerializer.Serialize(names.Select(name => PngOf(files, name))));
        });
        return command;
    }

    /// <param name="name">A value of the table's column <c>file</c>.</param>
    /// <returns>Null if the picture is missing or cannot be read.</returns>
    internal static byte[]? PngOf(ImageFiles files, string name)
    {
        var file = Find(files, name);
        var frame = 1;
        if (file is null && name.LastIndexOf('#') is > 0 and var mark && int.TryParse(name[(mark + 1)..], out frame))
            file = Find(files, name[..mark]);
        try
        {
            var pictures = file is null ? null : ImageReader.Read(files.Read(file), MaxSide, window: null, out _);
            return pictures?.ElementAtOrDefault(frame - 1) is { } picture ? PngOf(picture) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or NotSupportedException
            || ImageReader.IsDamage(e))
        {
            return null;
        }
    }

    // If a zip was encoded alone, the names do not begin with the zip.
    private static string? Find(ImageFiles files, string name)
    {
        if (files.Names.Contains(name))
            return name;
        if (files.Names.Where(text => text.EndsWith($".zip/{name}", StringComparison.Ordinal)).ToList() is [var only])
            return only;
        return null;
    }

    private static byte[] PngOf(Picture picture)
    {
        var scale = Math.Min(1, (double)MaxSide / Math.Max(picture.Width, picture.Height));
        var small = picture.Resize((int)Math.Ceiling(scale * picture.Width), (int)Math.Ceiling(scale * picture.Height));
        return ImageCodecs.Encode(
            Array.ConvertAll(small.Values, value => (byte)Math.Clamp(MathF.Round(255 * value), 0, 255)),
            small.Width, small.Height, small.Channels == 1 ? PixelFormat.Gray8 : PixelFormat.Rgb24, ImageFormat.Png);
    }
}
