namespace FedActors.Analyses.Training;

/// <summary>Creates the aggregation strategy for a job.</summary>
public static class AggregationStrategies
{
    /// <summary>
    /// The strategy of a job. With shared noise, <see cref="NoisyGradientStep"/> first converts the noisy sum to an
    /// update.
    /// </summary>
    public static IAggregationStrategy Create(JobPlan plan, ModelLayout layout)
    {
        var strategy = Create(plan.Training, plan.Patients);
        return plan.Privacy.IsDistributed ? new NoisyGradientStep(plan, layout, strategy) : strategy;
    }

    /// <summary>The next model of a strategy without state.</summary>
    public static double[] Next(
        this IAggregationStrategy strategy, ReadOnlySpan<double> parameters, AggregatedUpdate sum) =>
        strategy.Next(parameters, [], sum);

    /// <summary>The strategy of <paramref name="plan"/>.</summary>
    /// <param name="patients">Number of training patients at all hospitals (<see cref="JobPlan.Patients"/>). SCAFFOLD
    /// uses it as a weight.</param>
    public static IAggregationStrategy Create(TrainingPlan plan, long patients = 0)
    {
        var (algorithm, server) = (plan.Algorithm, plan.Server);
        return algorithm switch
        {
            Algorithm.FedAvg or Algorithm.FedProx => new FedAvg(),
            Algorithm.FedAvgM => new FedAvgM(server.Rate, server.Momentum),
            Algorithm.FedAdam =>
                new FederatedAdaptive(SecondMoment.Adam, server.Rate, server.Beta1, server.Beta2, server.Tau),
            Algorithm.FedYogi =>
                new FederatedAdaptive(SecondMoment.Yogi, server.Rate, server.Beta1, server.Beta2, server.Tau),
            Algorithm.FedAdagrad => new FederatedAdaptive(SecondMoment.Adagrad, server.Rate, 0, 0, server.Tau),
            Algorithm.Scaffold => new Scaffold(server.Rate, plan.LocalSteps, plan.LearningRate, patients),
            // The robust rule has already combined all updates into one. The strategy only adds it to the model.
            _ when algorithm.IsRobust() => new FedAvg(),
            _ => throw new ArgumentOutOfRangeException(nameof(plan), algorithm, "Unknown algorithm."),
        };
    }
}
