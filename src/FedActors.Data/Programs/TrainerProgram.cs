using System.Collections.Immutable;
using FedActors.Data.Processes;
using FedActors.Protocol.Identity;

namespace FedActors.Data.Programs;

/// <summary>
/// A hospital's own program that trains models. <c>docs/trainers.md</c> describes how a node talks to it.
/// </summary>
/// <param name="Name">The name that jobs use.</param>
/// <param name="Command">The program and its arguments. Empty if the hospital starts the program itself, for example on
/// a GPU server.</param>
/// <param name="Where">The file and the key that describe the program, for error messages.</param>
public sealed record TrainerProgram(string Name, ImmutableArray<string> Command, string Where)
{
    /// <summary>The folder of the file that describes the program. <see cref="Files"/> start there.</summary>
    public string Folder { get; init; } = "";

    /// <summary>The files of the program, as relative paths. Their SHA-256 identifies the program. The program runs on
    /// a copy of these files, so that nobody can change them meanwhile.</summary>
    public ImmutableArray<string> Files { get; init; } = [];

    /// <summary>The SHA-256 of each version of the files that the hospital has agreed to run. Null only in a
    /// simulation, which runs any version.</summary>
    public ImmutableArray<Digest>? Approved { get; init; }

    /// <summary>Environment variables for the program, by name.</summary>
    public ImmutableSortedDictionary<string, string> Environment { get; init; } =
        ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>The memory that the program's processes may use together, in MB. Null: three quarters of the machine's
    /// memory.</summary>
    public int? MemoryMegabytes { get; init; }

    /// <summary>How many processes and threads the program may have together.</summary>
    public int Processes { get; init; } = PythonEnvironment.DefaultProcesses;

    /// <summary>For a program that the hospital starts itself: the folder where node and program meet.</summary>
    public string Meets { get; init; } = "";

    /// <summary>More folders that the program may read, for example its Python environment.</summary>
    public ImmutableArray<string> Reads { get; init; } = [];

    /// <summary>How many GPUs the program uses. It has them for itself while it runs.</summary>
    public int Gpus { get; init; }

    /// <summary>The node ends a program that makes no progress for this time.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Whether the hospital starts the program itself.</summary>
    public bool IsAttached => Command.IsEmpty;

    /// <summary>What the sandbox and the limits need of these settings.</summary>
    internal PythonEnvironment Limits => new(Name, Python: "", Where)
    {
        Gpus = Gpus,
        Memory = (long?)MemoryMegabytes << 20,
        Processes = Processes,
        Reads = Reads,
        Variables = Environment,
    };

    /// <summary>Whether the hospital has agreed to run this version of the files. A program without files is installed
    /// software, which has no version to approve.</summary>
    public bool Approves(Digest version) => Files.IsEmpty || Approved is not { } approved || approved.Contains(version);

    /// <summary>A sentence if this machine has GPUs, and the program sees none of them; else null.</summary>
    public string? DescribeHiddenGpus() => DescribeHiddenGpus(GpuPool.FindOnThisMachine());

    internal string? DescribeHiddenGpus(GpuPool pool)
    {
        if (Gpus > 0 || IsAttached || pool.Cards.IsEmpty)
            return null;
        var cards = pool.Cards.Length == 1 ? "a GPU" : $"{pool.Cards.Length} GPUs";
        return $"This machine has {cards}, but the training program '{Name}' sees none, because its setting gpus is 0. "
            + "To give it one, write gpus = 1 beside its command.";
    }
}
