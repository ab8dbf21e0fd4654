using System.Collections.Immutable;
using FedActors.Learning.Trainers;
using FedActors.Reports.Comparisons;

namespace FedActors.Simulation.Comparisons;

/// <summary>The metrics of the models that the federated model is compared with.</summary>
/// <param name="Ensemble">Of the mean of the hospitals' predictions.</param>
internal sealed record Baselines(ComparedMetrics Pooled, AloneSummary Alone, ComparedMetrics Ensemble)
{
    /// <summary>Empty unless there is a pooled model with the scales of the federated one.</summary>
    public ImmutableArray<double> PooledParameters { get; init; } = [];

    /// <summary>Of the model that the hospitals would train together without differential privacy; null if the job has
    /// none.</summary>
    public ComparedMetrics? WithoutNoise { get; init; }

    /// <summary>Null unless the hospitals can adapt the federated model.</summary>
    public LocalModels? Local { get; init; }

    /// <summary>For a run without a comparison.</summary>
    public static Baselines CreateSkipped(FederatedData data)
    {
        var none = ComparedMetrics.CreateFailed(data.Test.Rows, RunSummary.NoComparisonReason);
        return new Baselines(
            none, AloneSummary.Create([.. data.Hospitals.Select(hospital => Label(hospital, none))]), none);
    }

    internal static ComparedMetrics Label(HospitalData own, ComparedMetrics metrics) =>
        metrics with { Hospital = $"{own.Hospital}", TrainedOn = own.Train.Units };
}
