//  The processes that a node has started for its jobs
//      A process stays alive between the tasks of its job. It rests, which means that it ends, if another job needs
//      room. The process that has been idle for longest rests first. A process at work never rests.
//  Limit:    the hospital's agent lets at most programs-at-once jobs work. So this class needs no queue.
//  Restart:  a process that an earlier node has left counts as idle until its job works again. No GpuHandover watches
//            it, so it also rests as soon as another job needs a GPU.

using FedActors.Runners.Scripts.Folders;

namespace FedActors.Runners.Scripts;

/// <summary>Keeps the number of living scripts within <see cref="RunnerOptions.ProgramsAtOnce"/>.</summary>
internal sealed class RunningScripts(RunnerOptions settings)
{
    private readonly Lock _gate = new();
    private readonly List<Running> _working = [];
    private readonly List<Running> _idle = [];                                  // the oldest first
    private Task _resting = Task.CompletedTask;
    private bool _knowsAbandoned;

    /// <summary>Makes room for a trainer's script, and then lets the trainer work.</summary>
    public async Task RunAsync(ScriptTrainer trainer, Func<Task> work)
    {
        var script = new Running(trainer.Folder, trainer.Tasks.EndScriptAsync);
        try
        {
            await Begin(script, trainer.UsesGpus);
            await work();
        }
        finally
        {
            Finish(script);
        }
    }

    /// <summary>Deletes the patients of a trainer that has ended. Waits for no other job.</summary>
    public async Task LeaveAsync(ScriptTrainer trainer)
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
    private Task Begin(Running script, bool usesGpus)
    {
        lock (_gate)
        {
            if (!_knowsAbandoned)
                _idle.AddRange(FindAbandoned());
            _knowsAbandoned = true;
            _idle.RemoveAll(other => other.Folder == script.Folder);
            _working.Add(script);
            if (usesGpus)
                _idle.FindAll(other => other.BlocksGpus).ForEach(Rest);
            MakeRoom();
            return _resting;
        }
    }

    private void Finish(Running script)
    {
        lock (_gate)
        {
            _working.Remove(script);
            _idle.Add(script);
            MakeRoom();
        }
    }

    private void MakeRoom()
    {
        while (_idle.Count > 0 && _idle.Count + _working.Count > settings.ProgramsAtOnce)
            Rest(_idle[0]);
    }

    private void Rest(Running script)
    {
        _idle.Remove(script);
        _resting = Task.WhenAll(_resting, Task.Run(() => EndAsync(script)));
    }

    // A fault in one job's folder must not stop the other jobs.
    private async Task EndAsync(Running script)
    {
        try
        {
            await script.End();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            settings.Log($"Could not use the folder of an idle training script: {e.Message}");
        }
    }

    private List<Running> FindAbandoned() =>
    [
        .. from environment in settings.Environments
           from folder in WorkFolder.List(Path.Combine(settings.Folder, environment.Name))
           where ScriptProcess.HasPidFile(folder)
           select new Running(folder, () => WorkFolder.EndProcessesAsync(folder), BlocksGpus: environment.Gpus > 0),
    ];

    private sealed record Running(string Folder, Func<Task> End, bool BlocksGpus = false);
}
