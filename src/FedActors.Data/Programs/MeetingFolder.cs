//  The folder of a program that the hospital starts itself
//      Such a program watches one folder and does one task at a time. So its jobs take turns. Before the turn goes to
//      another job, the node deletes the patients, tasks and results of the last one.

using FedActors.Data.Processes;

namespace FedActors.Data.Programs;

/// <summary>Gives the folder where node and program meet to one job at a time.</summary>
internal sealed class MeetingFolder(string folder, TimeProvider clock, HospitalPrograms settings)
    : IProgramTurns, IAsyncDisposable
{
    private readonly SemaphoreSlim _turns = new(1);
    // Sweeps also while no job is open.
    private readonly JobFolders _jobs = new(folder, clock, settings.ConfirmTime, settings.Log);
    private ProgramTrainer? _owner;

    public async Task RunAsync(ProgramTrainer trainer, Func<Task> work, CancellationToken stop)
    {
        using var turn = await Turn.TakeAsync(_turns, stop);
        if (_owner is not null && _owner != trainer)
            await _owner.Tasks.LeaveFolderAsync();
        _owner = trainer;
        await work();
    }

    public async Task LeaveAsync(ProgramTrainer trainer)
    {
        if (_owner != trainer)
            return;
        // If another job has the turn, that job deletes this trainer's patients.
        using var turn = Turn.TryTake(_turns);
        if (turn is null || _owner != trainer)
            return;
        await trainer.Tasks.LeaveFolderAsync();
        _owner = null;
    }

    /// <summary>Deletes the patients that an earlier node has left, if their last task is older than a time.</summary>
    public async Task DeleteUnusedAsync(DateTime oldest)
    {
        if (_owner is not null)
            return;
        using var turn = Turn.TryTake(_turns);
        if (turn is not null && _owner is null && WorkFolder.FindLastUse(folder) <= oldest)
            await WorkFolder.DeletePatientsAsync(folder, isAttached: true);
    }

    public ValueTask DisposeAsync() => _jobs.DisposeAsync();
}
