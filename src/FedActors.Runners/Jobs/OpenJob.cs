
using FedActors.Learning.Trainers;
using FedActors.Runners.Scripts;

namespace FedActors.Runners.Jobs;

/// <summary>One view of a job. It ends only once, so a late call cannot disturb the job's next view.</summary>
/// <param name="ended">Called after the trainer has ended.</param>
internal sealed class OpenJob(ITrainer trainer, Action ended)
{
    private readonly Lock _gate = new();
    private Task? _ending;

    /// <summary>Ends the job's program, and deletes its copies of patients.</summary>
    public Task CloseAsync() => trainer is JobScript program ? EndOnceAsync(program.CloseAsync) : StopAsync();

    /// <summary>Ends the job's program. Its files stay, so that the next node need not repeat a task.</summary>
    public Task StopAsync() =>
        EndOnceAsync(trainer is NetworkTrainer network ? network.Runner.DisposeAsync : trainer.DisposeAsync);

    // The thread pool does the work, because the caller may be an actor that stops.
    private Task EndOnceAsync(Func<ValueTask> end)
    {
        lock (_gate)
            return _ending ??= Task.Run(() => EndAsync(end));
    }

    private async Task EndAsync(Func<ValueTask> end)
    {
        try
        {
            await end();
        }
        finally
        {
            ended();
        }
    }
}
