//  The processes of a training program
//      The program is the first of its own process group, and in a sandbox also of its own process namespace. Without a
//      sandbox, a child that left the group is known by the variable FEDACTORS_TRAINER. So the program ends with all of
//      its children. It can outlive the node: a small file tells the next node its number and its start time.

using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using FedActors.Data.Processes;
using FedActors.Protocol.Faults;

namespace FedActors.Data.Programs;

/// <summary>A running training program.</summary>
internal sealed class ProgramProcess
{
    /// <summary>Folders in the trainer's folder.</summary>
    public const string Program = "program", Tasks = "tasks", Results = "results", Data = "data", Scratch = "scratch";
    public const string TestData = "test-data";

    /// <summary>The folder for messages as files.</summary>
    public const string Lines = "lines";

    /// <summary>The program's output.</summary>
    public const string LogFile = "log.txt";

    private const string Variable = "FEDACTORS_TRAINER";
    private const string RecordFile = "process";
    private const long LongestLog = 10_000_000;                                 // bytes
    private static readonly TimeSpan LookAtLog = TimeSpan.FromSeconds(2);

    // exec keeps the number of the process, so that the record is right from the first moment. With the highest
    // score, the kernel ends the program before the node if the machine has no memory left.
    private const string Script = "{ echo 1000 > /proc/$$/oom_score_adj; } 2> /dev/null; "
        + $"cat /proc/$$/stat > \"$0/{RecordFile}\" 2> /dev/null; exec \"$@\" >> \"$0/{LogFile}\" 2>&1 < /dev/null";

    private readonly Process _process;
    private readonly string _folder;
    private readonly GpuLock? _gpus;

    private ProgramProcess(Process process, string folder, GpuLock? gpus)
    {
        _process = process;
        _folder = folder;
        _gpus = gpus;
        _ = KeepLogShortAsync();
    }

    /// <summary>The folders of the trainer's folder that the program of each job can write to.</summary>
    public static string[] Writable { get; } = [Results, Lines];

    public bool HasExited => _process.HasExited;

    /// <summary>How the program ended, for a log.</summary>
    public string End
    {
        get
        {
            try
            {
                return $"ended with code {_process.ExitCode}";
            }
            catch (InvalidOperationException)
            {
                return "ended";                                                 // an earlier node started it
            }
        }
    }

    /// <summary>FA-4057 if the node has ended the program because of a limit; else null.</summary>
    public Fault? BrokenLimit { get; private set; }

    /// <param name="gpus">The GPUs that the program now owns; null if it uses none.</param>
    public static ProgramProcess Start(ProgramLaunch launch, GpuLock? gpus)
    {
        var folder = launch.Folder;
        foreach (var name in (string[])[.. Writable, Tasks, Scratch])
            Directory.CreateDirectory(Path.Combine(folder, name));
        string[] line = [.. Sandbox.IsHere ? Sandbox.Around(launch) : launch.Command];
        if (!OperatingSystem.IsWindows())
            line = ["sh", "-c", Script, folder, .. line];
        if (OperatingSystem.IsLinux())
            line = ["setsid", .. line];
        var start = new ProcessStartInfo(line[0], line[1..]);
        start.WorkingDirectory = Path.Combine(folder, launch.Version);
        SetVariables(start.Environment, launch, gpus);
        var process = gpus is null ? StartChild() : gpus.Start(StartChild);
        var running = new ProgramProcess(process, folder, gpus);
        running.Watch(launch.Program);
        return running;

        Process StartChild() => ChildProcess.Start(start);
    }

    /// <summary>From now on, ends the program if it exceeds the limits in its settings.</summary>
    public void Watch(TrainerProgram program)
    {
        if (OperatingSystem.IsLinux())
            _ = WatchAsync(program);
    }

    /// <summary>Moves the output of the last job to a place that the next job's program cannot read.</summary>
    public static void HideLog(string folder)
    {
        var log = Path.Combine(folder, LogFile);
        if (!File.Exists(log))
            return;
        var jobs = Directory.CreateDirectory(Path.Combine(folder, JobFolders.Jobs));
        File.Move(log, Path.Combine(jobs.FullName, $"previous-{LogFile}"), overwrite: true);
    }

