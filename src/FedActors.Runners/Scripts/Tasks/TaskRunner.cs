//  The tasks of a script
//      Write the task -> start the script -> follow its progress -> read the result.
//  Restart:  a task's name follows from its content. So a finished task is not done again, and a script that still
//            works on the task goes on, whether the node crashed or the hub repeats the round.
//  Faults:   a script that ends early, hangs or returns nonsense is ended with all of its children. The task gets a
//            second process. If this one fails too, the hospital leaves the round. Only its own log tells why.
//  Patients: the folder holds a copy of them. It is deleted when the job closes, or a day after the last task.
//            A job's lasting folder stays longer: see JobFolders.
//  Protocol: docs/research/scripts.md

using System.Text.Json;
using AsyncKeyedLock;
using FedActors.Protocol.Faults;
using FedActors.Runners.Processes;
using FedActors.Runners.Scripts.Folders;

namespace FedActors.Runners.Scripts.Tasks;

/// <summary>Lets a script do one task at a time, and cleans its folder between tasks.</summary>
internal sealed class TaskRunner : IAsyncDisposable
{
    private readonly ScriptWorkspace _workspace;
    private readonly ScriptFaults _faults;
    private readonly ScriptHost _host;
    private readonly PatientTables _tables;
    private readonly ITimer _idleTimer;
    private readonly ITimer _retentionTimer;
    private readonly AsyncNonKeyedLocker _taskLock = new(); // Held during a task, a cleanup or disposal.
    private readonly CancellationTokenSource _closing = new();

    public TaskRunner(ScriptWorkspace workspace, ScriptFaults faults)
    {
        _workspace = workspace;
        _faults = faults;
        _host = new ScriptHost(workspace, faults);
        _tables = new PatientTables(workspace.Folder);
        Gpus = new GpuHandover(workspace.Environment, workspace.Gpus, EndScriptAsync);
        _idleTimer =
            workspace.Clock.CreateTimer(_ => _host.BeginStop("There is no further task."), null, Never, Never);
        _retentionTimer = workspace.Clock.CreateTimer(_ => _ = RestAsync(), null, GetRemainingRetention(), Never);
    }

    private static TimeSpan Never => Timeout.InfiniteTimeSpan;

    /// <summary>Each task reserves the GPUs. Tasks that need the same process also reserve them together.</summary>
    public GpuHandover Gpus { get; }

    /// <inheritdoc cref="ScriptHost.WasRestarted"/>
    public bool WasRestarted => _host.WasRestarted;

