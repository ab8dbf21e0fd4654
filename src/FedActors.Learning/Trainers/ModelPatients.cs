using System.Runtime.CompilerServices;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;
using FedActors.Tables.PrivateQueries;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Trainers;

/// <summary>The rows of one job at one hospital, with the code that trains and applies a model on them.</summary>
/// <param name="Trainer">Prepare it for the job's model before it predicts.</param>
public sealed record ModelPatients(PatientRecords Train, PatientRecords Test, ITrainer Trainer)
    : JobPatients(Train, Test), ITrainingData
{
    // A field would survive a copy by 'with'.
    private static readonly ConditionalWeakTable<ModelPatients, ModelPatients> Readable = [];

    /// <summary>Hears what the final model predicts here. It never throws. Null in a simulation.</summary>
    public Action<ITableModel, GlobalModel, Predictions>? OnEvaluated { get; init; }

    /// <summary>Postpones work for the hospital's console until the job has ended; only the last call counts. Its
    /// duration depends on the selected patients, so it must not delay a noisy sum.</summary>
    public Action<Action> Defer { get; init; } = _ => { };

    /// <summary>Receives the table each time that the files of a set of patients have been read.</summary>
    public Action<Table> OnFilesRead { get; init; } = _ => { };

    // A probe's features do not exist before its files are read, and with differential privacy that follows the charge.
    public override Readiness CheckReadiness(IQuestion question)
    {
        var features = question is PrivateQuestion ? Trainer.OutlineFeatures(Train.Table) : null;
        if (features is null)
            return base.CheckReadiness(question);
        var nobody = new PatientRecords(features, [], []);
        return new JobPatients(nobody, nobody).CheckReadiness(question);
    }

    public ValueTask<IDisposable?> ReserveAsync(CancellationToken cancellationToken) =>
        Trainer.ReserveAsync(hasReadFiles: Readable.TryGetValue(this, out _), cancellationToken);

    public override async ValueTask AnswerAsync(
        IQuestion question, Memory<double> answer, CancellationToken cancellationToken)
    {
        var readable = await ReadFilesAsync(cancellationToken);
        await readable.AnswerFromTableAsync(question, answer, cancellationToken);
    }

    public override async ValueTask<IPatientVectors> SplitByPatientAsync(
        IQuestion question, CancellationToken cancellationToken)
    {
        var query = (PrivateQuestion)question;
        if (query is ModelQuestion { EvaluatedModel: { } weights } evaluation)
            Defer(() => EvaluateLocally(evaluation.Plan, weights));
        var readable = await ReadFilesAsync(cancellationToken);
        var table = readable.Compute(query.Columns);
        var outputs = await Trainer.ComputeOutputsAsync(table, query, cancellationToken);
        return table.Run(query.CreateQuery(), outputs);
    }

    public override async ValueTask DisposeAsync()
    {
        await Trainer.DisposeAsync();
        await base.DisposeAsync();
    }

    private ValueTask AnswerFromTableAsync(
        IQuestion question, Memory<double> answer, CancellationToken cancellationToken) =>
        base.AnswerAsync(question, answer, cancellationToken);

    // The same patients, whose unreadable files are missing values. With differential privacy, they are only the
    // charged ones.
    private async ValueTask<ModelPatients> ReadFilesAsync(CancellationToken cancellationToken)
    {
        if (Readable.TryGetValue(this, out var known))
            return known;
        var table = await Trainer.ReadFilesAsync(this, cancellationToken);
        if (table is null)
            return this;
        OnFilesRead(table);
        return Readable.GetOrAdd(this, (ModelPatients)With(Move(Train), Move(Test), Move(Validation)));

        PatientRecords Move(PatientRecords records) => records with { Table = table };
    }

    private void EvaluateLocally(TrainingPlan plan, GlobalModel weights)
    {
        var design = plan.Model.Design;
        var selected = RowFilter.Parse(plan.Context).Apply(plan.OnlyEvaluates ? Train : Test);
        var table = design.Tabulate(selected.KeepUsable(design, onlyLearnable: true), "the hospital's query");
        if (table.Rows > 0)
            OnEvaluated?.Invoke(
                plan, weights, ModelCatalog.Create(plan.Model).Predict(plan.ReadWeights(weights), table));
    }
}

/// <summary>Patients that a model can be trained on.</summary>
internal interface ITrainingData : IJobData
{
    ITrainer Trainer { get; }
}

/// <summary>The one place where the runtime's general view of patients turns back into training data.</summary>
internal static class TrainingDataExtensions
{
    extension(IJobData data)
    {
        /// <exception cref="InvalidCastException">The hospital opened the job without a trainer.</exception>
        public ITrainer Trainer => ((ITrainingData)data).Trainer;
    }
}
