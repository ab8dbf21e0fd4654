using FedActors.Learning.FedAvg;
using FedActors.Learning.Newton;
using FedActors.Learning.Plans;

namespace FedActors.TestKit.Tables;

/// <summary>Names an algorithm in the attributes of a test.</summary>
public enum Algorithm { FedAvg, Newton, FedAvgM, FedProx, FedAdam, FedYogi, FedAdagrad }

/// <summary>Makes each algorithm from the same steps.</summary>
public static class SameSteps
{
    internal static FedAvgSettings Take(int rounds, int localSteps, double learningRate, int? batchSize, double l2) =>
        new() { Rounds = rounds, LocalSteps = localSteps, LearningRate = learningRate, BatchSize = batchSize, L2 = l2 };

    /// <summary>Another algorithm with these rounds, steps and penalty.</summary>
    /// <param name="own">Its further keys. Null: their defaults.</param>
    internal static TrainingAlgorithm As(this FedAvgSettings steps, Algorithm algorithm, FurtherKeys? own = null) =>
        algorithm == Algorithm.Newton
            ? new NewtonSettings { Rounds = steps.Rounds, L2 = steps.L2 }
            : steps.AsLocal(algorithm, own);

    /// <inheritdoc cref="As"/>
    internal static FedAvgSettings AsLocal(this FedAvgSettings steps, Algorithm algorithm, FurtherKeys? own = null) =>
        Create(algorithm, own ?? new FurtherKeys()) with
        {
            Rounds = steps.Rounds,
            LocalSteps = steps.LocalSteps,
            LearningRate = steps.LearningRate,
            BatchSize = steps.BatchSize,
            L2 = steps.L2,
        };

    private static FedAvgSettings Create(Algorithm algorithm, FurtherKeys own)
    {
        var rate = own.ServerLearningRate;
        return algorithm switch
        {
            Algorithm.FedProx => new FedProxSettings { ProximalMu = own.ProximalMu },
            Algorithm.FedAvgM => new FedAvgMSettings { ServerLearningRate = rate, Momentum = own.Momentum },
            Algorithm.FedAdam => Adapt(new FedAdamSettings()),
            Algorithm.FedYogi => Adapt(new FedYogiSettings()),
            Algorithm.FedAdagrad => new FedAdagradSettings { ServerLearningRate = rate, Tau = own.Tau },
            _ => new FedAvgSettings(),
        };

        FedAdamSettings Adapt(FedAdamSettings plain) =>
            plain with { ServerLearningRate = rate, Beta1 = own.Beta1, Beta2 = own.Beta2, Tau = own.Tau };
    }
}

/// <summary>The keys that only some algorithms have.</summary>
public sealed record FurtherKeys(
    double? ServerLearningRate = null, double Momentum = 0.9, double Beta1 = 0.9, double Beta2 = 0.99,
    double Tau = 0.001, double ProximalMu = 0.01);
