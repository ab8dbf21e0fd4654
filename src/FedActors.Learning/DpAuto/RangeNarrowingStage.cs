//  A generous range costs no accuracy
//      A number is scaled by its declared range, so one that fills a tiny part of it would drown in the noise. One
//      noisy histogram finds how far each number lies from 0, or from the end of its range that is nearest to 0. The
//      model then scales it as if the dictionary had declared a range of that size.
//  Repeats:  with few patients for many numbers, one sum shows that some ranges are generous, but not which. Only then
//            do further sums add to the histogram.
//  Values:   those beyond the narrower range are used as they are. No sum relies on a range for its privacy.

using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Tables.Designs;
using FedActors.Tables.Formulas;

namespace FedActors.Learning.DpAuto;

/// <summary>Narrows the declared ranges of a table's numbers, and of a numeric target, to their order of magnitude.
/// </summary>
internal sealed class RangeNarrowingStage(TrainingPlan plan) : IAnalysis
{
    private const double End = DataIndependentDefaults.MaxScaledValue;

    // A range is generous if it reaches beyond so many times the size of its values. It then ends at NarrowReach.
    private const double GenerousReach = 10;
    private const double NarrowReach = 3;

    // A number's own counts are clear if their noise is below this share of the patients.
    private const double ClearPrecision = 0.08;

    public AnalysisLimits Limits => field ??= plan.Budget!.DescribeLimits(
        "a histogram of each number's magnitude, with differential privacy", MaxSums,
        Count == 0 ? 0 : plan.Budget.ToParts(MagnitudeHistogram.Allocation.LargestShare));

    public MaxVectorLengths MaxVectorLengths => new(MagnitudeHistogram.Bins * Count);

    // A numeric target may need that share of the budget for its own centre and scale.
    private int MaxSums => InputScalingStage.HasNumericTarget(plan.Model) ? 1 : 4;

    private ModelDesign Design => plan.Model.Design;

    // The indexes of the numbers among the design's features.
    private int[] Numbers => field ??= MayRescale
        ? [.. Design.Matrix.Design.Columns.Index().Where(item => !item.Item.IsIndicator).Select(item => item.Index)]
        : [];

    private int Count => Numbers.Length + (InputScalingStage.HasNumericTarget(plan.Model) ? 1 : 0);

    // Earlier weights fit only the scales that they were trained on. A network's file always has weights.
    private bool MayRescale => !Design.Columns.IsEmpty && plan.Context.Terms.StartFrom is null
        && (plan.Model.IsNetwork || plan.Context.Terms.Weights is null);

    private Feature Target => new("", Design.Target.Centre!.Value, plan.Model.Unit);

    /// <summary>The range of a numeric target, in the units that its declared range gives it.</summary>
    public static ScaledRange ReadTargetRange(AnalysisState state) => state.Find<ScaledRange>() ?? ScaledRange.Whole;

    /// <summary>The scaled value of 0, or of the end of the range that is nearest to 0.</summary>
    public static double FindOrigin(Feature feature) => Math.Clamp(feature.Apply(0), -End, End);

    public Step? NextStep(AnalysisState state)
    {
        if (Count == 0 || state.Sums > 0 && state.Find<UnclearCounts>()?.Sums != state.Sums)
            return null;
        var histogram = new MagnitudeHistogram([.. ListColumns()]);
        var question = plan.CreateQuestion(state, histogram.Length, () => histogram);
        return plan.Ask(state, "prepare", MagnitudeHistogram.Allocation.ChooseParts(plan, state, Count), question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var earlier = state.Find<UnclearCounts>() ?? new(new double[MagnitudeHistogram.Bins * Count], 0, 0);
        double[] counts = [.. earlier.Counts.Zip(sum.Totals, (before, now) => before + now)];
        var noise = Math.Sqrt(earlier.Noise * earlier.Noise + sum.Noise * sum.Noise);
        var sums = state.Sums + 1;
        var isClear = noise * Math.Sqrt(Count) <= ClearPrecision * sums * state.Find<NoisyCounts>()!.Patients;
        if (sums < MaxSums && !isClear && MagnitudeHistogram.ListLowPairs(counts, noise).Any())
            return state.With(new UnclearCounts(counts, noise, sums));

        var sizes = MagnitudeHistogram.FindSizes(counts, noise, isBounded: true);
        if (InputScalingStage.HasNumericTarget(plan.Model))
            state = state.With(Narrow(Target, sizes[^1]));
        var features = Design.Features.ToBuilder();
        foreach (var (k, size) in Numbers.Zip(sizes))
            features[k] = Rescale(features[k], Narrow(features[k], size));
        return features.SequenceEqual(Design.Features) ? state : state.With(new EstimatedFeatures([.. features]));
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    // The far end of the range lies at the histogram's largest size.
    private static double FindUnit(Feature feature) =>
        (End + Math.Abs(FindOrigin(feature))) / MagnitudeHistogram.LargestSize;

    private static ScaledRange Narrow(Feature feature, double size)
    {
        if (GenerousReach * size >= MagnitudeHistogram.LargestSize)
            return ScaledRange.Whole;
        var reach = NarrowReach * size * FindUnit(feature);
        var low = Math.Max(-End, FindOrigin(feature) - reach);
        var high = Math.Min(End, FindOrigin(feature) + reach);
        return new ScaledRange((low + high) / 2, (high - low) / (2 * End));
    }

    private static Feature Rescale(Feature feature, ScaledRange range)
    {
        var centre = feature.Centre + feature.Scale * range.Centre;
        return feature with { Centre = centre, Scale = feature.Scale * range.Width, Fill = centre };
    }

    private IEnumerable<MeasuredColumn> ListColumns()
    {
        var firstTerm = plan.Model.IsProbe ? plan.Model.Network!.Probe!.TermsAt : 0;
        var features = Design.Features;
        foreach (var k in Numbers)
            yield return new MeasuredColumn(firstTerm + k, FindOrigin(features[k]), FindUnit(features[k]));
        if (!InputScalingStage.HasNumericTarget(plan.Model))
            yield break;
        // A probe's regression leaves its target unscaled.
        var (_, centre, scale) = plan.Model.IsProbe ? Target : new Feature("");
        yield return new MeasuredColumn(Term: null, centre + scale * FindOrigin(Target), scale * FindUnit(Target));
    }

    /// <param name="Counts">The totals of so many <paramref name="Sums"/>.</param>
    [StatePart("magnitudes")]
    private sealed record UnclearCounts(double[] Counts, double Noise, int Sums);
}

/// <summary>A part of a declared range. The state has that of a numeric target.</summary>
/// <param name="Centre">On the scale of the declared range, whose own centre is 0.</param>
/// <param name="Width">As a share of the declared width.</param>
[StatePart("target-range")]
internal sealed record ScaledRange(double Centre, double Width)
{
    public static ScaledRange Whole { get; } = new(Centre: 0, Width: 1);
}
