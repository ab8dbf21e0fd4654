using FedActors.Core.Privacy;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Learning.Models;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Trainers;

/// <summary>The rows of one job at one hospital, with the code that trains and applies a model on them.</summary>
/// <param name="Trainer">Prepare it for the job's model before it predicts.</param>
public sealed record ModelPatients(Records Train, Records Test, ITrainer Trainer)
    : JobPatients(Train, Test), ITrainingData
{
    /// <summary>Hears what the final model predicts here. It never throws. Null in a simulation.</summary>
    public Action<ITableModel, GlobalModel, Predictions>? OnEvaluated { get; init; }

    /// <summary>Postpones work for the hospital's console until the job has ended; only the last call counts. Its
    /// duration depends on the selected patients, so it must not delay a sum with noise.</summary>
    public Action<Action> Defer { get; init; } = _ => { };

    public override ValueTask<IPatientVectors> SplitByPatientAsync(IQuestion question, CancellationToken stop)
    {
        if (question is ScriptQuestion ofScript)
            return ofScript.SplitAsync(this, stop);
        if (question is ModelQuestion { Tested: { } weights } test)
            Defer(() => EvaluateHere(test.Job, weights));
        return base.SplitByPatientAsync(question, stop);
    }

    public override async ValueTask DisposeAsync()
    {
        await Trainer.DisposeAsync();
        await base.DisposeAsync();
    }

    protected override JobPatients With(Records train, Records test, Records validation)
    {
        var trainer = (Trainer as IPatientGradients)?.Admit(train, test, validation) ?? Trainer;
        return (ModelPatients)base.With(train, test, validation) with { Trainer = trainer };
    }

    private void EvaluateHere(TrainingJob job, GlobalModel weights)
    {
        var design = job.Model.Design;
        var selected = RowFilter.Parse(job.Job).Apply(job.OnlyEvaluates ? Train : Test);
        var table = design.Tabulate(selected.Usable(design, onlyLearnable: true), "the hospital's query");
        if (table.Rows > 0)
            OnEvaluated?.Invoke(job, weights, ModelCatalog.Create(job.Model).Predict(job.ReadWeights(weights), table));
    }
}

/// <summary>Lets the questions about a model reach its trainer.</summary>
public static class PatientsWithModel
{
    extension(JobPatients patients)
    {
        /// <exception cref="InvalidCastException">These are no <see cref="ModelPatients"/>.</exception>
        public ITrainer Trainer => ((ModelPatients)patients).Trainer;
    }
}

/// <summary>Patients that a model can be trained on.</summary>
public interface ITrainingData : IJobData
{
    ITrainer Trainer { get; }
}
