using System.Collections.Immutable;
using FedActors.Core.Evaluation;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Validation;

/// <summary>Tests a probability for each of several labels. Each label has its own histogram.</summary>
internal sealed class LabelTest(ImmutableArray<string> names) : ModelTest
{
    // The ratios. Then each label has three: its influence, its sensitivity and its specificity.
    private const int Influence = 0, Accuracy = 1, Loss = 2, OfLabels = 3;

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
                histogram[(2 * k + side) * Bins + FindBin(Logit(GetRisk(rows, row, k)))]++;
            }
        }
    }

    internal override void Measure(Predictions rows, double[] histogram, Tally tally)
    {
        var ranks = RankLabels(histogram);
        var labels = Enumerable.Range(0, _labels);
        RatioSums.AddMean(tally, Influence, rows, row => labels.Sum(k => GetInfluence(row, k)));
        RatioSums.AddMean(tally, Accuracy, rows, rows.ShareRightLabels);
        RatioSums.AddMean(tally, Loss, rows, row => labels.Average(k => GetLoss(row, k)));
        foreach (var k in labels)
        {
            var at = OfLabels + 3 * k;
            RatioSums.AddMean(tally, at, rows, row => GetInfluence(row, k));
            RatioSums.AddShare(tally, at + 1, rows, row => GetRisk(rows, row, k) >= 0.5, row => rows.Truth.Has(row, k));
            RatioSums.AddShare(tally, at + 2, rows, row => GetRisk(rows, row, k) < 0.5, row => !rows.Truth.Has(row, k));
        }

        double GetInfluence(int row, int k) =>
            ranks[k].GetInfluence(FindBin(Logit(GetRisk(rows, row, k))), rows.Truth.Has(row, k));

        double GetLoss(int row, int k) =>
            ComputeLoss(rows.Truth.Has(row, k) ? GetRisk(rows, row, k) : 1 - GetRisk(rows, row, k));
    }

    internal override JobResult Publish(double[] histogram, Tally tally, JobResult result)
    {
        var ranks = RankLabels(histogram);
        var ranked = Enumerable.Range(0, _labels).Where(k => double.IsFinite(ranks[k].Auroc)).ToList();
        var smallestGroup = ranked.Select(k => CountSmallerGroup(tally, k)).DefaultIfEmpty().Min();
        if (ranked.All(k => CountSmallerGroup(tally, k) < result.MinimumCount))
            return result;
        var accuracy = RatioSums.Read(tally, Accuracy);
        var auroc = ranked.Average(k => ranks[k].Auroc);
        var error = accuracy.Denominator * RatioSums.Read(tally, Influence).Error / ranked.Count;
        var metrics = new TestedMetrics
        {
            N = (long)accuracy.Denominator,
            MacroAuroc = auroc,
            MacroAurocInterval = RatioEstimate.BoundPairs(auroc, error, smallestGroup * Math.Max(1, ranked.Count - 1)),
            Accuracy = accuracy.Value,
            AccuracyInterval = accuracy.BoundShare(),
            LogLoss = RatioSums.Read(tally, Loss).Value,
        };
        var fewest = result.MinimumCount;
        var rows = names.Select((name, k) => new ResultRow([name], ListFigures(tally, k, ranks[k], fewest)));
        return (result with { Metrics = metrics })
            .Add(new ResultTable("labels", ["label", "auroc", "low", "high", "sensitivity", "specificity"], [.. rows]))
            .Explain($"The macro AUROC is the mean over the {ranked.Count} of {_labels} labels that some test patients "
                + "have and others lack. Accuracy and log loss are means over all labels. The threshold is one half.");
    }

    private static double[] ListFigures(Tally tally, int label, Ranks ranks, int minimumCount)
    {
        var smallerGroup = CountSmallerGroup(tally, label);
        if (smallerGroup < minimumCount)
            return [double.NaN, double.NaN, double.NaN, double.NaN, double.NaN];
        var at = OfLabels + 3 * label;
        var influence = RatioSums.Read(tally, at);
        var (low, high) = RatioEstimate.BoundPairs(ranks.Auroc, influence.Denominator * influence.Error, smallerGroup);
        return [ranks.Auroc, low, high, RatioSums.Read(tally, at + 1).Value, RatioSums.Read(tally, at + 2).Value];
    }

    private static double CountSmallerGroup(Tally tally, int label) => Math.Min(
        RatioSums.Read(tally, OfLabels + 3 * label + 1).Patients,
        RatioSums.Read(tally, OfLabels + 3 * label + 2).Patients);

    private static List<Ranks> RankLabels(double[] histogram) =>
        [.. histogram.Chunk(2 * Bins).Select(own => new Ranks(own))];

    private double GetRisk(Predictions rows, int row, int label) => rows.Answers.Span[row * _labels + label];
}
