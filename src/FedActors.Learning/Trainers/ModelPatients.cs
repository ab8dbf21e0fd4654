using System.Runtime.CompilerServices;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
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
    public override Readiness Check(IQuestion question)
    {
        if (question is not PrivateQuestion || Trainer is not NetworkTrainer { Probe: { } probe })
            return base.Check(question);
        var nobody = new PatientRecords(FeatureColumns.Outline(probe, Train.Table), [], []);
        return new JobPatients(nobody, nobody).Check(question);
    }

    // Once a probe has computed the features of these patients, its steps need no GPU.
    public ValueTask<IDisposable?> ReserveAsync(CancellationToken cancellationToken) =>
        Trainer is NetworkTrainer network && (network.Probe is null || !Readable.TryGetValue(this, out _))
            ? network.Runner.ReserveGpusAsync(cancellationToken)
            : default;

    public override async ValueTask AnswerAsync(
        IQuestion question, Memory<double> answer, CancellationToken cancellationToken)
    {
        var readable = await ReadFilesAsync(cancellationToken);
        await readable.AnswerFromTableAsync(question, answer, cancellationToken);
    }

    public override async ValueTask<IPatientVectors> SplitByPatientAsync(
        IQuestion question, CancellationToken cancellationToken)
    {
        var asked = (PrivateQuestion)question;
        if (asked is ModelQuestion { EvaluatedModel: { } weights } test)
            Defer(() => EvaluateHere(test.Job, weights));
        var readable = await ReadFilesAsync(cancellationToken);
        var table = readable.Compute(asked.Columns);
        if (asked is not ModelQuestion { Call: { } call, Job: var job })
            return table.Run(asked.CreateQuery());
        return table.Run(
            asked.CreateQuery(), await ((NetworkTrainer)Trainer).OpenAsync(table, job.Facts, call, cancellationToken));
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
        if (Trainer is not NetworkTrainer trainer)
            return this;
        if (Readable.TryGetValue(this, out var known))
            return known;
        int[] rows = [.. Train.Rows, .. Test.Rows, .. Validation.Rows];
        var table = await trainer.Network.ReadFilesAsync(Train.Table, rows, cancellationToken);
        OnFilesRead(table);
        return Readable.GetOrAdd(this, (ModelPatients)With(Move(Train), Move(Test), Move(Validation)));

        PatientRecords Move(PatientRecords records) => records with { Table = table };
    }

    private void EvaluateHere(TrainingPlan job, GlobalModel weights)
    {
        var design = job.Model.Design;
        var selected = RowFilter.Parse(job.Job).Apply(job.OnlyEvaluates ? Train : Test);
        var table = design.Tabulate(selected.KeepUsable(design, onlyLearnable: true), "the hospital's query");
        if (table.Rows > 0)
            OnEvaluated?.Invoke(job, weights, ModelCatalog.Create(job.Model).Predict(job.ReadWeights(weights), table));
    }
}

/// <summary>Lets the questions about a model reach its trainer.</summary>
internal static class PatientsWithModel
{
    extension(JobPatients patients)
    {
        /// <exception cref="InvalidCastException">These are no <see cref="ModelPatients"/>.</exception>
        public ITrainer Trainer => ((ModelPatients)patients).Trainer;
    }
}

/// <summary>Patients that a model can be trained on.</summary>
internal interface ITrainingData : IJobData
{
    ITrainer Trainer { get; }
}
