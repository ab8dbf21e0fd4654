using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Evaluation.Classification;

/// <summary>The totals of one class, one label, or the risk of yes or no, in one group of patients.</summary>
/// <param name="Sensitivity">The proportion of positive cases that the model predicts as positive.</param>
/// <param name="Specificity">The proportion of negative cases that the model predicts as negative.</param>
/// <param name="Risk">The mean predicted probability.</param>
internal sealed record OutputSums(
    Ranks Ranks, RatioSums Influence, RatioSums Sensitivity, RatioSums Specificity, RatioSums Risk)
{
    /// <summary>The ratios of one output in a <see cref="SumVector"/>.</summary>
    public const int Ratios = 4;

    public Interval AurocInterval => Interval.ForConcordance(
        Ranks.Auroc, Influence.Denominator * Influence.StandardError,
        Math.Min(Sensitivity.Patients, Specificity.Patients));

    public double ObservedRisk => Sensitivity.Denominator / Risk.Denominator;

    /// <summary>Adds the ratios of each ranked output.</summary>
    /// <param name="threshold">For yes or no: the probability from which a case counts as positive.</param>
    /// <param name="first">The place of the first ratio in the sum vector.</param>
    public static void Accumulate(Predictions rows, Ranking ranking, double threshold, SumVector vector, int first)
    {
        if (ranking.Ranks.Length == 0)
            return;
        var isSaid = BindDecision(rows, threshold);
        foreach (var (k, ranks) in ranking.Ranks.Index())
        {
            var index = first + Ratios * k;
            RatioSums.AddMean(
                vector, index, rows, row => ranks.GetInfluence(ranking.FindBin(row, k), rows.IsPositive(row, k)));
            RatioSums.AddProportion(vector, index + 1, rows, row => isSaid(row, k), row => rows.IsPositive(row, k));
            RatioSums.AddProportion(vector, index + 2, rows, row => !isSaid(row, k), row => !rows.IsPositive(row, k));
            RatioSums.AddMean(vector, index + 3, rows, row => rows.GetValue(row, k));
        }
    }

    /// <summary>The totals of <see cref="Accumulate"/>, one for each of the ranks.</summary>
    public static OutputSums[] Read(Ranks[] ranks, SumVector vector, int first)
    {
        return [.. ranks.Select((own, k) => new OutputSums(own, Find(k, 0), Find(k, 1), Find(k, 2), Find(k, 3)))];

        RatioSums Find(int output, int ratio) => RatioSums.Read(vector, first + Ratios * output + ratio);
    }

    // Says for a row and an output whether the model decides for that output.
    private static Func<int, int, bool> BindDecision(Predictions rows, double threshold)
    {
        if (rows.Truth.Kind == OutcomeKind.Class)
        {
            int[] chosen = [.. Enumerable.Range(0, rows.Truth.Rows).Select(rows.FindMostProbable)];
            return (row, output) => chosen[row] == output;
        }
        var limit = rows.Truth.Kind == OutcomeKind.Binary ? threshold : 0.5;
        return (row, output) => rows.GetValue(row, output) >= limit;
    }
}
