using System.Collections.Immutable;
using FedActors.Analyses.Models;
using FedActors.Analyses.Numerics;
using FedActors.Core.Results;

namespace FedActors.Analyses.Scoring;

/// <summary>Tests a probability for each of several labels. Each label has its own histogram.</summary>
internal sealed class LabelTest(ImmutableArray<string> names) : ModelTest
{
    // After the common ratios, each label has three: its influence, its sensitivity and its specificity.
    private const int OfLabels = RiskRatios.Count;

    private readonly int _labels = names.Length;

    internal override int HistogramLength => 2 * Bins * _labels;

    internal override Tally CreateTally() => Tally.Create(0, RatioSums.Length * (OfLabels + 3 * _labels));

    internal override void CountScores(Predictions rows, double[] histogram)
    {
        for (var row = 0; row < rows.Truth.Rows; row++)
        {
            for (var k = 0; k < _labels; k++)
            {
                var side = rows.Truth.Has(row, k) ? 1 : 0;
                histogram[(2 * k + side) * Bins + FindBin(rows, row, k)]++;
            }
        }
    }

    internal override void Measure(Predictions rows, double[] histogram, Tally tally)
    {
        var ranks = RankLabels(histogram);
        RiskRatios.Measure(rows, ranks, (row, k) => FindBin(rows, row, k), tally);
        foreach (var k in Enumerable.Range(0, _labels))
        {
            var at = OfLabels + 3 * k;
            RatioSums.AddMean(
                tally, at, rows, row => ranks[k].GetInfluence(FindBin(rows, row, k), rows.IsPositive(row, k)));
            RiskRatios.MeasureDecision(rows, k, threshold: 0.5, tally, at + 1);
        }
    }

    internal override JobResult Publish(double[] histogram, Tally tally, JobResult result)
    {
        var ranks = RankLabels(histogram);
        var ranked = Enumerable.Range(0, _labels).Where(k => double.IsFinite(ranks[k].Auroc)).ToList();
        var smallestGroup = ranked.Select(k => CountSmallerGroup(tally, k)).DefaultIfEmpty().Min();
        if (ranked.All(k => CountSmallerGroup(tally, k) < result.MinimumCount))
            return result;
        var metrics = RiskRatios.ReadSeveral(tally, ranks, smallestGroup);
        var fewest = result.MinimumCount;
        var rows = names.Select((name, k) => ReadLabel(name, tally, k, ranks[k], fewest));
        return result.WithMetrics(metrics)
            .Add(LabelRow.Table.Write(rows))
            .Explain($"The macro AUROC is the mean over the {ranked.Count} of {_labels} labels that some test patients "
                + "have and others lack. Accuracy and log loss are means over all labels. The threshold is one half.");
    }

    private static LabelRow ReadLabel(string name, Tally tally, int label, Ranks ranks, int minimumCount)
    {
        var smallerGroup = CountSmallerGroup(tally, label);
        if (smallerGroup < minimumCount)
            return new LabelRow(name, double.NaN, double.NaN, double.NaN, double.NaN, double.NaN);
        var at = OfLabels + 3 * label;
        var influence = RatioSums.Read(tally, at);
        var (low, high) = Interval.OfPairs(ranks.Auroc, influence.Denominator * influence.Error, smallerGroup);
        return new LabelRow(
            name, ranks.Auroc, low, high, RatioSums.Read(tally, at + 1).Value, RatioSums.Read(tally, at + 2).Value);
    }

    private static double CountSmallerGroup(Tally tally, int label) =>
        RiskRatios.CountSmallerGroup(tally, OfLabels + 3 * label + 1);

    private static List<Ranks> RankLabels(double[] histogram) =>
        [.. histogram.Chunk(2 * Bins).Select(own => new Ranks(own))];

    private static int FindBin(Predictions rows, int row, int label) => FindBin(Logit(rows.GetAnswer(row, label)));
}
