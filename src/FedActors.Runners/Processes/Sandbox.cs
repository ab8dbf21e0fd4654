//  What a training program can reach on Linux
//      Bubblewrap (bwrap) starts it with its own network, processes and folders. The program sees the system's
//      programs, its Python environment, the workspace and the folders that the hospital's settings name. It
//      writes to the copy of its files, its results, its job's folder and a scratch folder. It sees nothing else: no
//      keys, no ledgers, no other patients, no other jobs, no home folders.
//  Kernel:   the program cannot create user namespaces, and SystemCallFilter refuses calls that it does not need.
//  Source:   github.com/containers/bubblewrap

using System.ComponentModel;
using System.Diagnostics;

namespace FedActors.Runners.Processes;

/// <summary>Builds the bubblewrap command line that runs a command in a sandbox.</summary>
internal static class Sandbox
{
    /// <summary>The scratch folder, as the program sees it.</summary>
    public const string Scratch = "/tmp";

    private const string SharedMemory = "/dev/shm";

    private static readonly string[] RootSymlinks = ["bin", "sbin", "lib", "lib32", "lib64"];

    // Nothing else of /etc: it can contain the node's settings.
    private static readonly string[] ReadableEtcEntries =
    [
        "ld.so.cache", "ld.so.conf", "ld.so.conf.d", "alternatives", "passwd", "group", "nsswitch.conf",
        "localtime", "fonts", "python3", "OpenCL",
    ];

    // When the first process ends, the kernel ends all others. Bubblewrap's own would wait for them. The program itself
    // cannot be the first, because it would have to collect orphans and would ignore signals.
    private static readonly string[] FirstProcess = ["sh", "-c", "\"$@\"; exit $?", "sh"];

    // Bubblewrap has these options from version 0.8. Some containers do not allow the first two.
    private static readonly string[] NoNamespaceOptions = ["--unshare-user", "--disable-userns"];
    private static readonly Lazy<bool> CanRunBubblewrap = new(() => OperatingSystem.IsLinux() && SupportsOptions([]));
    private static readonly Lazy<bool> CanDisableNamespaces = new(() => SupportsOptions(NoNamespaceOptions));
    private static readonly Lazy<bool> CanLimitTmpfs =
        new(() => SupportsOptions(["--size", "4096", "--tmpfs", SharedMemory]));
    private static readonly Lazy<bool> CanFilterSystemCalls = new(TryFilter);

    /// <summary>Whether this machine can run a program in a sandbox.</summary>
    public static bool IsAvailable => CanRunBubblewrap.Value;

    /// <summary>Tells the hospital what this machine's sandbox lacks; null if that affects no job.</summary>
    public static string? DescribeMissingIsolation(PythonEnvironment environment)
    {
        if (!IsAvailable && !environment.RequiresSandbox)
            return $"Jobs in the environment '{environment.Name}' are not isolated, because bubblewrap (bwrap) is "
                + "missing or does not work here. A script can use the network, and can read and change everything "
                + "that the node's user can, including keys, the privacy ledger and other patients' data.";
        if (!IsAvailable || CanFilterSystemCalls.Value)
            return null;
        var gap = $"The sandbox of the environment '{environment.Name}' does not filter system calls, because seccomp "
            + "does not work here.";
        return CanDisableNamespaces.Value ? gap : $"{gap} A script can also create user namespaces.";
    }

    /// <summary>The command line that runs a command in a sandbox.</summary>
    /// <param name="folders">Options of bubblewrap that add what the command sees beside its environment.</param>
    /// <param name="filterFile">Is overwritten. The sandbox reads it at its start.</param>
    public static string[] WrapCommand(
        PythonEnvironment environment, IEnumerable<string> command, IEnumerable<string> folders, string filterFile)
    {
        List<string> commandLine = [.. ListBaseArguments()];
        if (CanDisableNamespaces.Value)
            commandLine.AddRange(NoNamespaceOptions);
        if (environment.Gpus > 0)
            commandLine.AddRange(Directory.GetFileSystemEntries("/dev", "nvidia*").SelectMany(BindDevice));
        // Limit the size of the tmpfs: its files use memory that no per-process limit counts.
        if (CanLimitTmpfs.Value)
            commandLine.AddRange(["--size", $"{ProcessLimits.ChooseMemory(environment)}"]);
        commandLine.AddRange(["--tmpfs", SharedMemory, "--remount-ro", "/dev", .. folders]);
        foreach (var path in ListEnvironmentPaths(environment.Python).Append(PythonEnvironment.Modules)
            .Concat(environment.Reads))
            commandLine.AddRange(["--ro-bind", path, path]);
        commandLine.AddRange(["--remount-ro", "/", "--as-pid-1"]);
        string[] limitedCommand = [.. FirstProcess, .. ProcessLimits.LimitProcesses(environment), .. command];
        return CanFilterSystemCalls.Value
            ? WithSeccompFilter(commandLine, limitedCommand, filterFile)
            : [.. commandLine, "--", .. limitedCommand];
    }

