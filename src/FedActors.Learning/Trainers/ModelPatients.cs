using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Statistics.Evaluation;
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

    public override async ValueTask DisposeAsync()
    {
        await Trainer.DisposeAsync();
        await base.DisposeAsync();
    }

    protected override JobPatients With(Records train, Records test, Records validation) =>
        (ModelPatients)base.With(train, test, validation) with { Trainer = Trainer.Admit(train, test, validation) };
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
