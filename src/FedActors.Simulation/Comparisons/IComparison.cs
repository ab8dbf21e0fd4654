using FedActors.Analyses.Models;
using FedActors.Core.VectorCodes;
using FedActors.Simulation.Patients;

namespace FedActors.Simulation.Comparisons;

/// <summary>What only a simulation can do, because it has all patients: test a model on all held-out patients, and
/// train the models that the federated model is compared with.</summary>
internal interface IComparison
{
    /// <summary>Trains the other models.</summary>
    Task<Baselines> TrainOthersAsync(CancellationToken cancel);

    /// <summary>Applies the federated model to the test patients.</summary>
    Task<Trial> TestAsync(GlobalModel weights, CancellationToken cancel);

    /// <param name="threshold">For a binary outcome: the probability from which a case counts as positive.</param>
    /// <param name="folder">Where a program may work.</param>
    static IComparison Of(SimulatedJob job, double threshold, string folder) => job.Program is { } program
        ? new ProgramComparison(job, program, threshold, folder)
        : new TabularComparison(job, threshold);
}

/// <summary>For models that FedActors trains.</summary>
internal sealed class TabularComparison(SimulatedJob job, double threshold) : IComparison
{
    public Task<Baselines> TrainOthersAsync(CancellationToken cancel) =>
        Task.Factory.StartNew(() => Baselines.Of(job.Data, job.Plan, threshold), cancel,
            TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public Task<Trial> TestAsync(GlobalModel weights, CancellationToken cancel)
    {
        var predictions = ModelCatalog.Create(job.Plan.Model).Predict(weights.Parameters, job.Data.Test);
        return Task.FromResult(Trial.Divide(job.Data, predictions.Answers));
    }
}
