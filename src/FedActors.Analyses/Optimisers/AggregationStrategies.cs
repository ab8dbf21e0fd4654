using FedActors.Analyses.Trainers;

namespace FedActors.Analyses.Optimisers;

/// <summary>Creates the aggregation strategy for a job.</summary>
public static class AggregationStrategies
{
    /// <summary>
    /// The strategy of a job. With shared noise, <see cref="NoisyGradientStep"/> first converts the noisy sum to an
    /// update.
    /// </summary>
    public static IAggregationStrategy Create(TrainingJob job)
    {
        var strategy = Create(job.Training);
        return job.Privacy.IsDistributed ? new NoisyGradientStep(job, strategy) : strategy;
    }

    /// <summary>The next model of a strategy without state.</summary>
    public static double[] Next(
        this IAggregationStrategy strategy, ReadOnlySpan<double> parameters, AggregatedUpdate sum) =>
        strategy.Next(parameters, [], sum);

    /// <summary>The strategy of <paramref name="plan"/>.</summary>
    public static IAggregationStrategy Create(TrainingPlan plan)
    {
        var rate = plan.ChooseServerRate();
        return plan.Algorithm switch
        {
            Algorithm.FedAvg or Algorithm.FedProx => new FedAvg(),
            Algorithm.FedAvgM => new FedAvgM(rate, plan.Momentum),
            Algorithm.FedAdam => new FederatedAdaptive(SecondMoment.Adam, rate, plan.Beta1, plan.Beta2, plan.Tau),
            Algorithm.FedYogi => new FederatedAdaptive(SecondMoment.Yogi, rate, plan.Beta1, plan.Beta2, plan.Tau),
            Algorithm.FedAdagrad => new FederatedAdaptive(SecondMoment.Adagrad, rate, 0, 0, plan.Tau),
            _ => throw new ArgumentOutOfRangeException(nameof(plan), plan.Algorithm, "The algorithm has no strategy."),
        };
    }
}
