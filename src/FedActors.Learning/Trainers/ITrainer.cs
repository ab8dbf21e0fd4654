using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Patients;
using FedActors.Tables.PrivateQueries;
using FedActors.Tables.Questions;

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

    /// <summary>Returns an empty table with the columns that <see cref="ReadFilesAsync"/> will add to this one, or null
    /// if it adds none.</summary>
    Table? OutlineFeatures(Table table) => null;

    /// <summary>Holds the hardware that a step needs, such as a GPU, until the result is disposed.</summary>
    /// <param name="hasReadFiles">Whether <see cref="ReadFilesAsync"/> has already run for the step's patients.</param>
    ValueTask<IDisposable?> ReserveAsync(bool hasReadFiles, CancellationToken cancellationToken) => default;

    /// <summary>Reads the files of these patients, such as images.</summary>
    /// <returns>Their table with unreadable files as missing values, or null if the trainer reads no files.</returns>
    ValueTask<Table?> ReadFilesAsync(JobPatients patients, CancellationToken cancellationToken) => default;

    /// <summary>Computes what a private query needs besides the rows, such as a network's gradients.</summary>
    /// <returns>Null if the query needs only the rows, as it does for every built-in model.</returns>
    ValueTask<INetworkOutputs?> ComputeOutputsAsync(
        QueryTable table, PrivateQuestion question, CancellationToken cancellationToken) => default;
}
