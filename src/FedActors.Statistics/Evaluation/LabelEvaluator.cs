using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Statistics.Numerics;

namespace FedActors.Statistics.Evaluation;

/// <summary>Evaluates a probability for each of several labels. Each label has its own histogram.</summary>
internal sealed class LabelEvaluator(ImmutableArray<string> names) : RiskEvaluator(names.Length, Bins)
{
    // After the common ratios, each label has three: its influence, its sensitivity and its specificity.
    private const int OfLabels = CommonRatios;

    private readonly int _labels = names.Length;

    internal override int MetricRatios => OfLabels + 3 * _labels;

    internal override void MeasureMetrics(Predictions rows, Ranking ranking, Tally tally)
    {
        base.MeasureMetrics(rows, ranking, tally);
        foreach (var (k, ranks) in ranking.Ranks.Index())
        {
            var at = OfLabels + 3 * k;
            RatioSums.AddMean(
                tally, at, rows, row => ranks.GetInfluence(ranking.FindBin(row, k), rows.IsPositive(row, k)));
            MeasureDecision(rows, k, limit: 0.5, tally, at + 1);
        }
    }

    internal override EvaluatedMetrics ReadMetrics(Tally tally, Ranks[] ranks) =>
        ReadSeveral(tally, ranks, ListRanked(ranks).Select(k => CountRarer(tally, k)).DefaultIfEmpty().Min());

    internal override Tally CreateTally() => Tally.Create(0, RatioSums.Length * MetricRatios);

    internal override void Measure(Predictions rows, double[] histogram, Tally tally) =>
        MeasureMetrics(rows, Rank(rows, histogram), tally);

    internal override JobResult Publish(double[] histogram, Tally tally, JobResult result)
    {
        var ranks = ReadRanks(histogram);
        var ranked = ListRanked(ranks);
        if (ranked.Count == 0)
            return result;
        var rows = names.Select((name, k) => ReadLabel(name, tally, k, ranks[k], result.SmallCounts));
        return result.WithMetrics(ReadMetrics(tally, ranks))
            .Add(LabelRow.Table.Write(rows))
            .Explain($"The macro AUROC is the mean over the {ranked.Count} of {_labels} labels that some test patients "
                + "have and others lack. Accuracy and log loss are means over all labels. The threshold is one half.");
    }

    protected override double MeasureDistance(double probability) => Logit(probability);

    // The labels that some rows have and others lack.
    private static List<int> ListRanked(Ranks[] ranks) =>
        [.. Enumerable.Range(0, ranks.Length).Where(k => double.IsFinite(ranks[k].Auroc))];

    private static LabelRow ReadLabel(string name, Tally tally, int label, Ranks ranks, SmallCounts small)
    {
        var smallerGroup = CountRarer(tally, label);
        if (smallerGroup == 0 || small.IsSmall(smallerGroup))
            return new LabelRow(name, double.NaN, double.NaN, double.NaN, double.NaN, double.NaN);
        var at = OfLabels + 3 * label;
        var influence = RatioSums.Read(tally, at);
        var (low, high) = Interval.OfPairs(ranks.Auroc, influence.Denominator * influence.Error, smallerGroup);
        return new LabelRow(
            name, ranks.Auroc, low, high, RatioSums.Read(tally, at + 1).Value, RatioSums.Read(tally, at + 2).Value);
    }

    private static double CountRarer(Tally tally, int label) => CountSmallerGroup(tally, OfLabels + 3 * label + 1);
}
