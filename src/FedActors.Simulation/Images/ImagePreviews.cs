using System.Collections.Immutable;
using System.ComponentModel;
using System.Diagnostics;
using System.Text.Json;

namespace FedActors.Simulation.Images;

/// <summary>Small pictures for a report. They come from <c>fedactors-images</c>, which is a program of its own.
/// </summary>
internal static class ImagePreviews
{
    private const long MaxImageBytes = 1 << 20;                                  // bytes; the report contains the file

    /// <summary>A small picture of each image. Without the program, small files stand for themselves. The picture of
    /// another file is empty.</summary>
    /// <param name="folders">The program looks in the first one.</param>
    public static IReadOnlyList<byte[]> Create(
        string[] names, ImmutableArray<string> folders, CancellationToken cancellationToken)
    {
        byte[]?[]? previews = null;
        if (names.Length > 0 && FindProgram() is { } program)
            previews = Ask(program, Path.GetFullPath(folders[0]), names, cancellationToken);
        return [.. names.Select((name, i) => previews?[i] ?? ReadSmallFile(name, folders))];
    }

    private static byte[] ReadSmallFile(string name, ImmutableArray<string> folders)
    {
        var path = folders.Select(folder => Path.Combine(folder, name)).FirstOrDefault(File.Exists);
        if (path is null || new FileInfo(path).Length > MaxImageBytes)
            return [];
        return File.ReadAllBytes(path);
    }

    // Null if the program fails.
    private static byte[]?[]? Ask(string program, string folder, string[] names, CancellationToken cancellationToken)
    {
        var start = new ProcessStartInfo(DotnetRuntime.Program, [program, "preview", folder])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        try
        {
            using var process = Process.Start(start)!;
            using var cancelled = cancellationToken.Register(() => process.Kill(entireProcessTree: true));
            process.StandardInput.Write(JsonSerializer.Serialize(names));
            process.StandardInput.Close();
            return JsonSerializer.Deserialize<byte[]?[]>(process.StandardOutput.BaseStream);
        }
        catch (Exception e) when (e is Win32Exception or IOException or JsonException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return null;
        }
    }

    // All programs are built and installed in folders such as FedActors.Cli and FedActors.Images.
    private static string? FindProgram()
    {
        var own = AppContext.BaseDirectory;
        List<string> folders = [own];
        var project = own.Split(Path.DirectorySeparatorChar)
            .LastOrDefault(part => part.StartsWith("FedActors.", StringComparison.Ordinal));
        if (project is not null)
            folders.Add(own.Replace(project, "FedActors.Images", StringComparison.Ordinal));
        return folders.Select(folder => Path.Combine(folder, "fedactors-images.dll")).FirstOrDefault(File.Exists);
    }
}
