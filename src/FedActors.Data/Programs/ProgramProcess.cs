//  The processes of a training program
//      The program is the first of its own process group, and in a sandbox also of its own process namespace. Without a
//      sandbox, a child that left the group is known by the variable FEDACTORS_TRAINER. So the program ends with all of
//      its children. It can outlive the node: a small file tells the next node its number and its start time.

using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using FedActors.Core.Jobs;

namespace FedActors.Data.Programs;

/// <summary>A running training program.</summary>
internal sealed class ProgramProcess
{
    /// <summary>Folders in the trainer's folder.</summary>
    public const string Program = "program", Tasks = "tasks", Results = "results", Data = "data", Scratch = "scratch";

    /// <summary>The folder for messages as files.</summary>
    public const string Lines = "lines";

    /// <summary>The program's output.</summary>
    public const string LogFile = "log.txt";

    private const string Variable = "FEDACTORS_TRAINER";
    private const string RecordFile = "process";
    private const long LongestLog = 10_000_000;                                 // bytes
    private static readonly TimeSpan LookAtLog = TimeSpan.FromSeconds(2);
    private const int Kill = 9;                                                 // SIGKILL

    // exec keeps the number of the process, so that the record is right from the first moment.
    private const string Script =
        $"cat /proc/$$/stat > \"$0/{RecordFile}\" 2> /dev/null; exec \"$@\" >> \"$0/{LogFile}\" 2>&1 < /dev/null";

    private readonly Process _process;
    private readonly string _folder;
    private readonly GpuLock? _gpus;

    private ProgramProcess(Process process, string folder, GpuLock? gpus)
    {
        (_process, _folder, _gpus) = (process, folder, gpus);
        _ = KeepLogShortAsync();
    }

    /// <summary>The folder with the Python module <c>fedactors</c>.</summary>
    public static string PythonModules { get; } = Path.Combine(AppContext.BaseDirectory, "python");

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

    /// <param name="command">The program's full path or its name among its own files, then its arguments.</param>
    /// <param name="folder">The trainer's folder.</param>
    /// <param name="job">The job's lasting folder, relative to the trainer's folder.</param>
    /// <param name="gpus">The GPUs that the program now owns; null if it uses none.</param>
    public static ProgramProcess Start(
        TrainerProgram program, IReadOnlyList<string> command, string folder, string job, GpuLock? gpus)
    {
        foreach (var name in (string[])[.. Writable, Tasks, Scratch])
            Directory.CreateDirectory(Path.Combine(folder, name));
        var isInside = Sandbox.IsHere;
        string[] line = [.. isInside ? Sandbox.Around(program, folder, job, command) : command];
        var start = OperatingSystem.IsWindows() ? new ProcessStartInfo(line[0], line[1..])
            : OperatingSystem.IsLinux() ? new ProcessStartInfo("setsid", ["sh", "-c", Script, folder, .. line])
            : new ProcessStartInfo("sh", ["-c", Script, folder, .. line]);
        start.WorkingDirectory = Path.Combine(folder, Program);
        var variables = start.Environment;
        if (!OperatingSystem.IsWindows())                                       // its programs need many of them
            variables.Clear();
        var scratch = isInside ? Sandbox.Scratch : Path.Combine(folder, Scratch);
        variables["PATH"] = $"{Path.GetDirectoryName(command[0])}:/usr/local/bin:/usr/bin:/bin";
        variables["HOME"] = variables["TMPDIR"] = scratch;
        variables["LANG"] = "C.UTF-8";
        variables["PYTHONPATH"] = PythonModules;
        variables["PYTHONDONTWRITEBYTECODE"] = "1";
        variables[Variable] = isInside ? Sandbox.Folder : folder;
        variables["FEDACTORS_STARTED"] = "1";
        variables["CUDA_DEVICE_ORDER"] = "PCI_BUS_ID";
        variables["CUDA_VISIBLE_DEVICES"] = gpus?.Visible ?? "";
        var process = gpus is null ? ChildProcess.Start(start) : gpus.Start(() => ChildProcess.Start(start));
        return new ProgramProcess(process, folder, gpus);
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

    /// <summary>The program that an earlier node started in this folder, if it still runs.</summary>
    public static ProgramProcess? Find(string folder)
    {
        try
        {
            var (id, start, _, _) = Parse(File.ReadAllText(Path.Combine(folder, RecordFile)));
            var (_, found, state, _) = Parse(File.ReadAllText($"/proc/{id}/stat"));
            return found == start && state != "Z" ? new ProgramProcess(Process.GetProcessById(id), folder, null) : null;
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or FormatException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>Waits for the program to end. Then ends it and all of its children.</summary>
    /// <param name="patience">How long to wait.</param>
    public async Task EndAsync(TimeSpan patience)
    {
        using var limit = new CancellationTokenSource(patience);
        await _process.WaitForExitAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            _process.Kill(entireProcessTree: true);
        }
        catch (Exception e) when (e is InvalidOperationException or Win32Exception or AggregateException)
        {
            // The program ended by itself.
        }
        // Children whose parent ended. Their memory, also on a GPU, is free only once they are gone.
        while (OperatingSystem.IsLinux() && Left().ToList() is { Count: > 0 } left)
        {
            left.ForEach(process => _ = Signal(process, Kill));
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

    private IEnumerable<int> Left()
    {
        var (group, variable) = ($"{_process.Id}", $"{Variable}={_folder}\0");
        foreach (var process in Directory.EnumerateDirectories("/proc")
            .Where(process => char.IsAsciiDigit(process[^1])))
        {
            var id = 0;
            try
            {
                // A container may never collect processes that ended.
                if (Parse(File.ReadAllText($"{process}/stat")) is { State: not "Z" } one && (one.Group == group
                    || File.ReadAllText($"{process}/environ").Contains(variable, StringComparison.Ordinal)))
                    id = one.Id;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
            {
                // It ended just now, or belongs to another user.
            }
            if (id > 0)
                yield return id;
        }
    }

    // The fields of /proc/PID/stat. The second one is the program's name in brackets, which can contain anything.
    private static (int Id, string Start, string State, string Group) Parse(string stat)
    {
        var fields = stat[(stat.LastIndexOf(')') + 1)..].Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return fields.Length > 19
            ? (int.Parse(stat.AsSpan(0, stat.IndexOf(' '))), fields[19], fields[0], fields[2])
            : throw new FormatException();
    }

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int Signal(int process, int signal);
}
