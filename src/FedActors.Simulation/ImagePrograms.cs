using System.Collections.Immutable;
using System.ComponentModel;
using System.Diagnostics;
using System.Text.Json;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Data.Programs;

namespace FedActors.Simulation;

/// <summary>The programs that read images. They are not part of <c>fedactors</c>, because they need 500 MB.</summary>
internal static class ImagePrograms
{
    private const long LargestImage = 1 << 20;                                  // bytes; the report contains the file

    /// <summary><c>fedactors-torch</c>, which trains networks.</summary>
    /// <param name="job">The job file, for the error.</param>
    /// <exception cref="FaultException">FA-4050: the program is not there.</exception>
    public static TrainerProgram Torch(string job) => Find("Torch", $"{job}: job.model.kind")
        ?? throw new FaultException(new Fault(FaultNumber.TrainerMissing,
            "This model needs the program fedactors-torch, which is not there.", $"{job}: job.model.kind",
            "Build it: dotnet build -c Release src/FedActors.Torch. Or name it in job.data.trainer."));

    /// <summary>A small picture of each image, from <c>fedactors-images</c>. Without this program, small files stand
    /// for themselves. The picture of another file is empty.</summary>
    /// <param name="folders">The program looks in the first one.</param>
    public static IReadOnlyList<SeenImage> Previews(
        string[] names, ImmutableArray<string> folders, CancellationToken cancel)
    {
        var previews = names.Length > 0 && Find("Images", "") is { } program
            ? Ask<byte[]?>(program, ["preview", Path.GetFullPath(folders[0])], names, cancel)
            : null;
        return [.. names.Select((name, i) => new SeenImage(previews?[i] ?? FileOf(name), []))];

        byte[] FileOf(string name) =>
            folders.Select(folder => Path.Combine(folder, name)).FirstOrDefault(File.Exists) is { } path
            && new FileInfo(path).Length <= LargestImage ? File.ReadAllBytes(path) : [];
    }

    /// <summary>Gives a list of files to a command, and reads one answer for each. Null if the command fails.</summary>
    public static T[]? Ask<T>(TrainerProgram program, string[] command, string[] files, CancellationToken cancel)
    {
        try
        {
            using var process = Process.Start(
                new ProcessStartInfo(program.Command[0], [.. program.Command[1..], .. command])
                {
                    WorkingDirectory = program.Folder,
                    RedirectStandardInput = true,
                    RedirectStandardOutput = true,
                })!;
            using var cancelled = cancel.Register(() => process.Kill(entireProcessTree: true));
            process.StandardInput.Write(JsonSerializer.Serialize(files));
            process.StandardInput.Close();
            return JsonSerializer.Deserialize<T[]>(process.StandardOutput.BaseStream);
        }
        catch (Exception e) when (e is Win32Exception or IOException or JsonException)
        {
            cancel.ThrowIfCancellationRequested();
            return null;
        }
    }

    // Looks in this program's own folder, then in the folder of the project. All programs are built and installed in
    // folders such as FedActors.Cli and FedActors.Torch.
    private static TrainerProgram? Find(string project, string where)
    {
        var (own, name) = (AppContext.BaseDirectory, project.ToLowerInvariant());
        var ownProject = own.Split(Path.DirectorySeparatorChar)
            .LastOrDefault(part => part.StartsWith("FedActors.", StringComparison.Ordinal));
        string[] folders =
            [own, ownProject is null ? own : own.Replace(ownProject, $"FedActors.{project}", StringComparison.Ordinal)];
        var file = $"fedactors-{name}.dll";
        if (folders.FirstOrDefault(one => File.Exists(Path.Combine(one, file))) is not { } folder)
            return null;
        return new TrainerProgram(name, [DotnetRuntime.Program, Path.Combine(folder, file)], where)
        {
            Folder = folder,
            Reads = [folder, DotnetRuntime.Folder],
        };
    }
}
