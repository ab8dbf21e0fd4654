using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Runners.Processes;
using FedActors.Runners.Scripts.Folders;
using FedActors.Runners.Scripts.Tasks;

namespace FedActors.Runners.Scripts;

/// <summary>The process of a job's script, and the line to it.</summary>
internal sealed class ScriptHost(ScriptWorkspace workspace, ScriptFaults faults)
{
    // A script that is asked to end may still save its own files.
    private static readonly TimeSpan ShutdownMessage = TimeSpan.FromSeconds(2);

    private const string UnknownTask = "another";

    private ScriptChannel? _channel;
    private ScriptProcess? _process;
    private string? _openTask;                                                  // the process works on this task
    private Task _ending = Task.CompletedTask;
    private Task _cleaning = Task.CompletedTask;

    /// <summary>Whether a process has started after another one had trained. A restart of the node forgets nothing.
    /// </summary>
    public bool WasRestarted => File.Exists(RestartedFile);

    private string TrainedFile => Path.Combine(workspace.Folder, "trained");

    private string RestartedFile => Path.Combine(workspace.Folder, "restarted");

    /// <summary>Takes over the process that an earlier node has started, if there is one.</summary>
    /// <param name="task">The next task. The process may already work on it.</param>
    public void Adopt(TaskFiles task)
    {
        if (_process is not null || ScriptProcess.Find(workspace.Folder) is not { } abandoned)
            return;
        _process = abandoned;
        _openTask = task.Exists ? task.Id : UnknownTask;
        abandoned.Watch(workspace.Environment);
    }

    /// <summary>Gives a task to the script, and waits for the result.</summary>
    /// <param name="data">The folder with the patients.</param>
    /// <exception cref="FaultException">The script ended, or made no progress.</exception>
    public async Task WorkAsync(ScriptTask task, string data, TaskFiles files, CancellationToken cancellationToken)
    {
        if (!files.Exists)
            files.Write(task);
        Directory.CreateDirectory(Path.Combine(workspace.Folder, ScriptProcess.ResultsFolder));
        var channel = _channel ??= new ScriptChannel(workspace.Folder);
        var process = await ProvideProcessAsync(task.Job, files, cancellationToken);
        _openTask = files.Id;
        channel.Give(files.Id, task.CreateMessage(files.Id, data));
        await files.DeleteOthersAsync();                                      // takes time, so the program begins first
        await FollowAsync(channel, process, files, task.Progress, cancellationToken);
    }

    /// <summary>Tells the script that the node has read the result of its task.</summary>
    public void Commit(ScriptTask task, string id)
    {
        if (task.Kind == TaskKind.Training)
            File.WriteAllBytes(TrainedFile, []);
        _channel?.Commit(id);
        _openTask = null;
    }

    /// <summary>Asks the script to end, and ends it soon afterwards. Does not wait.</summary>
    public void BeginStop(string reason)
    {
        if (Interlocked.Exchange(ref _process, null) is not { } process)
            return;
        _channel?.Stop(reason);
        _ending = process.EndAsync(ShutdownMessage);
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
        _process ??= ScriptProcess.Find(workspace.Folder);
        await StopAsync(reason);
        await _cleaning;
    }

    /// <summary>Stops the script, and closes the line.</summary>
    public async Task CloseAsync(string reason)
    {
        await StopAsync(reason);
        await _cleaning;
        Disconnect();
    }

    /// <summary>Closes the channel, and leaves the script running.</summary>
    public void Disconnect() => Interlocked.Exchange(ref _channel, null)?.Dispose();

    private async Task<ScriptProcess> ProvideProcessAsync(
        ScriptJob job, TaskFiles task, CancellationToken cancellationToken)
    {
        await _ending;
        var hasNoOtherTask = _openTask is null || _openTask == task.Id;
        if (hasNoOtherTask && _process is { HasExited: false } running)
            return running;
        await KillAsync();
        await task.DeleteOthersAsync();
        if (File.Exists(TrainedFile))
            File.WriteAllBytes(RestartedFile, []);
        string[] leftovers = [ScriptProcess.ResultsFolder, ScriptProcess.ScratchFolder];
        var deletions = leftovers.Select(name => UntrustedFiles.RenewFolderAsync(Path.Combine(workspace.Folder, name)));
        _cleaning = Task.WhenAll([_cleaning, .. deletions]);
        return _process = await ScriptProcess.StartAsync(job, workspace, cancellationToken);
    }

    private async Task FollowAsync(
        ScriptChannel channel, ScriptProcess process, TaskFiles files, IProgress<StepProgress>? observer,
        CancellationToken cancellationToken)
    {
        var watch = new ProgressWatchdog(workspace.Environment.Timeout);
        while (!files.IsDone)
        {
            var hasExited = process.HasExited;                                  // before the next look at the result
            await channel.WaitForChangeAsync(cancellationToken);
            if (hasExited && !files.IsDone)
                throw new FaultException(process.ExceededLimit ?? faults.DescribeEarlyEnd(process));
            var progress = channel.Progress;
            if (progress is { Done: { } done, Total: { } total })
                observer?.Report(new StepProgress(done, total));
            if (progress is not null)
                watch.Observe(progress);
            if (watch.HasStalled)
                throw new FaultException(faults.DescribeStandstill());
        }
    }
}
