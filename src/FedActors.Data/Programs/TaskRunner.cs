//  The tasks of a hospital's own program
//      Write the task -> start the program, or wait for it -> follow its progress -> read the result.
//  Restart:  a task's name follows from its content. So a finished task is not done again, and a program that still
//            works on the task goes on, whether the node crashed or the hub repeats the round.
//  Faults:   a program that ends early, hangs or returns nonsense is ended with all of its children. The task gets a
//            second program. If this one fails too, RunAsync throws. Only the hospital's log tells why.
//  Patients: the folder holds a copy of them. It is deleted when the job closes, or a day after the last task.
//            A job's lasting folder stays longer: see JobFolders.
//  Protocol: docs/trainers.md

using System.Text.Json;
using FedActors.Data.Processes;
using FedActors.Protocol.Faults;

namespace FedActors.Data.Programs;

/// <summary>Lets a program do one task at a time, and cleans its folder between tasks.</summary>
internal sealed class TaskRunner : IAsyncDisposable
{
    private readonly ProgramChoice _choice;
    private readonly ProgramSite _site;
    private readonly Action<FaultException> _failed;
    private readonly JobFolders _jobs;
    private readonly ProgramSession _session;
    private readonly PatientTables _tables;
    private readonly ITimer _idle;
    private readonly ITimer _unused;
    private readonly SemaphoreSlim _turn = new(1);                              // for a task, or to delete or close
    private readonly CancellationTokenSource _closing = new();

    /// <param name="failed">Called when a task has finally failed.</param>
    public TaskRunner(ProgramChoice choice, ProgramSite site, Action<FaultException> failed)
    {
        _choice = choice;
        _site = site;
        _failed = failed;
        _jobs = new JobFolders(site.Folder, site.Clock, site.ConfirmTime, site.Log);
        _session = new ProgramSession(choice, site, _jobs);
        _tables = new PatientTables(site.Folder);
        _idle = site.Clock.CreateTimer(_ => _session.BeginStop("There is no further task."), null, Never, Never);
        _unused = site.Clock.CreateTimer(_ => _ = RestAsync(), null, FindTimeToKeepPatients(), Never);
    }

    private static TimeSpan Never => Timeout.InfiniteTimeSpan;

    private bool IsAttached => _choice.Program.IsAttached;

    /// <summary>Does a task, unless it is done already, and reads the program's result.</summary>
    /// <exception cref="FaultException">The task has failed, or the folder cannot be used.</exception>
    public Task<T> RunAsync<T>(
        ProgramTask task, PatientFolder patients, Func<TaskFiles, T> read, CancellationToken stop) =>
        WorkAsync(either => TryTwiceAsync(() => TryAsync(task, patients, read, either)), stop);

    /// <summary>The next task writes its patients again.</summary>
    public void ForgetPatients() => _tables.Forget();

    /// <summary>Ends the program of the last plan. Call this between tasks.</summary>
    public Task EndLastPlanAsync() => _session.StopAsync("The job has no further task.");

    /// <summary>Ends the program until there is a task again. Its patients and its last result stay.</summary>
    public Task EndProgramAsync() => CleanAsync(() => _session.StopAsync("Another job needs the machine."));

    /// <inheritdoc cref="ProgramTrainer.RestAsync"/>
    public Task RestAsync() => CleanAsync(ForgetOwnJobAsync);

    /// <summary>Rests between the tasks of one piece of work. After <see cref="DisposeAsync"/>, it does nothing,
    /// because the owner may be deleting the folder.</summary>
    public Task RestIfOpenAsync() =>
        CleanAsync(() => _closing.IsCancellationRequested ? Task.CompletedTask : ForgetOwnJobAsync());

    /// <summary>Empties a shared folder, and stops listening there until there is a task again.</summary>
    public Task LeaveFolderAsync() => CleanAsync(() =>
    {
        _session.StopListening();
        return ForgetJobAsync();
    });

    public async ValueTask DisposeAsync()
    {
        await _closing.CancelAsync();
        // A running task could start another program.
        using var turn = await Turn.TakeAsync(_turn, CancellationToken.None);
        await _idle.DisposeAsync();
        await _unused.DisposeAsync();
        await _jobs.DisposeAsync();
        await _session.CloseAsync("The node stops.");
    }

