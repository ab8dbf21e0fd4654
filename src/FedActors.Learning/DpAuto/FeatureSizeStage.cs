//  The first scales of a linear probe's features
//      A column of a table has a declared range, but a feature can have any size. So one noisy histogram finds each
//      feature's order of magnitude, and InputScalingStage starts from there.

using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Tables.Faults;

namespace FedActors.Learning.DpAuto;

/// <summary>Estimates the size of each feature of a linear probe, with differential privacy.</summary>
internal sealed class FeatureSizeStage(TrainingPlan plan) : IAnalysis
{
    // Features within this factor of the typical size share it, because their own estimates are rough.
    private const double MaxSimilarRatio = 4;

    public AnalysisLimits Limits => field ??= plan.Budget!.DescribeLimits(
        "a histogram of feature magnitudes, with differential privacy", rounds: 1,
        plan.Budget.ToParts(MagnitudeHistogram.Allocation.LargestShare));

    public MaxVectorLengths MaxVectorLengths => new(MagnitudeHistogram.Bins * Probe.Features);

    private LinearProbe Probe => plan.Model.Network!.Probe!;

    /// <summary>Whether the job trains a linear probe on images.</summary>
    public static bool AppliesTo(TrainingPlan plan) => plan.Model is { IsProbe: true, Network.Probe.Features: > 0 };

    /// <summary>The estimated size of a feature; 1 if the job has none.</summary>
    public static double ReadSize(AnalysisState state, int feature) => state.Find<FeatureSize>() switch
    {
        null => 1,
        { IsUneven: true } size => size.Values[feature],
        var size => size.Value,
    };

    /// <summary>Whether some features have another order of magnitude than the others.</summary>
    public static bool AreUneven(AnalysisState state) => state.Find<FeatureSize>()?.IsUneven == true;

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums > 0)
            return null;
        var terms = plan.Model.Network!.Terms.Length;
        var places = Enumerable.Range(0, Probe.Features).Select(k => k < Probe.TermsAt ? k : k + terms);
        var histogram = new MagnitudeHistogram([.. places.Select(place => new MeasuredColumn(place))]);
        var question = plan.CreateQuestion(state, histogram.Length, () => histogram);
        return plan.Ask(
            state, "prepare", MagnitudeHistogram.Allocation.ChooseParts(plan, state, Probe.Features), question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        double[] counts = [.. sum.Totals.Take(MagnitudeHistogram.Bins * Probe.Features)];
        if (MagnitudeHistogram.FindTypicalSize(counts, sum.Noise) is not { } typical)
            return state;
        var sizes = MagnitudeHistogram.FindSizes(counts, sum.Noise, isBounded: false);
        if (Array.TrueForAll(sizes, IsSimilar))
            return state.With(new FeatureSize(typical, IsUneven: false));
        return state.With(new FeatureSize(typical, IsUneven: true)
        {
            Values = [.. sizes.Select(size => IsSimilar(size) ? typical : size)],
        });

        bool IsSimilar(double size) => Math.Max(size / typical, typical / size) <= MaxSimilarRatio;
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        if (state.Find<FeatureSize>() is not null)
            return result.Explain("The initial feature scales were estimated from a noisy histogram.");
        return result.Warn(AnalysisFaults.NoiseCaveat,
            "The noise hid the magnitude of the features, so training assumed that it is about 1. Either there "
            + "are too few patients for this epsilon, or the frozen layers return only zeros. Evaluate the model "
            + "before any use.");
    }

    /// <param name="Value">The typical size.</param>
    [StatePart("feature-size")]
    private sealed record FeatureSize(double Value, bool IsUneven)
    {
        /// <summary>The size of each feature; empty unless they are uneven.</summary>
        public ImmutableArray<double> Values { get; init; } = [];
    }
}
