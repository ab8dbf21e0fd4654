using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>A histogram of the lengths of the patients' scores gives the clipping norm of the
/// <see cref="FinalNewtonSteps"/>. Hardly a score should exceed it, but the noise hides the longest ones. So the limit
/// continues the tail that the histogram shows. A patient adds 1 to one bin, which is the sensitivity.</summary>
internal sealed class ClipNormStage(NoisyModel model) : IAnalysis
{
    // Each bin ends at 1.5 times its start. The middle of the histogram is the typical length.
    private const int Bins = 32;
    private static readonly double LogBinWidth = PortableMath.Log(1.5);

    // A bin counts if it is this many times as large as its noise.
    private const double MinSignalToNoise = 3.5;

    // One of the many empty bins can pass that limit by chance. So a bin beyond a gap needs a clearer signal.
    private const double MinSignalBeyondGap = 5.5;
    private const int MaxGap = 2;

    // So many patients lie beyond the outer and the inner quantile, as multiples of the noise of a bin.
    private const double OuterPatients = 4, InnerPatients = 16;

    // The limit is at least this multiple of the outer quantile.
    private const double MinTailFactor = 1.4;

    // A tail is light below this share of the Chernoff bound on a normal quantile, if few patients lie beyond that.
    private const double LightTailFactor = 0.85, MaxHiddenShare = 0.03;

    // The score's noise may add this share to the variance, or the second one to spare an outcome's long tail.
    private const double ScoreNoise = 0.12, ScoreNoiseForLongTail = 4;

