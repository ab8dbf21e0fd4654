using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Protocol.Cryptography;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Trainers;

/// <summary>
/// Trains a model on one hospital's patients. The rest of the federation never reads their records. If a built-in model
/// diverges, the hospital still sends an update, for example zeros. If a script or a network fails, or if training
/// hangs, the hospital misses the round.
/// </summary>
public interface ITrainer : IAsyncDisposable
{
    /// <summary>
    /// Gets ready for a job, before its first round. The answer reaches the hub: it may depend on settings, never on
    /// patients.
    /// </summary>
    ValueTask<Readiness> PrepareAsync(ITableModel job, CancellationToken cancellationToken);

    /// <summary>Trains for one round.</summary>
    /// <param name="update">Overwritten with the change of the parameters, in numbers of the layout's type.
    /// </param>
    /// <param name="cancellationToken">The round is over: nobody needs the update any more.</param>
    ValueTask<TrainingResult> TrainAsync(TrainingTask task, Memory<byte> update, CancellationToken cancellationToken);

    /// <summary>Applies a model to the hospital's held-out patients.</summary>
    /// <param name="model">As <see cref="TrainingTask.Model"/>.</param>
    ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken);

    /// <summary>Applies a model to the hospital's validation patients. Without any, there are no cases.</summary>
    /// <inheritdoc cref="PredictAsync" path="/param"/>
    ValueTask<Predictions> ValidateAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken) =>
        new(new Predictions(default, Outcomes.None(0)));
}

/// <summary>What a trainer needs to know of a round.</summary>
/// <param name="Model">The parameters, in numbers of the layout's type.</param>
/// <param name="Seed">Seeds what the trainer draws, so that the same round gives the same update.</param>
public sealed record TrainingTask(TrainingPlan Job, int Round, ReadOnlyMemory<byte> Model, ulong Seed)
{
    /// <summary>
    /// Identifies the model, so that a trainer need not read a large one twice; null if it is not known.
    /// </summary>
    public Digest? ModelHash { get; init; }

    /// <summary>Receives the number of finished steps. The hub never gets this number, because it can reveal the
    /// number of patients.</summary>
    public IProgress<StepProgress>? Progress { get; init; }
}

/// <param name="Patients">Patients that the trainer trained on.</param>
/// <param name="Loss">Mean training loss of the round's model; infinite if it is not known.</param>
/// <param name="HasFailed">Whether training ended early. The update is then the last finite one, or zeros.</param>
public readonly record struct TrainingResult(long Patients, double Loss, bool HasFailed = false)
{
    /// <summary>A hospital without patients for the job sends zeros, with the smallest weight and no loss.</summary>
    public static TrainingResult WithoutPatients => new(0, double.PositiveInfinity);

    /// <summary>Whether the job's script has lost its variables since its first round.</summary>
    public bool WasRestarted { get; init; }

    /// <summary>The exception that ended training; null if there was none. Log only its type and where it was thrown.
    /// Its message may contain a patient's values.</summary>
    public Exception? Cause { get; init; }
}
