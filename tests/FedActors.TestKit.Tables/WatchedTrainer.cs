using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Statistics.Evaluation;

namespace FedActors.TestKit;

/// <summary>Shows each task to the test before it trains. The test may throw.</summary>
/// <param name="instead">The job that the trainer prepares for; null for the offered one.</param>
public sealed class WatchedTrainer(
    ITrainer trainer, Func<TrainingTask, TrainingTask> watch, TrainingPlan? instead = null)
    : ITrainer
{
    public ValueTask<Readiness> PrepareAsync(ITableModel job, CancellationToken cancellationToken) =>
        trainer.PrepareAsync(instead ?? job, cancellationToken);

    public ValueTask<TrainingResult> TrainAsync(
        TrainingTask task, Memory<byte> update, CancellationToken cancellationToken) =>
        trainer.TrainAsync(watch(task), update, cancellationToken);

    public ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken) =>
        trainer.PredictAsync(model, cancellationToken);

    public ValueTask<Predictions> ValidateAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken) =>
        trainer.ValidateAsync(model, cancellationToken);

    public ValueTask DisposeAsync() => trainer.DisposeAsync();
}
