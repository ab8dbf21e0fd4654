//  The processes of a training script
//      The script leads a new process group, and in a sandbox also a new PID namespace. Without a
//      sandbox, a child that left the group is known by the variable FEDACTORS_TRAINER. So the script ends with all of
//      its children, even if no node runs. It can outlive the node: a small file tells the next node its PID and its
//      start time.

using System.Diagnostics;
using System.Text;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Runners.Processes;
using FedActors.Runners.Scripts.Folders;

namespace FedActors.Runners.Scripts;

/// <summary>A running training script.</summary>
internal sealed class ScriptProcess
{
    /// <summary>Folders in the workspace.</summary>
    public const string ScriptFolder = "script", TasksFolder = "tasks", ResultsFolder = "results", DataFolder = "data",
    ScratchFolder = "scratch";
    public const string TestDataFolder = "test-data";

    /// <summary>The script's output.</summary>
    public const string LogFile = "log.txt";

    private const string FolderVariable = "FEDACTORS_TRAINER";
    private const string FolderInSandbox = "/trainer";
    private const string FilterFile = "system-calls.bpf";
    private const string PidFile = "process";
    private const long MaxLogLength = 10_000_000;                                 // bytes
    private static readonly TimeSpan LogCheckInterval = TimeSpan.FromSeconds(2);

    // exec keeps the process id, so the PID file is valid from the start. With the highest OOM score, the kernel kills
    // the script before the node if memory runs out.
    private const string LaunchScript = "{ echo 1000 > /proc/$$/oom_score_adj; } 2> /dev/null; "
        + $"cat /proc/$$/stat > \"$0/{PidFile}\" 2> /dev/null; exec \"$@\" >> \"$0/{LogFile}\" 2>&1 < /dev/null";

    // Without a sandbox, a shell outlives the script, and ends the other processes that have its variable.
    private const string EndChildrenScript = $$"""
        "$@"; code=$?
        for file in $(grep -lsxzF "{{FolderVariable}}=${{FolderVariable}}" /proc/[0-9]*/environ); do
          id=${file#/proc/}; id=${id%/environ}; [ "$id" = $$ ] || kill -9 "$id" 2> /dev/null
        done
        exit $code
        """;

    private readonly Process _process;
    private readonly string _folder;
    private readonly GpuLock? _gpus;

    private ScriptProcess(Process process, string folder, GpuLock? gpus)
    {
        _process = process;
        _folder = folder;
        _gpus = gpus;
        _ = KeepLogShortAsync();
    }

    /// <summary>The folders of the workspace that the script of each job can write to.</summary>
    public static string[] WritableFolders { get; } = [ScriptFolder, ResultsFolder];

    public bool HasExited => _process.HasExited;

    /// <summary>How the script ended, for a log.</summary>
    public string ExitDescription
    {
        get
        {
            try
            {
                return $"exited with code {_process.ExitCode}";
            }
            catch (InvalidOperationException)
            {
                return "ended";                                                 // an earlier node started it
            }
        }
    }

    /// <summary>FA-4057 if the node has ended the script because of a limit; otherwise null.</summary>
    public Fault? ExceededLimit { get; private set; }

    /// <summary>Starts a job's script in a new copy of its files, as soon as it has its GPUs.</summary>
    /// <exception cref="IOException">A file cannot be copied.</exception>
    public static async Task<ScriptProcess> StartAsync(
        ScriptJob job, ScriptWorkspace workspace, CancellationToken cancellationToken)
    {
        foreach (var name in (string[])[.. WritableFolders, TasksFolder, ScratchFolder, job.Folder])
            Directory.CreateDirectory(Path.Combine(workspace.Folder, name));
        await CopyFilesAsync(job, workspace);
        var environment =
            workspace.Environment with { Python = workspace.Environment.FindPython() ?? workspace.Environment.Python };
        var gpus = environment.Gpus == 0
            ? null
            : await GpuLock.TakeAsync(environment, workspace.Gpus, cancellationToken);
        return Start(job, environment, workspace.Folder, gpus);
    }

    private static async Task CopyFilesAsync(ScriptJob job, ScriptWorkspace workspace)
    {
        var folder = Path.Combine(workspace.Folder, ScriptFolder);
        await UntrustedFiles.RenewFolderAsync(folder);
        foreach (var file in job.Files)
        {
            var copy = new FileInfo(Path.Combine(folder, ScriptFiles.PathOf(file)));
            copy.Directory!.Create();
            var content = workspace.ReadFile(file) ?? throw new IOException($"'{file.Name}' is missing or damaged.");
            await File.WriteAllBytesAsync(copy.FullName, content);
        }
    }

    private static ScriptProcess Start(ScriptJob job, PythonEnvironment environment, string folder, GpuLock? gpus)
    {
        var commandLine = Sandbox.IsAvailable
            ? WrapInSandbox(environment, job, folder)
            : [environment.Python, job.Script.Run];
        if (OperatingSystem.IsLinux() && !Sandbox.IsAvailable)
            commandLine = ["sh", "-c", EndChildrenScript, "sh", .. commandLine];
        if (!OperatingSystem.IsWindows())
            commandLine = ["sh", "-c", LaunchScript, folder, .. commandLine];
        if (OperatingSystem.IsLinux())
            commandLine = ["setsid", .. commandLine];
        var start = new ProcessStartInfo(commandLine[0], commandLine[1..]);
        // The programs that build the sandbox run outside it. They must not find a library among the script's files.
        start.WorkingDirectory = Sandbox.IsAvailable ? folder : Path.Combine(folder, ScriptFolder);
        environment.SetVariables(start.Environment, gpus);
        SetFolders(start.Environment, folder);
        start.RedirectStandardOutput = start.RedirectStandardError = OperatingSystem.IsWindows();
        var process = gpus is null ? StartChild() : gpus.Start(StartChild);
        if (OperatingSystem.IsWindows())
            ChildProcess.AppendOutput(process, Path.Combine(folder, LogFile));
        var running = new ScriptProcess(process, folder, gpus);
        running.Watch(environment);
        return running;

        Process StartChild() => ChildProcess.Start(start);
    }

