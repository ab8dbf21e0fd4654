using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Statistics.Evaluation;

namespace FedActors.Data.Scripts;

/// <summary>One job's script at a node. Each task takes a turn. A check of readiness takes none.</summary>
internal sealed class JobScript(ScriptTrainer trainer, RunningScripts turns) : ITrainer
{
    private readonly CancellationTokenSource _closing = new();
    private readonly Lock _gate = new();
    private Task _work = Task.CompletedTask;

    public ValueTask<Readiness> PrepareAsync(ITableModel job, CancellationToken stop) =>
        trainer.PrepareAsync(job, stop);

    public async ValueTask<TrainingResult> TrainAsync(TrainingTask task, Memory<byte> update, CancellationToken stop)
    {
        TrainingResult result = default;
        await TakeTurnAsync(async either => result = await trainer.TrainAsync(task, update, either), stop);
        return result;
    }

    public async ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken stop)
    {
        Predictions predictions = default!;
        await TakeTurnAsync(async either => predictions = await trainer.PredictAsync(model, either), stop);
        return predictions;
    }

    public async ValueTask<Predictions> ValidateAsync(ReadOnlyMemory<byte> model, CancellationToken stop)
    {
        Predictions predictions = default!;
        await TakeTurnAsync(async either => predictions = await trainer.ValidateAsync(model, either), stop);
        return predictions;
    }

    /// <summary>Ends the script, and deletes its copies of patients.</summary>
    public async ValueTask CloseAsync()
    {
        await DisposeAsync();
        await turns.LeaveAsync(trainer);
    }

    public async ValueTask DisposeAsync()
    {
        await _closing.CancelAsync();
        Task work;
        lock (_gate)
            work = _work;
        await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await trainer.DisposeAsync();
    }

    // The thread pool does the work. So the turn ends even if the caller is an actor that stops.
    private Task TakeTurnAsync(Func<CancellationToken, Task> work, CancellationToken stop)
    {
        lock (_gate)
            return _work = Task.Run(RunAsync, CancellationToken.None);

        async Task RunAsync()
        {
            using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, _closing.Token);
            either.Token.ThrowIfCancellationRequested();
            await turns.RunAsync(trainer, () => work(either.Token));
        }
    }
}
