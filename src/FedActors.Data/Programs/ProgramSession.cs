using FedActors.Core.Steps;
using FedActors.Data.Processes;
using FedActors.Protocol.Faults;

namespace FedActors.Data.Programs;

/// <summary>The process of a job's program, and the line to it. An attached program has only the line.</summary>
internal sealed class ProgramSession(ProgramChoice choice, ProgramSite site, JobFolders jobs)
{
    // A program that is asked to end may still save its own files.
    private static readonly TimeSpan Farewell = TimeSpan.FromSeconds(2);

    private const string UnknownTask = "another";

    private ProgramLine? _line;
    private ProgramProcess? _process;
    private string? _openTask;                                                  // the process works on this task
    private Task _ending = Task.CompletedTask;
    private Task _cleaning = Task.CompletedTask;

    /// <summary>Whether the node listens in the program's folder.</summary>
    public bool IsListening => _line is not null;

    private TrainerProgram Program => choice.Program;

    /// <summary>Takes over the process that an earlier node has started, if there is one.</summary>
    /// <param name="task">The next task. The process may already work on it.</param>
    public void Adopt(TaskFiles task)
    {
        if (_process is not null || FindAbandoned() is not { } abandoned)
            return;
        _process = abandoned;
        _openTask = task.IsThere ? task.Id : UnknownTask;
        abandoned.Watch(Program);
    }

    /// <summary>Gives a task to the program, and waits for the result.</summary>
    /// <param name="data">The folder with the patients.</param>
    /// <exception cref="FaultException">The program ended, or made no progress.</exception>
    public async Task WorkAsync(ProgramTask task, string data, TaskFiles files, CancellationToken stop)
    {
        if (!files.IsThere)
            files.Write(task);
        Directory.CreateDirectory(Path.Combine(site.Folder, ProgramProcess.Results));
        var line = _line ??= new ProgramLine(site.Folder, isLocal: !Program.IsAttached);
        var process = Program.IsAttached ? null : await ProvideProcessAsync(task.Job.Folder, files, stop);
        _openTask = files.Id;
        line.Give(files.Id, task.CreateMessage(files.Id, data));
        await files.DeleteOthersAsync();                                      // takes time, so the program begins first
        await FollowAsync(line, process, files, task.Progress, stop);
    }

    /// <summary>Tells the program that the node has read the result of its task.</summary>
    public void Commit(string task)
    {
        _line?.Commit(task);
        _openTask = null;
    }

    /// <summary>Asks the program to end, and ends it soon afterwards. Does not wait.</summary>
    public void BeginStop(string reason)
    {
        if (Interlocked.Exchange(ref _process, null) is not { } process)
            return;
        _line?.Stop(reason);
        _ending = process.EndAsync(Farewell);
    }

    /// <summary>As <see cref="BeginStop"/>, and waits for the program's end.</summary>
    public Task StopAsync(string reason)
    {
        BeginStop(reason);
        return _ending;
    }

    /// <summary>Ends the program at once, with all of its children.</summary>
    public Task KillAsync()
    {
        if (Interlocked.Exchange(ref _process, null) is { } process)
            _ending = process.EndAsync(TimeSpan.Zero);
        return _ending;
    }

    /// <summary>Stops the program, also one that an earlier node has started. Then nothing writes to the folder.
    /// </summary>
    public async Task ClearAsync(string reason)
    {
        _process ??= FindAbandoned();
        await StopAsync(reason);
        await _cleaning;
    }

    /// <summary>Stops the program, and closes the line.</summary>
    public async Task CloseAsync(string reason)
    {
        await StopAsync(reason);
        await _cleaning;
        StopListening();
    }

    /// <summary>Closes the line until there is a task again.</summary>
    public void StopListening() => Interlocked.Exchange(ref _line, null)?.Dispose();

    private ProgramProcess? FindAbandoned() => Program.IsAttached ? null : ProgramProcess.Find(site.Folder);

    private async Task<ProgramProcess> ProvideProcessAsync(string jobFolder, TaskFiles task, CancellationToken stop)
    {
        await _ending;
        var hasNoOtherTask = _openTask is null || _openTask == task.Id;
        if (hasNoOtherTask && _process is { HasExited: false } running)
            return running;
        await KillAsync();
        await task.DeleteOthersAsync();
        return await StartAsync(choice.PlanLaunch(jobFolder), stop);
    }

    private async Task<ProgramProcess> StartAsync(ProgramLaunch launch, CancellationToken stop)
    {
        _cleaning = Task.WhenAll(_cleaning, Leftovers.RenewAsync(Path.Combine(site.Folder, ProgramProcess.Results)),
            Leftovers.RenewAsync(Path.Combine(site.Folder, ProgramProcess.Scratch)));
        jobs.LinkRuns(launch.Job, choice.Version!);
        var gpus = Program.Gpus == 0 ? null : await GpuLock.TakeAsync(Program.Gpus, site.Gpus, stop);
        _process = ProgramProcess.Start(launch, gpus);
        return _process;
    }

    private async Task FollowAsync(
        ProgramLine line, ProgramProcess? process, TaskFiles files, IProgress<StepProgress>? observer,
        CancellationToken stop)
    {
        var watch = new ProgressWatch(Program.Timeout);
        while (!files.IsDone)
        {
            var hasExited = process?.HasExited == true;                         // before the next look at the result
            await line.ChangedAsync(stop);
            if (hasExited && !files.IsDone)
                throw new FaultException(process!.BrokenLimit ?? choice.Faults.DescribeEarlyEnd(process));
            var progress = line.Progress;
            if (progress is { Done: { } done, Total: { } total })
                observer?.Report(new StepProgress(done, total));
            if (progress is not null)
                watch.Observe(progress);
            if (watch.HasStalled)
                throw new FaultException(choice.Faults.DescribeStandstill(watch.HasBegun));
        }
    }
}