    /// <summary>From now on, ends the script if it exceeds the limits of its environment.</summary>
    public void Watch(PythonEnvironment environment)
    {
        if (OperatingSystem.IsLinux())
            _ = WatchAsync(environment);
    }

    /// <summary>Whether a node has started a script in this folder, and has not ended it.</summary>
    public static bool HasPidFile(string folder) => File.Exists(Path.Combine(folder, PidFile));

    /// <summary>The script that an earlier node started in this folder, if it still runs.</summary>
    public static ScriptProcess? Find(string folder)
    {
        if (ProcessStatus.Read(Path.Combine(folder, PidFile)) is not { } recorded)
            return null;
        var current = ProcessStatus.Read($"/proc/{recorded.Id}/stat");
        if (current is null || current.HasEnded || current.Start != recorded.Start)
            return null;
        try
        {
            return new ScriptProcess(Process.GetProcessById(current.Id), folder, null);
        }
        catch (ArgumentException)
        {
            return null;                                                        // it ended just now
        }
    }

    /// <summary>Waits for the script to end. Then ends it and all of its children.</summary>
    /// <param name="timeout">How long to wait.</param>
    public async Task EndAsync(TimeSpan timeout)
    {
        using var timeoutSource = new CancellationTokenSource(timeout);
        await _process.WaitForExitAsync(timeoutSource.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        ChildProcess.Kill(_process, leadsGroup: Sandbox.IsAvailable);
        // Children whose parent ended. Their memory, also on a GPU, is free only once they are gone.
        while (OperatingSystem.IsLinux() && ListRemainingProcesses().ToList() is { Count: > 0 } remaining)
        {
            remaining.ForEach(ChildProcess.Kill);
            await Task.Delay(10);
        }
        _gpus?.Dispose();
        File.Delete(Path.Combine(_folder, PidFile));
    }

    /// <summary>The end of what scripts in a folder have printed. It can contain values of patients.</summary>
    public static string ReadOutput(string folder)
    {
        using var log = UntrustedFiles.Open(Path.Combine(folder, LogFile));
        if (log is null)
            return "";
        var length = log.Length;                                                // the script can still shorten it
        var tail = new byte[Math.Min(length, 1 << 16)];
        log.Position = length - tail.Length;
        return Encoding.UTF8.GetString(tail, 0, log.Read(tail));
    }

    // Truncates the log whenever it grows too long, also while the script is idle.
    private async Task KeepLogShortAsync()
    {
        while (!_process.HasExited)
        {
            try
            {
                var log = new FileInfo(Path.Combine(_folder, LogFile));
                if (log.Exists && log.Length > MaxLogLength)
                    File.WriteAllText(log.FullName, "Older lines were removed.\n");
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The folder was deleted, or the disk is full. Look again later.
            }
            await Task.Delay(LogCheckInterval);
        }
    }

    // Ignores zombie processes, because a container's init process may never reap them.
    private IEnumerable<int> ListRemainingProcesses() => ProcessStatus.ListAll()
        .Where(process => !process.HasEnded && (process.Group == _process.Id || HasFolderVariable(process)))
        .Select(process => process.Id);

    private bool HasFolderVariable(ProcessStatus process)
    {
        try
        {
            var variables = File.ReadAllText($"/proc/{process.Id}/environ");
            return variables.Contains($"{FolderVariable}={_folder}\0", StringComparison.Ordinal);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;                                                       // it ended, or has another user
        }
    }

    private async Task WatchAsync(PythonEnvironment environment)
    {
        var tree = new ProcessTree(_process.Id);
        while (ExceededLimit is null)
        {
            await Task.Delay(ProcessLimits.Interval);
            if (_process.HasExited)
                return;
            var processes = tree.List();
            ExceededLimit = ProcessLimits.Check(environment, processes);
            if (ExceededLimit is not null)
                processes.ForEach(process => ChildProcess.Kill(process.Id));
        }
    }

    private static void SetFolders(IDictionary<string, string?> variables, string folder)
    {
        variables["HOME"] = variables["TMPDIR"] = Sandbox.IsAvailable
            ? Sandbox.Scratch
            : Path.Combine(folder, ScratchFolder);
        variables[FolderVariable] = Sandbox.IsAvailable ? FolderInSandbox : folder;
    }

    private static string[] WrapInSandbox(PythonEnvironment environment, ScriptJob job, string folder)
    {
        string[] mounts =
        [
            "--bind", Path.Combine(folder, ScratchFolder), Sandbox.Scratch,
            "--ro-bind", folder, FolderInSandbox,
            .. WritableFolders.SelectMany(name =>
                new[] { "--bind", Path.Combine(folder, name), $"{FolderInSandbox}/{name}" }),
            // An empty folder hides the folders of the other jobs.
            "--tmpfs", $"{FolderInSandbox}/{JobFolders.Jobs}",
            "--bind", Path.Combine(folder, job.Folder), $"{FolderInSandbox}/{job.Folder}",
            "--remount-ro", $"{FolderInSandbox}/{JobFolders.Jobs}",
            "--chdir", $"{FolderInSandbox}/{ScriptFolder}",
        ];
        string[] command = [environment.Python, job.Script.Run];
        return Sandbox.WrapCommand(environment, command, mounts, Path.Combine(folder, FilterFile));
    }
}
