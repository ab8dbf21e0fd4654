//  The first scale of a linear probe's features
//      A column of a table has a declared range, but a feature can have any size. So one noisy histogram finds the most
//      common order of magnitude of a patient's features, and InputScalingStage starts from there.
//  Bins:     one for each power of 4. A patient is split between the two nearest, so the pair with the most patients
//            also gives a size between them. One more total measures the share of features that are tiny beside that
//            size, because one scale cannot suit them all, and the noise may hide their own.
//  Privacy:  a patient's vector has a length of at most 1, and the sum clips it like any other vector.
//  Source:   Karwa, Vadhan, "Finite sample differentially private confidence intervals", ITCS 2018, section 3.

using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Tables.Faults;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.DpAuto;

/// <summary>Estimates the root mean square of a typical patient's features, with differential privacy.</summary>
internal sealed class FeatureSizeStage(TrainingPlan plan) : IAnalysis
{
    // The bins reach from 4^-12 to 4^12.
    private const int MiddleBin = 12;
    private const int Bins = 2 * MiddleBin + 1;
    private const int Length = Bins + 1;

    // A feature is tiny if it is not zero, but below this fraction of the patient's root mean square. That is true of
    // 4% of normally distributed features, and of less than 1% of those of our pretrained backbone.
    private const double TinyFraction = 0.05;
    private const double MaxTinyShare = 0.15;

    // Noise alone gives a pair of bins so many standard deviations in about 1 of 200 jobs.
    private const double CriticalValue = 3.5;

    // The noise in each bin should be 4% of the patients.
    private static readonly BudgetAllocation Allocation = new(Precision: 0.2, TrainingBudget.MaxShare);
    private static readonly double LogOfBase = PortableMath.Log(4);

    public AnalysisLimits Limits => field ??= plan.Budget!.DescribeLimits(
        "a histogram of feature magnitudes, with differential privacy", rounds: 1,
        plan.Budget.ToParts(Allocation.LargestShare));

    public MaxVectorLengths MaxVectorLengths => new(Length);

    /// <summary>Whether the job trains a linear probe on images.</summary>
    public static bool AppliesTo(TrainingPlan plan) => plan.Model is { IsProbe: true, Network.Probe.Features: > 0 };

    /// <summary>The estimated size; 1 if the job has none.</summary>
    public static double ReadSize(AnalysisState state) => state.Find<FeatureSize>()?.Value ?? 1;

    /// <summary>The size at the histogram's peak; null if no peak stands out from the noise.</summary>
    /// <param name="noise">The standard deviation of each count.</param>
    internal static double? FindPeak(IReadOnlyList<double> counts, double noise)
    {
        var lower = Enumerable.Range(0, Bins - 1).MaxBy(bin => counts[bin] + counts[bin + 1]);
        var patients = counts[lower] + counts[lower + 1];
        if (patients <= CriticalValue * Math.Sqrt(2) * noise)
            return null;
        var position = lower + Math.Clamp(counts[lower + 1] / patients, 0, 1);
        return PortableMath.Exp((position - MiddleBin) * LogOfBase);
    }

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums > 0)
            return null;
        var question = plan.CreateQuestion(state, Length, () => new SizeHistogram(plan.Model.Network!.Probe!));
        return plan.Ask(state, "prepare", Allocation.ChooseParts(plan, state, Bins), question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        if (FindPeak(sum.Totals, sum.Noise) is not { } size)
            return state;
        var means = state.Find<NoisyCounts>()!.ToMeans(sum);
        var isUneven = means.Values[Bins] > MaxTinyShare + 2 * means.Noise;
        return state.With(new FeatureSize(size, isUneven));
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        if (state.Find<FeatureSize>() is not { } size)
        {
            return result.Warn(AnalysisFaults.NoiseCaveat,
                "The noise hid the magnitude of the features, so training assumed that it is about 1. Either there "
                + "are too few patients for this epsilon, or the frozen layers return only zeros. Evaluate the model "
                + "before any use.");
        }
        result = result.Explain("The initial feature scale was estimated from a noisy histogram.");
        if (!size.IsUneven)
            return result;
        return result.Warn(AnalysisFaults.NoiseCaveat,
            "Many features are more than 20 times smaller than the rest, so the noise may have swamped them and the "
            + "model may be much less accurate than it could be. Scale the features to a similar size inside the "
            + "module, and train again.");
    }

    [StatePart("feature-size")]
    private sealed record FeatureSize(double Value, bool IsUneven);

    private sealed record SizeHistogram(LinearProbe Probe) : IPatientQuery
    {
        public void Write(PatientRows patient, Span<double> vector)
        {
            var squares = 0.0;
            foreach (var row in patient)
            {
                var beforeTerms = row.Terms[..Probe.TermsAt];
                var afterTerms = row.Terms[^(Probe.Features - Probe.TermsAt)..];
                squares += row.Weight * DeterministicSum.Dot(beforeTerms, beforeTerms);
                squares += row.Weight * DeterministicSum.Dot(afterTerms, afterTerms);
            }
            // Features that are all zero have no size. Such a patient takes the same steps, but adds nothing.
            var hasSize = squares > 0 ? 1 : 0;
            var meanSquare = (squares + (1 - hasSize)) / Probe.Features;
            var tinyShare = MeasureTinyShare(patient, TinyFraction * Math.Sqrt(meanSquare));
            var share = hasSize * Math.Sqrt(Math.Max(0, 1 - tinyShare * tinyShare));
            var logOfSize = PortableMath.Log(meanSquare) / 2;
            var position = Math.Clamp(MiddleBin + logOfSize / LogOfBase, 0, Bins - 1);
            var lower = Math.Min((int)position, Bins - 2);
            vector[lower] = share * (lower + 1 - position);
            vector[lower + 1] = share * (position - lower);
            vector[Bins] = tinyShare;
        }

        private double MeasureTinyShare(PatientRows patient, double limit)
        {
            var tiny = 0.0;
            var nonZero = 0.0;
            foreach (var row in patient)
            {
                var terms = row.Terms.Length - Probe.Features;
                for (var feature = 0; feature < Probe.Features; feature++)
                {
                    var size = Math.Abs(row.Terms[feature < Probe.TermsAt ? feature : feature + terms]);
                    var weight = size > 0 ? row.Weight : 0;
                    nonZero += weight;
                    tiny += size < limit ? weight : 0;
                }
            }
            return nonZero > 0 ? tiny / nonZero : 0;
        }
    }
}
