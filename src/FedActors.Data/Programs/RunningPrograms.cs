//  The processes that a node has started for its jobs
//      A process stays alive between the tasks of its job. It rests, which means that it ends, if another job needs
//      room or a GPU. The process that has been idle for longest rests first. A process at work never rests.
//  Limit:    the hospital's agent lets at most programs-at-once jobs work. So this class needs no queue.
//  Restart:  a process that an earlier node has left counts as idle until its job works again.

namespace FedActors.Data.Programs;

/// <summary>Keeps the number of living programs within <see cref="HospitalPrograms.ProgramsAtOnce"/>.</summary>
internal sealed class RunningPrograms(HospitalPrograms settings) : IProgramTurns
{
    private readonly Lock _gate = new();
    private readonly List<Running> _working = [];
    private readonly List<Running> _idle = [];                                  // the oldest first
    private Task _resting = Task.CompletedTask;
    private bool _knowsAbandoned;

    public async Task RunAsync(ProgramTrainer trainer, Func<Task> work, CancellationToken stop)
    {
        var program = new Running(trainer.Folder, trainer.Choice.Program.Gpus > 0, trainer.Tasks.EndProgramAsync);
        try
        {
            await Begin(program);
            await work();
        }
        finally
        {
            Finish(program);
        }
    }

    public async Task LeaveAsync(ProgramTrainer trainer)
    {
        Task resting;
        lock (_gate)
        {
            _idle.RemoveAll(other => other.Folder == trainer.Folder);
            resting = _resting;
        }
        await resting;
        await trainer.RestAsync();
    }

    // The returned task ends when there is room.
    private Task Begin(Running program)
    {
        lock (_gate)
        {
            if (!_knowsAbandoned)
                _idle.AddRange(FindAbandoned());
            _knowsAbandoned = true;
            _idle.RemoveAll(other => other.Folder == program.Folder);
            _working.Add(program);
            MakeRoom();
            return _resting;
        }
    }

    // The program of a cancelled round goes on, and may hold a GPU that another job already waits for.
    private void Finish(Running program)
    {
        lock (_gate)
        {
            _working.Remove(program);
            _idle.Add(program);
            MakeRoom();
        }
    }

    private void MakeRoom()
    {
        if (_working.Exists(program => program.UsesGpus))
            _idle.FindAll(program => program.UsesGpus).ForEach(Rest);
        while (_idle.Count > 0 && _idle.Count + _working.Count > settings.ProgramsAtOnce)
            Rest(_idle[0]);
    }

    private void Rest(Running program)
    {
        _idle.Remove(program);
        _resting = Task.WhenAll(_resting, Task.Run(() => EndAsync(program)));
    }

    // A fault in one job's folder must not stop the other jobs.
    private async Task EndAsync(Running program)
    {
        try
        {
            await program.End();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            settings.Log($"The folder of a resting training program cannot be used: {e.Message}");
        }
    }

    private List<Running> FindAbandoned() =>
    [
        .. from program in settings.All
           from folder in WorkFolder.List(Path.Combine(settings.Folder, program.Name))
           where ProgramProcess.HasRecord(folder)
           select new Running(folder, program.Gpus > 0, () => WorkFolder.EndProcessesAsync(folder)),
    ];

    private sealed record Running(string Folder, bool UsesGpus, Func<Task> End);
}