    private async Task<T> WorkAsync<T>(Func<CancellationToken, Task<T>> work, CancellationToken stop)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, _closing.Token);
        using var turn = await Turn.TakeAsync(_turn, either.Token);
        _idle.Change(Never, Never);
        _unused.Change(Never, Never);
        try
        {
            Directory.CreateDirectory(_site.Folder);
            return await work(either.Token);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            var fault = new FaultException(_choice.Faults.DescribeUnusableFolder(e));
            _site.Log(fault.Message);
            throw fault;
        }
        finally
        {
            // The hub may repeat the round, or begin the next one. If no task follows, stop the program.
            _idle.Change(_choice.Program.Timeout, Never);
            _unused.Change(WorkFolder.PatientsKeptFor, Never);
        }
    }

    private async Task<T> TryTwiceAsync<T>(Func<Task<T>> attempt)
    {
        try
        {
            return await attempt();
        }
        catch (FaultException e)
        {
            _site.Log(e.Message);
            var canStartAgain = !IsAttached && !_closing.IsCancellationRequested;
            if (!canStartAgain)
            {
                _failed(e);
                throw;
            }
        }
        try
        {
            return await attempt();
        }
        catch (FaultException e)
        {
            _site.Log(e.Message);
            _failed(e);
            throw;
        }
    }

    private async Task<T> TryAsync<T>(
        ProgramTask task, PatientFolder patients, Func<TaskFiles, T> read, CancellationToken stop)
    {
        var table = _tables.Find(task) ?? await WriteTableAsync(task, patients);
        _jobs.Use(task.Job.Folder);
        var files = new TaskFiles(_site.Folder, task.ComputeId(_choice.Version?.Hash ?? default, table.Hash));
        _session.Adopt(files);
        try
        {
            if (!files.IsDone)
                await _session.WorkAsync(task, table.Folder, files, stop);
            var result = read(files);
            _session.Commit(files.Id);
            // The next job may need the GPU. But a control and its test need the same process.
            if (_choice.Program.Gpus > 0 && task.Kind != TaskKind.Control)
                _session.BeginStop("The task is done.");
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
            throw new FaultException(_choice.Faults.DescribeUnfitResult(e));
        }
    }

    private async Task<PatientTables.WrittenTable> WriteTableAsync(ProgramTask task, PatientFolder patients)
    {
        await ClaimFolderAsync(task.Job);
        return _tables.Write(task, patients);
    }

    private async Task ClaimFolderAsync(ProgramJob job)
    {
        if (_tables.BelongTo(job.Hash))
            return;
        await ForgetJobAsync();
        if (!IsAttached)
            ProgramProcess.HideLog(_site.Folder);
        _tables.AssignTo(job.Hash);
    }

    private async Task DiscardAsync(TaskFiles task)
    {
        await _session.KillAsync();
        await task.DeleteAsync();
    }

    // Without a line, a shared folder belongs to another job.
    private Task ForgetOwnJobAsync() =>
        !_site.IsShared || _session.IsListening ? ForgetJobAsync() : Task.CompletedTask;

    // Ends the program, and deletes all that it could pass on to the next job.
    private async Task ForgetJobAsync()
    {
        await _session.ClearAsync("The job has no further task.");
        _tables.Forget();
        await WorkFolder.DeletePatientsAsync(_site.Folder, IsAttached);
    }

    private async Task CleanAsync(Func<Task> clean)
    {
        using var turn = await Turn.TakeAsync(_turn, CancellationToken.None);
        try
        {
            await clean();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _site.Log($"{_choice.Faults.DescribeUnusableFolder(e)}");
        }
    }

    // The last task may be older than the node. The hub gets an hour to offer its round again.
    private TimeSpan FindTimeToKeepPatients()
    {
        var lastTask = Directory.GetLastWriteTimeUtc(Path.Combine(_site.Folder, ProgramProcess.Tasks));
        var left = lastTask + WorkFolder.PatientsKeptFor - DateTime.UtcNow;
        return TimeSpan.FromHours(Math.Clamp(left.TotalHours, 1, WorkFolder.PatientsKeptFor.TotalHours));
    }
}
