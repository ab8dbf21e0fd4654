using System.Collections.Immutable;
using FedActors.Data.Processes;
using FedActors.Data.Programs;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Settings;

namespace FedActors.Data.Sections;

/// <summary>
/// Reads the description of a hospital's own training program: <c>node.hospital.trainers.NAME</c>, or
/// <c>job.data.trainer</c> of a simulation.
/// </summary>
public static class TrainerSection
{
    /// <summary>Reads a trainer of a hospital's node. The node runs only the versions that the section lists.</summary>
    /// <inheritdoc cref="Read"/>
    public static TrainerProgram ReadForNode(ISectionReader reader, string name)
    {
        var program = Read(reader, name);
        return program with { Approved = program.Approved ?? [] };
    }

    /// <summary>Reads the section. Without the key <c>sha256</c>, any version of the program may run.</summary>
    /// <param name="reader">The section. Receives the faults.</param>
    /// <param name="name">The name that jobs use.</param>
    public static TrainerProgram Read(ISectionReader reader, string name)
    {
        var folder = reader.Folder;
        var command = reader.Texts("command").ToImmutableArray();
        var meets = reader.FilePath("folder", "");
        if (command.IsEmpty == (meets.Length == 0))
            reader.Report(command.IsEmpty ? InputFaults.MissingKey : InputFaults.NotAllowedTogether,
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
            reader.Report(InputFaults.DataFileMissing, $"There is no file '{file}'.", "files",
                "List the files of the program. Relative names start at the folder of this file.");
        foreach (var outside in files.Where(file => Path.IsPathRooted(file) || file.Split('/', '\\').Contains("..")))
            reader.Report(InputFaults.ValueOutOfRange, $"'{outside}' is not below the folder of this file.", "files",
                "Put the program's files beside this file, or below its folder.");
        var program = new TrainerProgram(name, command, $"{reader.File}: {reader.PathOf()}")
        {
            Folder = folder,
            Files = files,
            Approved = reader.Has("sha256") ? ReadVersions(reader) : null,
            Environment = EnvironmentSection.ReadVariables(reader.Section("environment")),
            MemoryMegabytes = reader.Has("memory") ? (int)reader.Integer("memory", 64, 1 << 24) : null,
            Processes = (int)reader.Integer("processes", 16, 1 << 22, PythonEnvironment.DefaultProcesses),
            Meets = meets,
            Reads = [.. reader.Texts("reads").Select(path => Path.Combine(folder, path))],
            Gpus = (int)reader.Integer("gpus", 0, 64, 0),
            Timeout = reader.Duration("patience", TimeSpan.FromSeconds(1), TimeSpan.FromDays(7),
                TimeSpan.FromMinutes(10)),
        };
        if (files.IsEmpty && program.Approved is [_, ..])
            reader.Report(InputFaults.NotAllowedTogether, "The program has no files, so no SHA-256 can identify it.",
                "sha256", "Put its files beside this file, and list them in files. Else any version would run.");
        reader.Done();
        return program;
    }

    private static ImmutableArray<Digest> ReadVersions(ISectionReader reader)
    {
        var versions = ImmutableArray.CreateBuilder<Digest>();
        foreach (var text in reader.Texts("sha256"))
        {
            if (Digest.TryParse(text, out var version))
                versions.Add(version);
            else
                reader.Report(InputFaults.WrongType, "An entry is not a SHA-256.", "sha256", "Write 64 hex digits.");
        }
        return versions.ToImmutable();
    }
}
