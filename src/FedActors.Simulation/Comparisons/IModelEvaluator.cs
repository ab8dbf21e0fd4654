using FedActors.Core.VectorCodes;
using FedActors.Simulation.Patients;

namespace FedActors.Simulation.Comparisons;

/// <summary>What only a simulation can do, because it has all patients: test a model on all held-out patients, and
/// train the models that the federated model is compared with.</summary>
internal interface IModelEvaluator
{
    /// <summary>Trains the other models.</summary>
    Task<Baselines> TrainOthersAsync(CancellationToken cancel);

    /// <summary>Applies the federated model to the test patients.</summary>
    Task<Trial> EvaluateAsync(GlobalModel weights, CancellationToken cancel);

    /// <param name="threshold">For a binary outcome: the probability from which a case counts as positive.</param>
    /// <param name="folder">Where a program may work.</param>
    static IModelEvaluator Create(SimulatedTraining job, double threshold, string folder) =>
        job.Opened.Program is { } program
            ? new ProgramEvaluator(job, program, threshold, folder)
            : new TabularEvaluator(job, threshold);
}

/// <summary>For models that FedActors trains.</summary>
internal sealed class TabularEvaluator(SimulatedTraining job, double threshold) : IModelEvaluator
{
    public Task<Baselines> TrainOthersAsync(CancellationToken cancel) =>
        Task.Factory.StartNew(() => Baselines.Of(job.Data, job.Model, threshold), cancel,
            TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public Task<Trial> EvaluateAsync(GlobalModel weights, CancellationToken cancel)
    {
        var predictions = job.Model.Predict(weights.Parameters, job.Data.Test);
        return Task.FromResult(Trial.Divide(job.Data, predictions.Answers));
    }
}
