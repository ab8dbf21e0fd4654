//  What hospitals count to evaluate a binary model
//  Layout:   hospitals; found and cleared at threshold 1/2; the sum of log losses; positives, then negatives in each
//            bin of a score histogram; the sum of probabilities in each of 16 groups of 8 bins.
//  Source:   ScoreHistogram.cs.
//  Error:    accuracy, sensitivity, specificity: none. AUROC: AurocError. Log loss and calibration error: at most
//            hospitals/(2N) and groups·hospitals/(2N) steps.

using System.Numerics.Tensors;
using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Scoring;

/// <summary>Evaluates predictions that are the probability of label 1.</summary>
internal sealed class BinaryCounts : OutcomeCounts
{
    private const int Groups = ScoreHistogram.Groups;
    private const int FoundAt = 1, ClearedAt = 2, LossAt = 3, PositivesAt = 4;
    private const int NegativesAt = PositivesAt + ScoreHistogram.Bins;
    private const int ProbabilityAt = NegativesAt + ScoreHistogram.Bins;

    public override int Length => ProbabilityAt + Groups;

    public override double LargestTerm => LargestLoss;

    public override void Count(ReadOnlySpan<double> scores, Outcomes truth, int fractionBits, Span<long> counts)
    {
        var labels = truth.Labels;
        counts[HospitalsAt] = 1;
        Span<double> probability = stackalloc double[Groups];
        var loss = 0.0;
        for (var i = 0; i < scores.Length; i++)
        {
            var score = scores[i];
            var positive = labels[i] == 1;
            var bin = ScoreHistogram.BinOf(score);
            counts[(positive ? PositivesAt : NegativesAt) + bin]++;
            probability[ScoreHistogram.GroupOf(bin)] += score;
            loss += Predictions.ComputeLoss(positive ? score : 1 - score);
            if (positive && score >= 0.5)
                counts[FoundAt]++;
            if (!positive && score < 0.5)
                counts[ClearedAt]++;
        }
        counts[LossAt] = Steps(loss, fractionBits);
        for (var group = 0; group < Groups; group++)
            counts[ProbabilityAt + group] = Steps(probability[group], fractionBits);
    }

    protected override Metrics? MetricsOf(ReadOnlySpan<long> counts, double step)
    {
        var sick = counts.Slice(PositivesAt, ScoreHistogram.Bins);
        var healthy = counts.Slice(NegativesAt, ScoreHistogram.Bins);
        var positives = TensorPrimitives.Sum(sick);
        var negatives = TensorPrimitives.Sum(healthy);
        var found = counts[FoundAt];
        var cleared = counts[ClearedAt];
        var n = positives + negatives;
        if (n < 1 || found > positives || cleared > negatives)
            return null;
        Span<long> observed = stackalloc long[Groups];
        for (var bin = 0; bin < ScoreHistogram.Bins; bin++)
            observed[ScoreHistogram.GroupOf(bin)] += sick[bin];
        var ranks = ScoreHistogram.Rank(sick, healthy);
        var sensitivity = positives > 0 ? (double)found / positives : double.NaN;
        var specificity = negatives > 0 ? (double)cleared / negatives : double.NaN;
        return new Metrics
        {
            Hospitals = (int)counts[HospitalsAt],
            N = n,
            Positives = positives,
            Auroc = ranks.Auroc,
            AurocError = ranks.LargestError,
            Accuracy = (double)(found + cleared) / n,
            LogLoss = step * counts[LossAt] / n,
            Sensitivity = sensitivity,
            Specificity = specificity,
            CalibrationError = ScoreHistogram.Miscalibrated(counts.Slice(ProbabilityAt, Groups), observed, step) / n,
        };
    }
}