    /// <summary>Does a task, unless it is done already, and reads the script's result.</summary>
    /// <exception cref="HospitalFailedException">The task has failed, or the folder cannot be used.</exception>
    public async Task<T> RunAsync<T>(
        ScriptTask task, PatientFolder patients, Func<TaskFiles, T> read, CancellationToken cancellationToken)
    {
        using var linkedCancellation =
            CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _closing.Token);
        using var reservation = await Gpus.ReserveAsync(linkedCancellation.Token);
        using var lease = await _taskLock.LockAsync(linkedCancellation.Token);
        _idleTimer.Change(Never, Never);
        _retentionTimer.Change(Never, Never);
        try
        {
            Directory.CreateDirectory(_workspace.Folder);
            if (_workspace.HasDryRun)
                await DryRun.RunAsync(task.Job, _workspace, _faults, linkedCancellation.Token);
            return await TryTwiceAsync(task, () => TryAsync(task, patients, read, linkedCancellation.Token));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw LogAndCreateFailure(task, _faults.DescribeUnusableFolder(e));
        }
        finally
        {
            // The hub may repeat the round, or begin the next one. If no task follows, stop the script.
            _idleTimer.Change(_workspace.Environment.Timeout, Never);
            _retentionTimer.Change(WorkFolder.PatientsKeptFor, Never);
        }
    }

    /// <summary>Logs the cause of a task's failure, and returns what the job's author may learn of it.</summary>
    public HospitalFailedException LogAndCreateFailure(ScriptTask task, Fault cause)
    {
        _workspace.Log($"{cause}");
        return new HospitalFailedException(_faults.DescribeForAuthor(cause, task));
    }

    /// <summary>The next task writes its patients again.</summary>
    public void ForgetPatients() => _tables.Forget();

    /// <summary>Ends the script until there is a task again. Its patients and its last result stay.</summary>
    public Task EndScriptAsync() => CleanAsync(() => _host.StopAsync("Another job needs the machine."));

    /// <summary>Drops the timers and the channel but leaves the script running, as a crash of the node would.</summary>
    public void Abandon()
    {
        _idleTimer.Dispose();
        _retentionTimer.Dispose();
        _host.Disconnect();
    }

    /// <inheritdoc cref="ScriptTrainer.RestAsync"/>
    public Task RestAsync() => CleanAsync(ForgetJobAsync);

    public async ValueTask DisposeAsync()
    {
        await _closing.CancelAsync();
        await Gpus.DisposeAsync();
        // A running task could start another script.
        using var lease = await _taskLock.LockAsync(CancellationToken.None);
        await _idleTimer.DisposeAsync();
        await _retentionTimer.DisposeAsync();
        await _host.CloseAsync("The node is stopping.");
    }

    private async Task<T> TryTwiceAsync<T>(ScriptTask task, Func<Task<T>> attempt)
    {
        try
        {
            return await attempt();
        }
        catch (FaultException e)
        {
            _closing.Token.ThrowIfCancellationRequested();
            _workspace.Log(e.Message);
        }
        try
        {
            return await attempt();
        }
        catch (FaultException e)
        {
            throw LogAndCreateFailure(task, e.Faults[0]);
        }
    }

    private async Task<T> TryAsync<T>(
        ScriptTask task, PatientFolder patients, Func<TaskFiles, T> read, CancellationToken cancellationToken)
    {
        var table = _tables.Find(task) ?? await WriteTableAsync(task, patients);
        JobFolders.Use(_workspace.Folder, task.Job.Folder, _workspace.Clock.GetUtcNow());
        var files = new TaskFiles(_workspace.Folder, task.ComputeId(table.Hash));
        _host.Adopt(files);
        try
        {
            if (!files.IsDone)
                await _host.WorkAsync(task, table.Folder, files, cancellationToken);
            var result = read(files);
            _host.Commit(task, files.Id);
            return result;
        }
        catch (FaultException)
        {
            await DiscardAsync(files);
            throw;
        }
        catch (Exception e) when (e is FormatException or JsonException)
        {
            await DiscardAsync(files);
            throw new FaultException(_faults.DescribeUnfitResult(e));
        }
    }

    private async Task<PatientTables.WrittenTable> WriteTableAsync(ScriptTask task, PatientFolder patients)
    {
        await ClaimFolderAsync(task.Job);
        return _tables.Write(task, patients);
    }

    private async Task ClaimFolderAsync(ScriptJob job)
    {
        if (_tables.BelongTo(job.Hash))
            return;
        await ForgetJobAsync();
        _tables.AssignTo(job.Hash);
    }

    private async Task DiscardAsync(TaskFiles task)
    {
        await _host.KillAsync();
        await task.DeleteAsync();
    }

    // Ends the script, and deletes all that it could pass on to the next job.
    private async Task ForgetJobAsync()
    {
        await _host.ClearAsync("The job has no further task.");
        _tables.Forget();
        await WorkFolder.DeletePatientsAsync(_workspace.Folder);
    }

    private async Task CleanAsync(Func<Task> clean)
    {
        using var lease = await _taskLock.LockAsync(CancellationToken.None);
        try
        {
            await clean();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _workspace.Log($"{_faults.DescribeUnusableFolder(e)}");
        }
    }

    // The last task may predate a restart of the node. Keep the patients for at least an hour, so that the hub can
    // offer the round again.
    private TimeSpan GetRemainingRetention()
    {
        var lastTask = Directory.GetLastWriteTimeUtc(Path.Combine(_workspace.Folder, ScriptProcess.TasksFolder));
        var remaining = lastTask + WorkFolder.PatientsKeptFor - DateTime.UtcNow;
        return TimeSpan.FromHours(Math.Clamp(remaining.TotalHours, 1, WorkFolder.PatientsKeptFor.TotalHours));
    }
}
