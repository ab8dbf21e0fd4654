using System.Collections.Immutable;

namespace FedActors.Runners.Processes;

/// <summary>A Python that the hospital's operator has installed, with the limits of the processes that run in it.
/// </summary>
/// <param name="Name">The name that jobs use.</param>
/// <param name="Python">The interpreter: a full path, or a name in the node's PATH.</param>
/// <param name="Where">The file and the key that declare the environment, for error messages.</param>
public sealed record PythonEnvironment(string Name, string Python, string Where)
{
    /// <summary>The default of <see cref="Processes"/>. PyTorch starts some threads for each core.</summary>
    public const int DefaultProcesses = 8192;

    /// <summary>How many GPUs a job uses. It keeps them until another program waits.</summary>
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
        ImmutableSortedDictionary<string, string>.Empty.WithComparers(StringComparer.Ordinal);

    /// <summary>Whether jobs are refused on a machine that has no sandbox.</summary>
    public bool RequiresSandbox { get; init; } = true;

    /// <summary>Whether several programs may use a GPU at once, as the hospitals of a simulation do.</summary>
    internal bool SharesGpus { get; init; }

    /// <summary>Whether a network must not fall back to the CPU. A simulation only takes a GPU that it finds.</summary>
    internal bool RequiresGpu => Gpus > 0 && !SharesGpus;

    /// <summary>The folder with the Python module <c>fedactors</c>.</summary>
    internal static string Modules { get; } = Path.Combine(AppContext.BaseDirectory, "python");

    /// <summary>The researcher's own Python: <c>FEDACTORS_PYTHON</c>, or else <c>python3</c>. It finds the packages
    /// that their own programs find, and uses a GPU if there is one.</summary>
    public static PythonEnvironment FindLocal()
    {
        const string Variable = "FEDACTORS_PYTHON";
        string[] names = ["PYTHONPATH", "PYTHONUSERBASE", "OMP_NUM_THREADS"];
        var variables = names.Where(name => Read(name) is not null).ToDictionary(name => name, name => Read(name)!);
        if (OperatingSystem.IsLinux())
            variables.TryAdd("PYTHONUSERBASE", $"{Read("HOME")}/.local");
        var folders = variables.GetValueOrDefault("PYTHONPATH", "").Split(Path.PathSeparator)
            .Append($"{variables.GetValueOrDefault("PYTHONUSERBASE")}/lib");
        return new PythonEnvironment("default", Read(Variable) ?? "python3", Variable)
        {
            RequiresSandbox = false,
            Gpus = Math.Min(1, GpuPool.FindOnThisMachine().ListUsable().Count),
            SharesGpus = true,
            Reads = [.. folders.Where(folder => Path.IsPathRooted(folder) && Directory.Exists(folder))],
            Variables = variables.ToImmutableSortedDictionary(StringComparer.Ordinal),
        };

        static string? Read(string name) => Environment.GetEnvironmentVariable(name) is [_, ..] value ? value : null;
    }

    /// <summary>The full path of the interpreter; null if it does not exist.</summary>
    public string? FindPython()
    {
        if (Path.GetFileName(Python) != Python)
            return File.Exists(Python) ? Path.GetFullPath(Python) : null;
        string[] endings = OperatingSystem.IsWindows() ? ["", ".exe"] : [""];
        return Environment.GetEnvironmentVariable("PATH")?.Split(Path.PathSeparator)
            .SelectMany(folder => endings.Select(ending => Path.Combine(folder, Python + ending)))
            .FirstOrDefault(File.Exists);
    }

    /// <summary>Replaces the node's variables, which can hold secrets, with those of a new process.</summary>
    internal void SetVariables(IDictionary<string, string?> variables, GpuLock? gpus)
    {
        var systemPath = OperatingSystem.IsWindows() ? variables["PATH"] : "/usr/local/bin:/usr/bin:/bin";
        if (!OperatingSystem.IsWindows())                                       // its programs need many of them
            variables.Clear();
        variables["PATH"] = $"{Path.GetDirectoryName(Python)}{Path.PathSeparator}{systemPath}";
        variables["LANG"] = "C.UTF-8";
        variables["PYTHONPATH"] = Modules;
        variables["PYTHONDONTWRITEBYTECODE"] = "1";
        // The node's own folders stay first in both search paths, so that the process finds the module fedactors.
        foreach (var (name, value) in Variables)
            variables[name] = name is "PATH" or "PYTHONPATH" ? $"{variables[name]}{Path.PathSeparator}{value}" : value;
        variables["CUDA_DEVICE_ORDER"] = "PCI_BUS_ID";
        variables["CUDA_VISIBLE_DEVICES"] = gpus?.Visible ?? "";
    }
}
