using System.Collections.Immutable;

namespace FedActors.Data.Processes;

/// <summary>A Python that the hospital's operator has installed, with the limits of the processes that run in it.
/// </summary>
/// <param name="Name">The name that jobs use.</param>
/// <param name="Python">The interpreter: a full path, or a name in the node's PATH.</param>
/// <param name="Where">The file and the key that declare the environment, for error messages.</param>
public sealed record PythonEnvironment(string Name, string Python, string Where)
{
    /// <summary>The default of <see cref="Processes"/>. PyTorch starts some threads for each core.</summary>
    public const int DefaultProcesses = 8192;

    /// <summary>How many GPUs a job uses. It has them for itself while its process runs.</summary>
    public int Gpus { get; init; }

    /// <summary>The memory of a job's processes, in bytes. Null: three quarters of the machine's memory.</summary>
    public long? Memory { get; init; }

    /// <summary>How many processes and threads a job may have together.</summary>
    public int Processes { get; init; } = DefaultProcesses;

    /// <summary>The node ends a process that makes no progress for this time.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>More folders that the processes may read.</summary>
    public ImmutableArray<string> Reads { get; init; } = [];

    /// <summary>Environment variables, by name.</summary>
    public ImmutableSortedDictionary<string, string> Variables { get; init; } =
        ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>Whether jobs are refused on a machine that has no sandbox.</summary>
    public bool RequiresSandbox { get; init; } = true;

    /// <summary>The researcher's own Python: <c>FEDACTORS_PYTHON</c>, or else <c>python3</c>.</summary>
    public static PythonEnvironment FindLocal()
    {
        const string Variable = "FEDACTORS_PYTHON";
        var python = Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } named ? named : "python3";
        return new PythonEnvironment("default", python, Variable) { RequiresSandbox = false };
    }
}
