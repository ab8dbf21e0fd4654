using System.Collections.Immutable;

namespace FedActors.Analyses.Training;

/// <summary>
/// A hospital's limits on the settings that shape its update. Without limits, the hub could choose settings that make
/// an update reveal more about patients than training needs.
/// </summary>
/// <param name="Algorithms">The allowed algorithms.</param>
/// <param name="MinimumRange">The smallest <see cref="SecureAggregationPlan.Range"/>.</param>
/// <param name="MinimumRangePerPath">The smallest range divided by steps times their length. A smaller range shortens
/// nearly every update to the same size, and a sum of such updates tells the signs of single hospitals.</param>
/// <param name="MaximumLearningRate">The largest learning rate.</param>
/// <param name="MaximumLocalSteps">The most local steps in a round.</param>
/// <param name="MaximumL2PerPatient">Largest l2 divided by all training patients of the job: the weight decay of a
/// step.</param>
/// <param name="MaximumProximalMu">The largest weight of the proximal term of FedProx.</param>
/// <param name="MinimumBatchSize">The fewest patients in a step, if the job sets a number.</param>
/// <param name="MaximumWeights">The largest number of weights in a model.</param>
/// <param name="MinimumWeightCap">The smallest <see cref="SecureAggregationPlan.WeightCap"/> of secure sums without
/// noise. A hospital evaluates a model on no more patients than the cap, and figures over a few patients tell each
/// one's values.</param>
public sealed record TrainingLimits(
    ImmutableArray<Algorithm> Algorithms,
    double MinimumRange,
    double MinimumRangePerPath,
    double MaximumLearningRate,
    long MaximumLocalSteps,
    double MaximumL2PerPatient,
    double MaximumProximalMu,
    long MinimumBatchSize,
    long MaximumWeights,
    long MinimumWeightCap)
{
    /// <summary>The number of weights of the model in a plan. This does not create the model, which may be
    /// huge.</summary>
    public static double WeightsOf(ModelPlan model)
    {
        if (model.Network.Length > 0)
            return model.Layout.Length;
        var (weights, inputs) = (0.0, (double)model.Features.Length);
        foreach (var outputs in (int[])[.. model.Hidden, Math.Max(1, model.Classes.Length)])
            (weights, inputs) = (weights + (inputs + 1) * outputs, outputs);
        return weights;
    }
}
