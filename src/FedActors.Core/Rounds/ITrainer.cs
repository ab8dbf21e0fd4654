using System.Collections.Immutable;
using FedActors.Core.Evaluation;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;

namespace FedActors.Core.Rounds;

/// <summary>
/// Trains a model on one hospital's patients. The rest of the federation never reads their records. If training throws
/// or returns numbers that are not finite, the hospital still sends an update, for example zeros. If training hangs,
/// the hospital misses the round.
/// </summary>
public interface ITrainer : IAsyncDisposable
{
    /// <summary>
    /// Gets ready for a job, before its first round. The answer reaches the hub: it may depend on settings, never on
    /// patients.
    /// </summary>
    ValueTask<Readiness> PrepareAsync(JobPlan job, CancellationToken stop);

    /// <summary>Trains for one round.</summary>
    /// <param name="update">Overwritten with the change of the parameters, in numbers of the layout's type.
    /// </param>
    /// <param name="stop">The round is over: nobody needs the update any more.</param>
    ValueTask<TrainingResult> TrainAsync(TrainingTask task, Memory<byte> update, CancellationToken stop);

    /// <summary>Applies a model to the hospital's held-out patients.</summary>
    /// <param name="model">As <see cref="TrainingTask.Model"/>.</param>
    ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken stop);
}

/// <summary>A trainer that limits what one patient adds. Without it, a job can protect whole hospitals only.</summary>
public interface IClipsPatients
{
    /// <summary>The number of training patients. Only the sampling uses this number.</summary>
    int Patients { get; }

    /// <summary>
    /// The sum of the contributions of some patients. Each is shortened to a length of at most <paramref name="clip"/>,
    /// and depends on that patient alone. A contribution that is not finite counts as zero.
    /// </summary>
    /// <param name="model">The parameters.</param>
    /// <param name="patients">Numbers below <see cref="Patients"/>, ascending; may be empty.</param>
    /// <param name="sum">As long as <paramref name="model"/>; overwritten.</param>
    ValueTask ClippedSumAsync(
        ReadOnlyMemory<double> model, ReadOnlyMemory<int> patients, double clip, Memory<double> sum,
        CancellationToken stop);
}

/// <summary>Whether a trainer can take part in a job.</summary>
/// <param name="Fault">Why it cannot; null if it can.</param>
/// <param name="Patients">Patients to train on: the weight of an update if training fails.</param>
public sealed record Readiness(Fault? Fault, long Patients)
{
    /// <summary>What the hospital should check in its data, one sentence each. They go to the hospital's own log, and
    /// contain no value of a patient.</summary>
    public ImmutableArray<string> Notes { get; init; } = [];
}

/// <summary>What a trainer needs to know of a round.</summary>
/// <param name="Model">The parameters, in numbers of the layout's type.</param>
/// <param name="Seed">Seeds what the trainer draws, so that the same round gives the same update.</param>
public sealed record TrainingTask(JobPlan Job, int Round, ReadOnlyMemory<byte> Model, ulong Seed)
{
    /// <summary>SCAFFOLD: add this vector to each gradient. Empty for other algorithms.</summary>
    public ReadOnlyMemory<double> Correction { get; init; }

    /// <summary>
    /// Identifies the model, so that a trainer need not read a large one twice; null if it is not known.
    /// </summary>
    public Digest? ModelHash { get; init; }

    /// <summary>Receives the number of finished steps. The hub never gets this number, because it can reveal the
    /// number of patients.</summary>
    public IProgress<TrainingProgress>? Progress { get; init; }
}

/// <param name="Done">Steps done in this round.</param>
/// <param name="Total">Steps of this round.</param>
public readonly record struct TrainingProgress(int Done, int Total);

/// <param name="Patients">Patients that the trainer trained on.</param>
/// <param name="Loss">Mean training loss of the round's model; infinite if it is not known.</param>
/// <param name="HasFailed">Whether training ended early. The update is then the last finite one, or zeros.</param>
public readonly record struct TrainingResult(long Patients, double Loss, bool HasFailed = false)
{
    /// <summary>A hospital without patients for the job sends zeros, with the smallest weight and no loss.</summary>
    public static TrainingResult WithoutPatients => new(0, double.PositiveInfinity);

    /// <summary>The exception that ended training; null if there was none. Log only its type and where it was thrown.
    /// Its message may contain a patient's values.</summary>
    public Exception? Cause { get; init; }
}
