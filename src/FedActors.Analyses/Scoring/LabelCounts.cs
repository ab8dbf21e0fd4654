//  What hospitals count to evaluate a model of several labels
//  Layout:   hospitals; then the BinaryCounts of each label.
//  Error:    the mean of the labels' errors.

using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Scoring;

/// <summary>Evaluates predictions that are a probability for each label. Each metric is a mean over the labels.
/// </summary>
/// <param name="labels">0 for a job without a target: then only the hospitals are counted.</param>
internal sealed class LabelCounts(int labels) : OutcomeCounts
{
    private static readonly BinaryCounts OneLabel = new();

    public override int Length => 1 + labels * OneLabel.Length;

    public override double LargestTerm => OneLabel.LargestTerm;

    public override void Count(ReadOnlySpan<double> answers, Outcomes truth, int fractionBits, Span<long> counts)
    {
        counts[HospitalsAt] = 1;
        for (var k = 0; k < labels; k++)
        {
            var scores = new double[answers.Length / labels];
            var ones = new double[scores.Length];
            for (var row = 0; row < scores.Length; row++)
            {
                scores[row] = answers[row * labels + k];
                ones[row] = truth.Has(row, k) ? 1 : 0;
            }
            OneLabel.Count(scores, Outcomes.Binary(ones), fractionBits, counts[Locate(k)]);
        }
    }

    protected override Metrics? MetricsOf(ReadOnlySpan<long> counts, double step)
    {
        var all = new List<Metrics>();
        for (var k = 0; k < labels; k++)
        {
            if (OneLabel.Of(counts[Locate(k)], -Math.ILogB(step)) is not { } label)
                return null;
            all.Add(label);
        }
        return labels == 0 ? null : Average(all);
    }

    private static Metrics Average(List<Metrics> all)
    {
        var ranked = all.Where(label => label.Auroc >= 0).ToList();
        return new Metrics
        {
            Hospitals = all[0].Hospitals,
            N = all[0].N,
            MacroAuroc = ranked.Average(label => label.Auroc) ?? double.NaN,
            AurocError = ranked.Average(label => label.AurocError),
            Accuracy = all.Average(label => label.Accuracy),
            LogLoss = all.Average(label => label.LogLoss),
        };
    }

    private static Range Locate(int label) => (1 + label * OneLabel.Length)..(1 + (label + 1) * OneLabel.Length);
}