    /// <summary>Whether a node has started a program in this folder, and has not ended it.</summary>
    public static bool HasRecord(string folder) => File.Exists(Path.Combine(folder, RecordFile));

    /// <summary>The program that an earlier node started in this folder, if it still runs.</summary>
    public static ProgramProcess? Find(string folder)
    {
        if (ProcessStatus.Read(Path.Combine(folder, RecordFile)) is not { } recorded)
            return null;
        var found = ProcessStatus.Read($"/proc/{recorded.Id}/stat");
        if (found is null || found.HasEnded || found.Start != recorded.Start)
            return null;
        try
        {
            return new ProgramProcess(Process.GetProcessById(found.Id), folder, null);
        }
        catch (ArgumentException)
        {
            return null;                                                        // it ended just now
        }
    }

    /// <summary>Waits for the program to end. Then ends it and all of its children.</summary>
    /// <param name="timeout">How long to wait.</param>
    public async Task EndAsync(TimeSpan timeout)
    {
        using var limit = new CancellationTokenSource(timeout);
        await _process.WaitForExitAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        ChildProcess.Kill(_process, leadsGroup: Sandbox.IsHere);
        // Children whose parent ended. Their memory, also on a GPU, is free only once they are gone.
        while (OperatingSystem.IsLinux() && Left().ToList() is { Count: > 0 } left)
        {
            left.ForEach(ChildProcess.Kill);
            await Task.Delay(10);
        }
        _gpus?.Dispose();
        File.Delete(Path.Combine(_folder, RecordFile));
    }

    /// <summary>The last line of the program's output. It can contain values of patients.</summary>
    public string LastLine => File.Exists(Path.Combine(_folder, LogFile))
        ? File.ReadLines(Path.Combine(_folder, LogFile)).LastOrDefault(line => line.Length > 0) ?? ""
        : "";

    // Also while the program waits for a task.
    private async Task KeepLogShortAsync()
    {
        while (!_process.HasExited)
        {
            try
            {
                var log = new FileInfo(Path.Combine(_folder, LogFile));
                if (log.Exists && log.Length > LongestLog)
                    File.WriteAllText(log.FullName, "Older lines were removed.\n");
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The folder was deleted, or the disk is full. Look again later.
            }
            await Task.Delay(LookAtLog);
        }
    }

    // A container may never collect processes that ended.
    private IEnumerable<int> Left() => ProcessStatus.ListAll()
        .Where(process => !process.HasEnded && (process.Group == _process.Id || HasOwnVariable(process)))
        .Select(process => process.Id);

    private bool HasOwnVariable(ProcessStatus process)
    {
        try
        {
            var variables = File.ReadAllText($"/proc/{process.Id}/environ");
            return variables.Contains($"{Variable}={_folder}\0", StringComparison.Ordinal);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;                                                       // it ended, or has another user
        }
    }

    private async Task WatchAsync(TrainerProgram program)
    {
        var family = new ProcessFamily(_process.Id);
        while (BrokenLimit is null)
        {
            await Task.Delay(ProgramLimits.Interval);
            if (_process.HasExited)
                return;
            var processes = family.List();
            BrokenLimit = ProgramLimits.Check(program.Limits, processes);
            if (BrokenLimit is not null)
                processes.ForEach(process => ChildProcess.Kill(process.Id));
        }
    }

    private static void SetVariables(IDictionary<string, string?> variables, ProgramLaunch launch, GpuLock? gpus)
    {
        launch.Environment.SetVariables(variables, gpus);
        var scratch = Sandbox.IsHere ? Sandbox.Scratch : Path.Combine(launch.Folder, Scratch);
        variables["HOME"] = variables["TMPDIR"] = scratch;
        variables[Variable] = Sandbox.IsHere ? Sandbox.Folder : launch.Folder;
        variables["FEDACTORS_STARTED"] = "1";
    }
}
