using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Statistics.Evaluation;

namespace FedActors.Runners.Scripts;

/// <summary>One job's script at a node. Each task takes a turn. A check of readiness takes none.</summary>
internal sealed class JobScript(ScriptTrainer trainer, RunningScripts turns) : ITrainer
{
    private readonly CancellationTokenSource _closing = new();
    private readonly Lock _gate = new();
    private Task _work = Task.CompletedTask;

    public ValueTask<Readiness> PrepareAsync(ITableModel job, CancellationToken cancellationToken) =>
        trainer.PrepareAsync(job, cancellationToken);

    public async ValueTask<TrainingResult> TrainAsync(
        TrainingTask task, Memory<byte> update, CancellationToken cancellationToken)
    {
        TrainingResult result = default;
        await AcquireAsync(async either => result = await trainer.TrainAsync(task, update, either), cancellationToken);
        return result;
    }

    public async ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken)
    {
        Predictions predictions = default!;
        await AcquireAsync(async either => predictions = await trainer.PredictAsync(model, either), cancellationToken);
        return predictions;
    }

    public async ValueTask<Predictions> ValidateAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken)
    {
        Predictions predictions = default!;
        await AcquireAsync(async either => predictions = await trainer.ValidateAsync(model, either), cancellationToken);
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
    private Task AcquireAsync(Func<CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        lock (_gate)
            return _work = Task.Run(RunAsync, CancellationToken.None);

        async Task RunAsync()
        {
            using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _closing.Token);
            either.Token.ThrowIfCancellationRequested();
            await turns.RunAsync(trainer, () => work(either.Token));
        }
    }
}
