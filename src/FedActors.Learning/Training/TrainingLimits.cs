using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;

namespace FedActors.Learning.Training;

/// <summary>
/// A hospital's limits on the settings that shape its update. Without limits, a job could choose settings that make
/// an update reveal more about patients than training needs.
/// </summary>
/// <param name="Algorithms">The names of the allowed algorithms.</param>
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
    ImmutableArray<string> Algorithms,
    double MinimumRange,
    double MinimumRangePerPath,
    double MaximumLearningRate,
    long MaximumLocalSteps,
    double MaximumL2PerPatient,
    double MaximumProximalMu,
    long MinimumBatchSize,
    long MaximumWeights,
    long MinimumWeightCap) : IModelLimits
{
    /// <summary>The names that <see cref="Algorithms"/> can have.</summary>
    public static IEnumerable<string> AlgorithmNames => TrainingAlgorithm.Names.Prepend(TrainingAlgorithm.OnlySums);

    /// <summary>One verdict for each limit that applies, in a fixed order. Check a job when it arrives, and again when
    /// sums have decided its model.</summary>
    /// <param name="model">Null for a job without a model.</param>
    public ImmutableArray<RuleVerdict> Check(IJobModel? model)
    {
        // Sums have no steps, and each hospital's numbers count once.
        if (model is not TrainingPlan { OnlyEvaluates: false } plan)
            return [CheckAlgorithm(TrainingAlgorithm.OnlySums)];

        var algorithm = CheckAlgorithm(plan.Algorithm.Name);
        // The limits of a network's size are those of its files and of its environment.
        if (plan.Model.IsNetwork && plan.HasNoise)
            return plan.Algorithm.AveragesUpdates ? [algorithm, CheckRange(plan), .. CheckSteps(plan)] : [algorithm];
        if (!plan.Algorithm.AveragesUpdates)
            return [algorithm, CheckWeights(plan.Model)];
        // A script or a graph can shape its update in any way, whatever the job's settings for steps are.
        if (!plan.Model.IsBuiltIn)
            return [algorithm, CheckRange(plan), CheckCap(plan)];
        return [algorithm, CheckRange(plan), .. CheckSteps(plan), CheckWeights(plan.Model), CheckCap(plan)];
    }

    private static RuleVerdict Judge(string key, bool holds, string asked, string allowed) =>
        RuleVerdict.Create(key, holds, TrainingFaults.UpdateAgainstPolicy, asked, allowed);

    private static string Write(double value) => RuleVerdict.Write(value);

    private RuleVerdict CheckAlgorithm(string name) =>
        Judge("algorithms", Algorithms.Contains(name), name, string.Join(" or ", Algorithms));

    private RuleVerdict CheckWeights(ModelPlan model)
    {
        var weights = model.CountWeights();
        return Judge(
            "maximum-weights", weights <= MaximumWeights, $"{Write(weights)} weights", $"at most {MaximumWeights}");
    }

    private RuleVerdict CheckRange(TrainingPlan plan)
    {
        var range = plan.SecureAggregation.Range;
        return Judge(
            "minimum-range", range >= MinimumRange, $"range {Write(range)}", $"at least {Write(MinimumRange)}");
    }

    private RuleVerdict CheckCap(TrainingPlan plan)
    {
        var cap = plan.SecureAggregation.WeightCap;
        return Judge("minimum-weight-cap", plan.HasNoise || cap >= MinimumWeightCap,
            $"weight-cap {cap}", $"at least {MinimumWeightCap} in secure sums without differential privacy");
    }

    private IEnumerable<RuleVerdict> CheckSteps(TrainingPlan plan)
    {
        if (plan.Algorithm.Steps is not { } training)
            yield break;
        var range = plan.SecureAggregation.Range;
        var path = training.Count * training.LearningRate;
        yield return Judge("minimum-range-per-path", range >= MinimumRangePerPath * path,
            $"range {Write(range)} for a path of {Write(path)} (local-steps times learning-rate)",
            $"at least {Write(MinimumRangePerPath)} times the path");
        yield return Judge("maximum-learning-rate", training.LearningRate <= MaximumLearningRate,
            $"learning-rate {Write(training.LearningRate)}", $"at most {Write(MaximumLearningRate)}");
        yield return Judge("maximum-local-steps", training.Count <= MaximumLocalSteps,
            $"{training.Count} local steps", $"at most {MaximumLocalSteps}");
        yield return CheckPenalty(plan);

        var mu = training.ProximalWeight;
        yield return Judge("maximum-proximal-mu", mu <= MaximumProximalMu,
            $"proximal-mu {Write(mu)}", $"at most {Write(MaximumProximalMu)}");

        var size = training.BatchSize;
        yield return Judge("minimum-batch-size", size is null || size >= MinimumBatchSize,
            size is null ? "batches of all patients" : $"batches of {size} patients", $"at least {MinimumBatchSize}");
    }

    // The rule waits until the patients are counted. No hospital answers a TrainingStep without their number.
    private RuleVerdict CheckPenalty(TrainingPlan plan)
    {
        var l2 = plan.Algorithm.Penalty;
        var isCounted = plan.Patients > 0;
        var patients = isCounted ? $"{plan.Patients} patients" : "patients who are not counted yet";
        return Judge("maximum-l2-per-patient", !isCounted || l2 <= MaximumL2PerPatient * plan.Patients,
            $"l2 {Write(l2)} for {patients}", $"at most {Write(MaximumL2PerPatient)} a patient");
    }
}
