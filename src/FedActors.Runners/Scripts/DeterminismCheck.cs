//  Whether a script's update depends only on its task
//      A node may start a script anew between any two rounds, for example to make room for another job. So a simulation
//      repeats one round in a new process, with the same seed and a copy of the job's persistent folder.
//  Cause:    if the updates differ, a second new process runs. If the two new ones agree, the first process has
//            remembered something. Otherwise the script draws random numbers that the task's seed does not decide.

using System.Numerics.Tensors;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Runners.Processes;
using FedActors.Runners.Scripts.Folders;
using FedActors.Statistics.Evaluation;

namespace FedActors.Runners.Scripts;

/// <summary>A script's trainer that repeats one round in a new process.</summary>
/// <param name="round">The round to repeat, from 1.</param>
/// <param name="warn">Is told the cause, in sentences, if the updates differ.</param>
public sealed class DeterminismCheck(ScriptTrainer trainer, int round, Action<string> warn) : ITrainer
{
    // As a share of the update's length. Threads and GPUs add in varying orders.
    private const double Tolerance = 1e-3;

    // Chance alone rarely makes one difference so many times as large as another.
    private const double BeyondChance = 5;

    private string Saved => $"{trainer.Folder}-saved";

    private string Repeat => $"{trainer.Folder}-repeat";

    /// <inheritdoc/>
    public ValueTask<Readiness> PrepareAsync(ITableModel job, CancellationToken cancellationToken) =>
        trainer.PrepareAsync(job, cancellationToken);

    /// <inheritdoc/>
    public async ValueTask<TrainingResult> TrainAsync(
        TrainingTask task, Memory<byte> update, CancellationToken cancellationToken)
    {
        if (task.Round != round)
            return await trainer.TrainAsync(task, update, cancellationToken);
        await JobFolders.CopyAsync(trainer.Folder, Saved);
        var result = await trainer.TrainAsync(task, update, cancellationToken);
        await CompareAsync(task, Read(task, update.Span), cancellationToken);
        await UntrustedFiles.TryDeleteFolderAsync(Saved);
        await UntrustedFiles.TryDeleteFolderAsync(Repeat);
        return result;
    }

    /// <inheritdoc/>
    public ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken) =>
        trainer.PredictAsync(model, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<Predictions> ValidateAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken) =>
        trainer.ValidateAsync(model, cancellationToken);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => trainer.DisposeAsync();

    private static double[] Read(TrainingTask task, ReadOnlySpan<byte> update)
    {
        var layout = ((ITableModel)task.Plan).Metadata.Layout;
        var numbers = new double[layout.Length];
        layout.Element.Read(update, numbers);
        return numbers;
    }

    private async Task CompareAsync(TrainingTask task, double[] original, CancellationToken cancellationToken)
    {
        var repeated = await RepeatAsync(task, cancellationToken);
        var difference = TensorPrimitives.Distance(original, repeated);
        var length = Math.Max(TensorPrimitives.Norm(original), TensorPrimitives.Norm(repeated));
        if (difference <= Tolerance * length)
            return;
        var again = await RepeatAsync(task, cancellationToken);
        var probability = TensorPrimitives.Distance(repeated, again);
        var cause = difference > BeyondChance * probability
            ? "The script remembers earlier tasks, for example in an optimizer, a scheduler or a generator that it "
                + "creates before its loop. A node may restart a script between rounds, so the model would depend on "
                + "other jobs. Create them in the loop, from task.round and task.seed, or save them in task.folder."
            : "Two new processes differ too, so the script uses random numbers that task.seed does not determine. Seed "
                + "each generator with it. Until then, this check cannot tell whether it remembers earlier tasks.";
        warn(Invariant(
            $"In a new process, the update of round {round} differed by {100 * difference / length:0.#}%. {cause}"));
    }

    private async Task<double[]> RepeatAsync(TrainingTask task, CancellationToken cancellationToken)
    {
        await JobFolders.CopyAsync(Saved, Repeat);
        await using var repeat = trainer.CopyTo(Repeat);
        await repeat.PrepareAsync(task.Plan, cancellationToken);
        var update = new byte[task.Model.Length];
        await repeat.TrainAsync(task, update, cancellationToken);
        return Read(task, update);
    }
}
