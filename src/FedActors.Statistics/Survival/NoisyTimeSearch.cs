//  Where the patients leave follow-up
//      The first sum counts them in bins that double every two steps, so a generous range costs nothing. Each further
//      sum joins light bins and cuts heavy ones at round times. So a heavy tie, such as the end of a trial, ends up in
//      an interval of its own, and the other intervals hold about equally many patients.
//  Sensitivity: in each sum, a patient adds 1 to one count. The bins follow from earlier noisy sums.

using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.NoisyFits;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.Survival;

/// <summary>Up to five sums find the <see cref="NoisyTimeGrid"/> of all groups.</summary>
/// <param name="countIntervals">Gives the intervals that the curves can afford.</param>
internal sealed class NoisyTimeSearch(NoisyCohort cohort, Expression time, Func<AnalysisState, int> countIntervals)
    : IAnalysis
{
    public const int MaxIntervals = 100;

    private const int MaxSums = 5, PartsOfSum = 25, Pieces = 10, MaxEnds = 12 * MaxIntervals;

    // Stands in for the maximum of a time that declares none.
    private const double DefaultMaximum = 1 << 17;

    // A bin is heavy only if its count is this many times its noise.
    private const double MinSignalToNoise = 3;

    // Late intervals hold at most this share of those who enter them, which keeps the actuarial correction small.
    private const double MaxLeavingShare = 0.4;

    public AnalysisLimits Limits => field ??= new(MaxSums)
    {
        Sums = ["counts of patients by follow-up time, with differential privacy"],
        Noise = [cohort.PlanNoise(PartsOfSum, rounds: 1)],
    };

    public MaxVectorLengths MaxVectorLengths => new(MaxEnds + 1);

    /// <summary>A grid of about so many intervals, and a few more for ties and for the end of follow-up.</summary>
    /// <param name="isFineAtEnd">Whether late intervals may be much lighter than the others.</param>
    public NoisyTimeGrid Read(AnalysisState state, int intervals, bool isFineAtEnd)
    {
        var (ends, counts, noise) = state.Find<Exits>()!;
        var usual = ComputeUsualCount(state, intervals);
        var lightest = isFineAtEnd ? MinSignalToNoise * noise : usual / 2;
        var kept = new List<double>();
        var entering = counts.Sum();
        var joined = 0.0;
        foreach (var (bin, end) in ends.Index())
        {
            joined += counts[bin];
            var target = Math.Max(lightest, Math.Min(usual, MaxLeavingShare * entering));
            var isFull = joined > target / 3 && joined + counts[bin + 1] > target;
            if (!isFull && counts[bin] <= target && counts[bin + 1] <= target)
                continue;
            kept.Add(end);
            entering -= joined;
            joined = 0;
        }
        return CreateGrid(kept);
    }

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums >= MaxSums || PlanBins(state) is not { } bins)
            return null;
        return cohort.CreateSumStep("exits", PartsOfSum, cohort.CreateQuestion(bins.Intervals, () => new Query(bins)));
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) =>
        state.With(new Exits([.. PlanBins(state)!.Ends], [.. sum.Totals], sum.Noise));

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    // A heavy tie needs only one interval, and leaves the others to the remaining patients.
    private static double ComputeUsualCount(AnalysisState state, int intervals)
    {
        var exits = state.Find<Exits>()!;
        var patients = NoisyCurveSum.ReadFirstCount(state).Patients;
        var spread = patients - Math.Max(0, exits.Counts.Max() - patients / intervals);
        return Math.Max(Math.Max(spread, patients / 4) / intervals, MinSignalToNoise * exits.Noise);
    }

    private NoisyTimeGrid CreateGrid(IEnumerable<double> ends) =>
        new([.. NoisyTimeGrid.Thin([.. ends.Distinct().Order()], MaxEnds)], time.Step ?? CurveReport.DefaultStep);

    // Null if no bin needs a cut.
    private NoisyTimeGrid? PlanBins(AnalysisState state)
    {
        if (state.Find<Exits>() is not { } exits)
            return PlanFirstBins();
        var bins = CreateGrid(exits.Ends);
        var intervals = countIntervals(state);
        var usual = ComputeUsualCount(state, intervals);
        var cuts = Enumerable.Range(0, exits.Ends.Length).Where(bin => exits.Counts[bin] > usual && !bins.IsTie(bin))
            .SelectMany(bin => bins.Split(bins.GetStart(bin), bins.Ends[bin], Pieces)).ToList();
        return cuts.Count == 0 ? null : CreateGrid([.. Read(state, intervals, isFineAtEnd: true).Ends, .. cuts]);
    }

    private NoisyTimeGrid PlanFirstBins()
    {
        var maximum = time.Range.High is > 0 and < DefaultMaximum * DefaultMaximum ? time.Range.High : DefaultMaximum;
        var steps = CreateGrid([]);
        var ends = Enumerable.Range(0, NoisyHistogram.Bins).Select(k => maximum / PortableMath.Raise(Math.Sqrt(2), k));
        return CreateGrid(ends.Select(end => NoisyTimeGrid.RoundUp(end, steps.FindRoundDistance(end / 20))));
    }

    private sealed record Query(NoisyTimeGrid Bins) : IPatientQuery
    {
        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
                vector[Bins.Find(row.Time)] += row.Weight;
        }
    }

    [StatePart("noisy-exits")]
    private sealed record Exits(double[] Ends, double[] Counts, double Noise);
}
