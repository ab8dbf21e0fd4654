//  What a training program can reach on Linux
//      Bubblewrap (bwrap) starts it with its own network, processes and folders. The program sees the system's
//      programs, its Python environment, the trainer's folder and the folders that the hospital's settings name. It
//      writes to its results, its job's folder and a scratch folder. The program sees nothing else: no keys, no
//      ledgers, no other patients, no other jobs, no home folders.
//  Source:   github.com/containers/bubblewrap

using System.ComponentModel;
using System.Diagnostics;
using FedActors.Core.Jobs;

namespace FedActors.Data.Programs;

/// <summary>Puts a command into a sandbox.</summary>
internal static class Sandbox
{
    /// <summary>The trainer's folder, as the program sees it.</summary>
    public const string Folder = "/trainer";

    /// <summary>The scratch folder, as the program sees it.</summary>
    public const string Scratch = "/tmp";

    private static readonly string[] Links = ["bin", "sbin", "lib", "lib32", "lib64"];

    // Nothing else of /etc: it can contain the node's settings.
    private static readonly string[] Settings =
    [
        "ld.so.cache", "ld.so.conf", "ld.so.conf.d", "alternatives", "passwd", "group", "nsswitch.conf",
        "localtime", "fonts", "python3", "OpenCL",
    ];

    private static readonly Lazy<bool> Works = new(Try);

    /// <summary>Whether this machine can run a program in a sandbox.</summary>
    public static bool IsHere => Works.Value;

    /// <summary>The command line that runs a command in a sandbox.</summary>
    /// <param name="command">The program's full path, and its arguments.</param>
    /// <param name="folder">The trainer's folder.</param>
    /// <param name="job">The job's lasting folder, relative to the trainer's folder.</param>
    public static IEnumerable<string> Around(
        TrainerProgram program, string folder, string job, IReadOnlyList<string> command) =>
    [
        .. System(),
        .. program.Gpus == 0 ? [] : Directory.GetFileSystemEntries("/dev", "nvidia*").SelectMany(Device),
        "--bind", Path.Combine(folder, ProgramProcess.Scratch), Scratch,
        "--ro-bind", folder, Folder,
        .. ProgramProcess.Writable.SelectMany(name =>
            new[] { "--bind", Path.Combine(folder, name), $"{Folder}/{name}" }),
        // An empty folder hides the folders of the other jobs.
        "--tmpfs", $"{Folder}/{JobFolders.Jobs}",
        "--bind", Path.Combine(folder, job), $"{Folder}/{job}",
        "--remount-ro", $"{Folder}/{JobFolders.Jobs}",
        .. PlacesOf(command[0]).Append(ProgramProcess.PythonModules).Concat(program.Reads)
            .SelectMany(path => new[] { "--ro-bind", path, path }),
        "--chdir", $"{Folder}/{ProgramProcess.Program}",
        "--", .. command,
    ];

    private static IEnumerable<string> System() =>
    [
        "bwrap", "--unshare-all", "--cap-drop", "ALL", "--ro-bind", "/usr", "/usr",
        .. Links.Select(name => new DirectoryInfo($"/{name}")).Where(folder => folder.Exists).SelectMany(folder =>
            folder.LinkTarget is { } target
                ? new[] { "--symlink", target, folder.FullName }
                : ["--ro-bind", folder.FullName, folder.FullName]),
        .. Settings.SelectMany(name => new[] { "--ro-bind-try", $"/etc/{name}", $"/etc/{name}" }),
        "--ro-bind-try", "/sys", "/sys", "--proc", "/proc", "--dev", "/dev",
    ];

    private static string[] Device(string path) => ["--dev-bind", path, path];

    // The environments that a command belongs to: a virtual environment, and the Python that it was made from.
    private static IEnumerable<string> PlacesOf(string command)
    {
        // Else it is one of the program's own files.
        FileSystemInfo? file = Path.IsPathRooted(command) ? new FileInfo(command) : null;
        for (; file is not null; file = file.ResolveLinkTarget(returnFinalTarget: false))
        {
            var prefix = Path.GetDirectoryName(Path.GetDirectoryName(file.FullName));
            if (!file.FullName.StartsWith("/usr/", StringComparison.Ordinal))
                yield return prefix is not null && IsEnvironment(prefix) ? prefix : file.FullName;
        }
    }

    // A home folder can also have a folder bin.
    private static bool IsEnvironment(string prefix) =>
        File.Exists(Path.Combine(prefix, "pyvenv.cfg")) || Directory.Exists(Path.Combine(prefix, "conda-meta"))
        || Directory.Exists(Path.Combine(prefix, "shims"))
        || Directory.Exists(Path.Combine(prefix, "lib"))
            && Directory.EnumerateDirectories(Path.Combine(prefix, "lib"), "python3*").Any();

    private static bool Try()
    {
        if (!OperatingSystem.IsLinux())
            return false;
        try
        {
            var start =
                new ProcessStartInfo("bwrap", [.. System().Skip(1), "--", "true"]) { RedirectStandardError = true };
            using var test = ChildProcess.Start(start);
            test.StandardError.ReadToEnd();
            test.WaitForExit();
            return test.ExitCode == 0;
        }
        catch (Win32Exception)
        {
            return false;                                                       // not installed
        }
    }
}