    /// <summary>The command line for a shell command that can write only to these folders, and sees none of the node's
    /// other files. It gets the folders as <c>$1</c>, <c>$2</c> and so on. Without a sandbox, it runs as it is.
    /// </summary>
    public static string[] ConfineToFolders(string command, string[] folders)
    {
        string[] shell = ["sh", "-c", command, "sh"];
        if (!IsAvailable)
            return [.. shell, .. folders];
        string[] mountPoints = [.. folders.Select((_, index) => $"/folder-{index}")];
        var mounts = folders.Zip(mountPoints).SelectMany(pair => new[] { "--bind", pair.First, pair.Second });
        // A link could lead into /proc or /dev, which the tools do not need.
        string[] hidden = ["--tmpfs", "/proc", "--tmpfs", "/dev"];
        return [.. ListBaseArguments(), .. hidden, .. mounts, "--", .. shell, .. mountPoints];
    }

    // Bubblewrap reads its filter from an open file. A shell opens the file, and then becomes bubblewrap.
    private static string[] WithSeccompFilter(IEnumerable<string> sandbox, string[] command, string file)
    {
        File.WriteAllBytes(file, SystemCallFilter.Build());
        return ["sh", "-c", "exec \"$@\" 3< \"$0\"", file, .. sandbox, "--seccomp", "3", "--", .. command];
    }

    private static IEnumerable<string> ListBaseArguments() =>
    [
        "bwrap", "--unshare-all", "--cap-drop", "ALL", "--ro-bind", "/usr", "/usr",
        .. RootSymlinks.Select(name => new DirectoryInfo($"/{name}")).Where(folder => folder.Exists)
        .SelectMany(folder =>
            folder.LinkTarget is { } target
                ? new[] { "--symlink", target, folder.FullName }
                : ["--ro-bind", folder.FullName, folder.FullName]),
        .. ReadableEtcEntries.SelectMany(name => new[] { "--ro-bind-try", $"/etc/{name}", $"/etc/{name}" }),
        "--ro-bind-try", "/sys", "/sys", "--proc", "/proc", "--dev", "/dev",
    ];

    private static string[] BindDevice(string path) => ["--dev-bind", path, path];

    // Follows the command's symbolic links, and returns the environment of each: a virtual environment, and the Python
    // installation that it was created from.
    private static IEnumerable<string> ListEnvironmentPaths(string command)
    {
        FileSystemInfo? file = Path.IsPathRooted(command) ? new FileInfo(command) : null;
        for (; file is not null; file = file.ResolveLinkTarget(returnFinalTarget: false))
        {
            var prefix = Path.GetDirectoryName(Path.GetDirectoryName(file.FullName));
            if (!file.FullName.StartsWith("/usr/", StringComparison.Ordinal))
                yield return prefix is not null && IsEnvironment(prefix) ? prefix : file.FullName;
        }
    }

    // A bin folder alone is not enough, because a home folder can have one too.
    private static bool IsEnvironment(string prefix) =>
        File.Exists(Path.Combine(prefix, "pyvenv.cfg")) || Directory.Exists(Path.Combine(prefix, "conda-meta"))
        || Directory.Exists(Path.Combine(prefix, "shims"))
        || Directory.Exists(Path.Combine(prefix, "lib"))
            && Directory.EnumerateDirectories(Path.Combine(prefix, "lib"), "python3*").Any();

    private static bool SupportsOptions(string[] options) =>
        Succeeds([.. ListBaseArguments(), .. options, "--", "true"]);

    private static bool TryFilter()
    {
        if (!SystemCallFilter.IsKnown)
            return false;
        try
        {
            var file = Path.GetTempFileName();
            var works = Succeeds(WithSeccompFilter(ListBaseArguments(), ["true"], file));
            File.Delete(file);
            return works;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;                                                       // the hospital gets a warning
        }
    }

    private static bool Succeeds(string[] commandLine)
    {
        try
        {
            var start = new ProcessStartInfo(commandLine[0], commandLine[1..]) { RedirectStandardError = true };
            using var probe = ChildProcess.Start(start);
            probe.StandardError.ReadToEnd();
            probe.WaitForExit();
            return probe.ExitCode == 0;
        }
        catch (Win32Exception)
        {
            return false;                                                       // not installed
        }
    }
}