    public AnalysisLimits Limits => field ??= new(MaxRounds: 1)
    {
        Sums = ["counts of patients by the size of their influence on the fit, with differential privacy"],
        Noise = [model.Cohort.PlanNoise(FinalNewtonSteps.MaxParts, rounds: 1)],
    };

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums > 0)
            return null;
        var fit = model.Read(state);
        return fit.CreateSumStep("limit", Bins, fit.Progress.ClipParts, hospital =>
            new LengthHistogram(new ScoreFunction(fit, hospital), [.. fit.Weights], ToScoreNorm(fit, place: 0)));
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var fit = model.Read(state);
        double[] counts = [.. sum.Totals];
        var clear = ListClearBins(counts, sum.Noise);
        var deviation = model.HasDispersion ? EstimateDeviation(fit, counts, clear) : 1;
        var parts = Math.Clamp(model.CountParts(state) / FinalNewtonSteps.Steps, 1, FinalNewtonSteps.MaxParts);

        // At this limit, the noise is as large as the sampling error.
        var even = deviation * Math.Sqrt(fit.Patients * DerivativeSum.Final.ScoreShare)
            / fit.Count.ComputeNoise(parts * FinalNewtonSteps.Steps);
        var (inner, outer) = FindQuantiles(fit, counts, clear[^1], sum.Noise);

        // An exponential tail loses three quarters of its patients between both quantiles. The limit goes as far again.
        var needed = Math.Max(Math.Max(MinTailFactor * outer, 2 * outer - inner), fit.MinScoreLimit);
        if (!HasLightTail(fit, outer / deviation, sum.Noise))
            needed = Math.Max(needed, Math.Min(CoverOutcome(fit), Math.Sqrt(ScoreNoiseForLongTail) * even));
        var widened = RowLimits.Widen(needed, Math.Sqrt(ScoreNoise) * even);
        var limit = Math.Max(needed, Math.Min(widened, FindAmpleLimit(fit)));
        return model.Write(state, fit.Progress with
        {
            Deviation = deviation,
            FinalParts = parts,
            ScoreLimit = limit,
            Stretches = UnlikelySurvivors.ListStretches(fit, limit),
        });
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    /// <summary>The bins that hold rows and not only noise, in ascending order. There is at least one.</summary>
    internal static int[] ListClearBins(double[] counts, double noise)
    {
        var last = ListAbove(MinSignalBeyondGap)[^1];
        var clear = ListAbove(MinSignalToNoise);
        foreach (var bin in clear)
            last = bin > last && bin - last <= MaxGap ? bin : last;
        return Array.FindAll(clear, bin => bin <= last);

        int[] ListAbove(double signalToNoise)
        {
            var min = Math.Min(signalToNoise * noise, counts.Max());
            return [.. Enumerable.Range(0, counts.Length).Where(bin => counts[bin] >= min)];
        }
    }

    // Beyond the neighbour of the last clear bin, there is only noise.
    private static (double Inner, double Outer) FindQuantiles(
        CurrentFit fit, double[] counts, int lastClear, double noise)
    {
        // The patients beyond the start of each bin. A few more keep each logarithm finite.
        var beyond = new double[Bins + 1];
        Array.Fill(beyond, noise / 4);
        for (var bin = Math.Min(lastClear + 1, Bins - 1); bin >= 0; bin--)
            beyond[bin] = beyond[bin + 1] + Math.Max(0, counts[bin]);

        return (ToScoreNorm(fit, FindQuantile(beyond, InnerPatients * noise)),
            ToScoreNorm(fit, FindQuantile(beyond, OuterPatients * noise)));
    }

    // Whether the outer quantile is no longer than with normal residuals. A lopsided range is then merely generous.
    private static bool HasLightTail(CurrentFit fit, double outerInDeviations, double noise)
    {
        var share = OuterPatients * noise / fit.Patients;
        var ofNormal = Math.Sqrt(-2 * PortableMath.Log(Math.Min(1, share)) * fit.Weights.SquaredLength);
        return share <= MaxHiddenShare && outerInDeviations <= LightTailFactor * ofNormal;
    }

    // The place with so many patients beyond it. Within a bin, their number falls exponentially.
    private static double FindQuantile(double[] beyond, double patients)
    {
        var bin = Array.FindLastIndex(beyond, count => count > patients);
        if (bin < 0)
            return 0;
        return bin + PortableMath.Log(beyond[bin] / patients) / PortableMath.Log(beyond[bin] / beyond[bin + 1]);
    }

    // The histogram cannot show the few patients in an outcome's long tail, but its declared range says how far they
    // can be. 0 without such a tail.
    private static double CoverOutcome(CurrentFit fit)
    {
        if (!fit.HasLopsidedOutcome)
            return 0;
        var (outcome, range) = (fit.OutcomeScale, fit.Family.OutcomeRange!.Value);
        var reach = Math.Max(outcome.Standardise(range.High), -outcome.Standardise(range.Low));
        return CurrentFit.UsualReach * fit.TypicalScore * CurrentFit.ComputeStretch(reach);
    }

    // A logistic residual is at most 1, so the ranges bound the score. Half of the length stays free for the cells.
    private static double FindAmpleLimit(CurrentFit fit)
    {
        if (fit.Family.IsLinear || fit.Family.IsLogLinear || fit.Model.Propensity is not null)
            return double.PositiveInfinity;
        double[] corner = [.. fit.Weights.Select((weight, k) => k == 0 ? weight : weight * fit.MeasureReach(k))];
        return 2 * Math.Sqrt(corner.SquaredLength / fit.Variance);
    }

    // The mean squared length of a score is proportional to the dispersion.
    private static double EstimateDeviation(CurrentFit fit, double[] counts, int[] clear)
    {
        double squares = 0, patients = 0;
        foreach (var bin in clear)
        {
            var count = Math.Max(1, counts[bin]);
            var length = ToScoreNorm(fit, bin + 0.5);
            squares += count * length * length;
            patients += count;
        }
        return Math.Sqrt(squares / patients / fit.Weights.SquaredLength);
    }

    /// <param name="place">In bins, from the start of the first one.</param>
    private static double ToScoreNorm(CurrentFit fit, double place) =>
        fit.TypicalScore * PortableMath.Exp((place - Bins / 2.0) * LogBinWidth);

    private sealed record LengthHistogram(ScoreFunction Function, ImmutableArray<double> Weights, double MinNorm)
        : IPatientQuery
    {
        public int ScratchLength => Function.ScratchLength;

        public void Write(PatientRows patient, Span<double> vector)
        {
            Span<double> score = stackalloc double[Weights.Length];
            foreach (var row in patient)
                TensorPrimitives.MultiplyAdd(
                    Function.Evaluate(row, patient.Scratch).Score, Weights.AsSpan(), score, score);
            var place = Math.Log(TensorPrimitives.Norm(score) / MinNorm) / LogBinWidth;
            vector[(int)Math.Clamp(place, 0, Bins - 1)] = 1;
        }
    }
}
