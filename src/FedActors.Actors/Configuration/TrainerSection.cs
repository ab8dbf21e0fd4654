using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;

namespace FedActors.Actors.Configuration;

/// <summary>
/// Reads the description of a hospital's own training program: <c>node.hospital.trainers.NAME</c>, or
/// <c>job.data.trainer</c> of a simulation.
/// </summary>
public static class TrainerSection
{
    /// <param name="reader">The section. Receives the faults.</param>
    /// <param name="name">The name that jobs use.</param>
    public static TrainerProgram Read(HoconReader reader, string name)
    {
        var folder = reader.Folder;
        var (command, meets) = (reader.Texts("command").ToImmutableArray(), reader.FilePath("folder", ""));
        if (command.IsEmpty == (meets.Length == 0))
            reader.Report(command.IsEmpty ? FaultNumber.MissingKey : FaultNumber.NotAllowedTogether,
                command.IsEmpty
                    ? "Nothing says how the program starts."
                    : "The node cannot both start the program and wait for the hospital to start it.", "command",
                "Write command = [python3, train.py]. "
                + "If you start the program yourself, for example on a GPU server, write folder = \"DIR\" instead.");
        // By default, the program consists of the files that the command names.
        var files = reader.Has("files")
            ? reader.Texts("files").ToImmutableArray()
            : [.. command.Where(word => !Path.IsPathRooted(word) && File.Exists(Path.Combine(folder, word)))];
        foreach (var file in files.Where(file => !File.Exists(Path.Combine(folder, file))))
            reader.Report(FaultNumber.DataFileMissing, $"There is no file '{file}'.", "files",
                "List the files of the program. Relative names start at the folder of this file.");
        foreach (var outside in files.Where(file => Path.IsPathRooted(file) || file.Split('/', '\\').Contains("..")))
            reader.Report(FaultNumber.ValueOutOfRange, $"'{outside}' is not below the folder of this file.", "files",
                "Put the program's files beside this file, or below its folder.");
        var program = new TrainerProgram(name, command, $"{reader.File}: {reader.PathOf()}")
        {
            Folder = folder,
            Files = files,
            Start = reader.FilePath("start", ""),
            Sha256 = Sum(reader),
            Meets = meets,
            Reads = [.. reader.Texts("reads").Select(path => Path.Combine(folder, path))],
            Gpus = (int)reader.Integer("gpus", 0, 64, 0),
            Patience = reader.Duration("patience", TimeSpan.FromSeconds(1), TimeSpan.FromDays(7),
                TimeSpan.FromMinutes(10)),
        };
        reader.Done();
        return program;
    }

    private static Digest? Sum(HoconReader reader)
    {
        var text = reader.Text("sha256", "");
        if (text.Length == 0)
            return null;
        if (Digest.TryParse(text, out var sum))
            return sum;
        reader.Report(FaultNumber.WrongType, "The value is not a SHA-256.", "sha256", "Write 64 hex digits.");
        return null;
    }
}
