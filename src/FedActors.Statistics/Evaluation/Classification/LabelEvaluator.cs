using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Evaluation.Classification;

/// <summary>Evaluates a probability for each of several labels. Each label has its own histogram.</summary>
internal sealed class LabelEvaluator(ImmutableArray<string> names) : RiskEvaluator(names.Length, Bins)
{
    // After the common ratios, each label has three: its influence, its sensitivity and its specificity.
    private const int LabelRatiosOffset = CommonRatios;

    private readonly int _labels = names.Length;

    internal override int MetricRatios => LabelRatiosOffset + 3 * _labels;

    internal override void AccumulateMetrics(Predictions rows, Ranking ranking, SumVector vector)
    {
        base.AccumulateMetrics(rows, ranking, vector);
        foreach (var (k, ranks) in ranking.Ranks.Index())
        {
            var index = LabelRatiosOffset + 3 * k;
            RatioSums.AddMean(
                vector, index, rows, row => ranks.GetInfluence(ranking.FindBin(row, k), rows.IsPositive(row, k)));
            AccumulateSensitivityAndSpecificity(rows, k, limit: 0.5, vector, index + 1);
        }
    }

    internal override EvaluatedMetrics ReadMetrics(SumVector vector, Ranks[] ranks) =>
        ReadMacroMetrics(vector, ranks, ListRanked(ranks).Select(k => CountRarer(vector, k)).DefaultIfEmpty().Min());

    internal override SumVector CreateSumVector() => SumVector.Create(0, RatioSums.Length * MetricRatios);

    internal override void Accumulate(Predictions rows, double[] histogram, SumVector vector) =>
        AccumulateMetrics(rows, Rank(rows, histogram), vector);

    internal override JobResult Publish(double[] histogram, SumVector vector, JobResult result)
    {
        var ranks = ReadRanks(histogram);
        var ranked = ListRanked(ranks);
        if (ranked.Count == 0)
            return result;
        var rows = names.Select((name, k) => ReadLabel(name, vector, k, ranks[k], result.SmallCounts));
        return result.WithMetrics(ReadMetrics(vector, ranks))
            .Add(LabelRow.Table.Write(rows))
            .Explain($"The macro AUROC is the mean over the {ranked.Count} of {_labels} labels that some test patients "
                + "have and others lack. Accuracy and log loss are means over all labels. The threshold is 0.5.");
    }

    protected override double Standardize(double probability) => Logit(probability);

    // The labels that some rows have and others lack.
    private static List<int> ListRanked(Ranks[] ranks) =>
        [.. Enumerable.Range(0, ranks.Length).Where(k => double.IsFinite(ranks[k].Auroc))];

    private static LabelRow ReadLabel(string name, SumVector vector, int label, Ranks ranks, SmallCounts small)
    {
        var smallerGroup = CountRarer(vector, label);
        if (smallerGroup == 0 || small.IsSmall(smallerGroup))
            return new LabelRow(name, double.NaN, double.NaN, double.NaN, double.NaN, double.NaN);
        var index = LabelRatiosOffset + 3 * label;
        var influence = RatioSums.Read(vector, index);
        var (low, high) =
            Interval.ForConcordance(ranks.Auroc, influence.Denominator * influence.StandardError, smallerGroup);
        return new LabelRow(
            name, ranks.Auroc, low, high, RatioSums.Read(vector, index + 1).Value,
            RatioSums.Read(vector, index + 2).Value);
    }

    private static double CountRarer(SumVector vector, int label) =>
        CountSmallerGroup(vector, LabelRatiosOffset + 3 * label + 1);
}
