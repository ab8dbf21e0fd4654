using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>A histogram of the lengths of the rows' scores gives the <see cref="RowClipNorms"/> of the
/// <see cref="FinalNewtonSteps"/>. Hardly a score should exceed its limit, but the noise hides the longest ones. So the
/// limit continues the tail that the histogram shows.</summary>
internal sealed class ClipNormStage(NoisyModel model) : IAnalysis
{
    public const int Parts = 9;

    // Each bin ends at 1.5 times its start. The middle of the histogram is the expected length.
    private const int Bins = 32;
    private static readonly double LogBinWidth = PortableMath.Log(1.5);

    // A bin counts if it is this many times as large as its noise.
    private const double MinSignalToNoise = 3.5;

    // One of the many empty bins can pass that limit by chance. So a bin beyond a gap needs a clearer signal.
    private const double MinSignalBeyondGap = 5.5;
    private const int MaxGap = 2;

    // The histogram cannot show the few patients in a long tail, so the limit of their scores is this much higher.
    private const double LongTailFactor = 2;

    // So many rows lie beyond the outer and the inner quantile, as multiples of the noise of a bin.
    private const double OuterRows = 4, InnerRows = 16;

    // The limit is the outer quantile times its reach: a power of the ratio of the two quantiles.
    private const double TailPower = 1.75;
    private const double MinTailFactor = 1.4, MaxTailFactor = 3.5;

    // The score's noise may add this share to the variance. The information's noise may be this share of it.
    private const double ScoreNoise = 0.7;
    private const double InformationNoise = 0.12;

    public AnalysisLimits Limits => field ??= new(MaxRounds: 1)
    {
        Sums = ["counts of patients by the size of their influence on the fit, with differential privacy"],
        Noise = [model.Cohort.PlanNoise(Parts, rounds: 1)],
    };

    public Step? NextStep(AnalysisState state) =>
        state.Sums > 0 ? null : model.CreateSumStep("limit", Bins, Parts, () => Bind(state));

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var located = state.Find<ColumnLocationScales>()!;
        var nullModelCounts = located.Census;
        double[] counts = [.. sum.Totals];
        var clear = ListClearBins(counts, sum.Noise);

        var ofTail = ToScoreNorm(nullModelCounts, ExtrapolateTail(counts, clear[^1], sum.Noise));
        var needed = Math.Max(ofTail, state.Find<Whitening>()!.GetMinimumClipNorm(nullModelCounts));
        var deviation = model.Family.OutcomeRange is null ? 1 : EstimateResidualSd(nullModelCounts, counts, clear);
        var noise = located.ComputeNoise(FinalNewtonSteps.Parts);
        var cheap =
            deviation * Math.Sqrt(ScoreNoise * nullModelCounts.Patients * FinalNewtonSteps.Shares.Score) / noise;
        var score = RowClipNorms.Widen(needed, cheap);
        var room = RowClipNorms.ChooseHeadroom(model.Size, nullModelCounts.Patients, noise, InformationNoise);
        var factor = model.HasLongTail(state) ? LongTailFactor : 1;
        return state.With(new RowClipNorms(factor * score, room, Meat: needed * score));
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

    // Gives a place in the histogram. Beyond the neighbour of the last clear bin, there is only noise.
    private static double ExtrapolateTail(double[] counts, int lastClear, double noise)
    {
        // The rows beyond the start of each bin. A few more keep each logarithm finite.
        var beyond = new double[Bins + 1];
        Array.Fill(beyond, noise / 4);
        for (var bin = Math.Min(lastClear + 1, Bins - 1); bin >= 0; bin--)
            beyond[bin] = beyond[bin + 1] + Math.Max(0, counts[bin]);

        var outer = FindQuantile(beyond, OuterRows * noise);
        var inner = FindQuantile(beyond, InnerRows * noise);
        var minReach = PortableMath.Log(MinTailFactor) / LogBinWidth;
        var maxReach = PortableMath.Log(MaxTailFactor) / LogBinWidth;
        return outer + Math.Clamp(TailPower * (outer - inner), minReach, maxReach);
    }

    // The place with so many rows beyond it. Within a bin, their number falls exponentially.
    private static double FindQuantile(double[] beyond, double rows)
    {
        var bin = Array.FindLastIndex(beyond, count => count > rows);
        if (bin < 0)
            return 0;
        return bin + PortableMath.Log(beyond[bin] / rows) / PortableMath.Log(beyond[bin] / beyond[bin + 1]);
    }

    // The mean squared length of a score is the dispersion times the number of parameters.
    private double EstimateResidualSd(NullModelEstimate nullModelCounts, double[] counts, int[] clear)
    {
        double squares = 0, rows = 0;
        foreach (var bin in clear)
        {
            var count = Math.Max(1, counts[bin]);
            var length = ToScoreNorm(nullModelCounts, bin + 0.5);
            squares += count * length * length;
            rows += count;
        }
        return Math.Sqrt(squares / rows / model.Size);
    }

    /// <param name="place">In bins, from the start of the first one.</param>
    private double ToScoreNorm(NullModelEstimate counts, double place) =>
        counts.Deviation * Math.Sqrt(model.Size) * PortableMath.Exp((place - Bins / 2.0) * LogBinWidth);

    private LengthHistogram Bind(AnalysisState state)
    {
        var located = state.Find<ColumnLocationScales>()!;
        var function = new ScoreFunction(model.Family, [.. located.Scales], state.Find<Whitening>()!);
        return new LengthHistogram(function, MinNorm: ToScoreNorm(located.Census, place: 0));
    }

    private sealed record LengthHistogram(ScoreFunction Function, double MinNorm) : IPatientQuery
    {
        public int ScratchLength => Function.ScratchLength;

        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
            {
                var place = Math.Log(Function.Evaluate(row, patient.Scratch).Norm / MinNorm) / LogBinWidth;
                vector[(int)Math.Clamp(place, 0, Bins - 1)] += row.Weight;
            }
        }
    }
}
