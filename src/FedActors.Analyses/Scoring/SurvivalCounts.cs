//  What hospitals count to evaluate a model of survival
//      Patients are compared only within their hospital, as in training.
//  Layout:   hospitals; patients; events; comparable pairs, then twice the concordant ones,
//            ties once, each as a high and a low digit in base weight cap: both are at most
//            as large as a count of patients; minus the log partial likelihood.
//  Source:   the pairs: Concordance.cs;
//            the likelihood stratified by hospital: CoxRegression.cs.
//  Error:    C-index: none. Partial log loss: at most hospitals/(2N) steps;
//            a hospital counts at most 35 nats for each patient.

using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Scoring;

/// <summary>Evaluates predictions that are the log of a relative hazard.</summary>
/// <param name="weightCap">The most patients of a hospital that are counted, at least 1.</param>
internal sealed class SurvivalCounts(int weightCap) : OutcomeCounts
{
    private const int PatientsAt = 1, EventsAt = 2, PairsAt = 3, HalvesAt = 5, LossAt = 7;

    public override int Length => LossAt + 1;

    public override double LargestTerm => LargestLoss;

    public override void Count(ReadOnlySpan<double> hazards, Outcomes truth, int fractionBits, Span<long> counts)
    {
        (counts[HospitalsAt], counts[PatientsAt]) = (1, hazards.Length);
        counts[EventsAt] = truth.Labels[..hazards.Length].Count(1.0);
        // Each pair belongs to two rows.
        var concordance = new Concordance(hazards, truth);
        var halves = (long)concordance.Right.Sum();
        var pairs = (long)concordance.Pairs.Sum() / 2;
        (counts[PairsAt], counts[PairsAt + 1]) = Math.DivRem(pairs, weightCap);
        (counts[HalvesAt], counts[HalvesAt + 1]) = Math.DivRem(halves, weightCap);
        // If hazards are very far apart, the loss can be plus or minus infinity.
        var loss = PartialLogLoss(hazards, truth) / hazards.Length;
        var each = double.IsFinite(loss) ? Math.Clamp(loss, 0, LargestLoss) : LargestLoss;
        counts[LossAt] = Steps(hazards.Length * each, fractionBits);
    }

    protected override Metrics? MetricsOf(ReadOnlySpan<long> counts, double step)
    {
        var n = counts[PatientsAt];
        var events = counts[EventsAt];
        var pairs = Joined(counts, PairsAt);
        var halves = Joined(counts, HalvesAt);
        return n < 1 || events > n || halves > 2 * pairs
            ? null
            : new Metrics
            {
                Hospitals = (int)counts[HospitalsAt],
                N = n,
                Events = events,
                CIndex = pairs > 0 ? (double)halves / (2 * (double)pairs) : double.NaN,
                PartialLogLoss = step * counts[LossAt] / n,
            };
    }

    private static double PartialLogLoss(ReadOnlySpan<double> hazards, Outcomes truth)
    {
        var scores = hazards.ToArray();
        return RiskSets.Split(truth, truth.RiskOrder.ToArray().Where(row => row < scores.Length))
            .Sum(stratum => stratum.Weigh(Array.ConvertAll(stratum.Rows, row => scores[row])).Loss);
    }

    private Int128 Joined(ReadOnlySpan<long> counts, int at) => (Int128)counts[at] * weightCap + counts[at + 1];
}
