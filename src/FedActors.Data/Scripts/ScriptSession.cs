using FedActors.Core.Steps;
using FedActors.Data.Processes;
using FedActors.Protocol.Faults;

namespace FedActors.Data.Scripts;

/// <summary>The process of a job's script, and the line to it.</summary>
internal sealed class ScriptSession(ScriptSite site, ScriptFaults faults)
{
    // A script that is asked to end may still save its own files.
    private static readonly TimeSpan Farewell = TimeSpan.FromSeconds(2);

    private const string UnknownTask = "another";

    private ScriptLine? _line;
    private ScriptProcess? _process;
    private string? _openTask;                                                  // the process works on this task
    private Task _ending = Task.CompletedTask;
    private Task _cleaning = Task.CompletedTask;

    /// <summary>Whether a process has started after another one had trained. A restart of the node forgets nothing.
    /// </summary>
    public bool WasRestarted => File.Exists(RestartedFile);

    private string TrainedFile => Path.Combine(site.Folder, "trained");

    private string RestartedFile => Path.Combine(site.Folder, "restarted");

    /// <summary>Takes over the process that an earlier node has started, if there is one.</summary>
    /// <param name="task">The next task. The process may already work on it.</param>
    public void Adopt(TaskFiles task)
    {
        if (_process is not null || ScriptProcess.Find(site.Folder) is not { } abandoned)
            return;
        _process = abandoned;
        _openTask = task.IsThere ? task.Id : UnknownTask;
        abandoned.Watch(site.Environment);
    }

    /// <summary>Gives a task to the script, and waits for the result.</summary>
    /// <param name="data">The folder with the patients.</param>
    /// <exception cref="FaultException">The script ended, or made no progress.</exception>
    public async Task WorkAsync(ScriptTask task, string data, TaskFiles files, CancellationToken stop)
    {
        if (!files.IsThere)
            files.Write(task);
        Directory.CreateDirectory(Path.Combine(site.Folder, ScriptProcess.Results));
        var line = _line ??= new ScriptLine(site.Folder);
        var process = await ProvideProcessAsync(task.Job, files, stop);
        _openTask = files.Id;
        line.Give(files.Id, task.CreateMessage(files.Id, data));
        await files.DeleteOthersAsync();                                      // takes time, so the program begins first
        await FollowAsync(line, process, files, task.Progress, stop);
    }

    /// <summary>Tells the script that the node has read the result of its task.</summary>
    public void Commit(ScriptTask task, string id)
    {
        if (task.Kind == TaskKind.Training)
            File.WriteAllBytes(TrainedFile, []);
        _line?.Commit(id);
        _openTask = null;
    }

    /// <summary>Asks the script to end, and ends it soon afterwards. Does not wait.</summary>
    public void BeginStop(string reason)
    {
        if (Interlocked.Exchange(ref _process, null) is not { } process)
            return;
        _line?.Stop(reason);
        _ending = process.EndAsync(Farewell);
    }

    /// <summary>As <see cref="BeginStop"/>, and waits for the script's end.</summary>
    public Task StopAsync(string reason)
    {
        BeginStop(reason);
        return _ending;
    }

    /// <summary>Ends the script at once, with all of its children.</summary>
    public Task KillAsync()
    {
        if (Interlocked.Exchange(ref _process, null) is { } process)
            _ending = process.EndAsync(TimeSpan.Zero);
        return _ending;
    }

    /// <summary>Stops the script, also one that an earlier node has started. Then nothing writes to the folder.
    /// </summary>
    public async Task ClearAsync(string reason)
    {
        _process ??= ScriptProcess.Find(site.Folder);
        await StopAsync(reason);
        await _cleaning;
    }

    /// <summary>Stops the script, and closes the line.</summary>
    public async Task CloseAsync(string reason)
    {
        await StopAsync(reason);
        await _cleaning;
        Interlocked.Exchange(ref _line, null)?.Dispose();
    }

    private async Task<ScriptProcess> ProvideProcessAsync(ScriptJob job, TaskFiles task, CancellationToken stop)
    {
        await _ending;
        var hasNoOtherTask = _openTask is null || _openTask == task.Id;
        if (hasNoOtherTask && _process is { HasExited: false } running)
            return running;
        await KillAsync();
        await task.DeleteOthersAsync();
        if (File.Exists(TrainedFile))
            File.WriteAllBytes(RestartedFile, []);
        _cleaning = Task.WhenAll(_cleaning, Leftovers.RenewAsync(Path.Combine(site.Folder, ScriptProcess.Results)),
            Leftovers.RenewAsync(Path.Combine(site.Folder, ScriptProcess.Scratch)));
        return _process = await ScriptProcess.StartAsync(job, site, stop);
    }

    private async Task FollowAsync(
        ScriptLine line, ScriptProcess process, TaskFiles files, IProgress<StepProgress>? observer,
        CancellationToken stop)
    {
        var watch = new ProgressWatch(site.Environment.Timeout);
        while (!files.IsDone)
        {
            var hasExited = process.HasExited;                                  // before the next look at the result
            await line.ChangedAsync(stop);
            if (hasExited && !files.IsDone)
                throw new FaultException(process.BrokenLimit ?? faults.DescribeEarlyEnd(process));
            var progress = line.Progress;
            if (progress is { Done: { } done, Total: { } total })
                observer?.Report(new StepProgress(done, total));
            if (progress is not null)
                watch.Observe(progress);
            if (watch.HasStalled)
                throw new FaultException(faults.DescribeStandstill());
        }
    }
}
