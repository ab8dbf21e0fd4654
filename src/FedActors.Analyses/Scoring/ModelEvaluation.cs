using System.Numerics.Tensors;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Models;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Scoring;

/// <summary>
/// Evaluates predictions that lie in one place. It computes the ratios of a <see cref="ModelTest"/>, but ranks the rows
/// exactly, and hides no small count.
/// </summary>
public static class ModelEvaluation
{
    /// <summary>The metrics without their intervals.</summary>
    /// <inheritdoc cref="Estimate"/>
    public static Metrics Of(Predictions rows, double threshold = 0.5) => Estimate(rows, threshold).ToPlain();

    /// <summary>The metrics, with intervals over patients.</summary>
    /// <param name="threshold">For a binary outcome: the probability from which a case counts as positive.</param>
    /// <exception cref="ArgumentException">There are no cases, or an answer is not a probability.</exception>
    /// <exception cref="FaultException">FA-4004: an answer is not finite. Large weights can cause that too.</exception>
    public static TestedMetrics Estimate(Predictions rows, double threshold = 0.5)
    {
        if (rows.Truth.Rows == 0)
            throw new ArgumentException("There are no cases to evaluate a model on.", nameof(rows));
        if (!TensorPrimitives.IsFiniteAll(rows.Answers.Span))
            throw new FaultException(
                Divergence.Fault("The model's answers are not finite: training has diverged."));
        return rows.Truth.Kind switch
        {
            OutcomeKind.Binary or OutcomeKind.Class or OutcomeKind.Labels => EstimateRisks(rows, threshold),
            OutcomeKind.Real => EstimateNumbers(rows),
            OutcomeKind.Survival => EstimateHazards(rows),
            var other => throw new ArgumentOutOfRangeException(nameof(rows), other, "There is no such outcome."),
        };
    }

    private static TestedMetrics EstimateRisks(Predictions rows, double threshold)
    {
        var answers = rows.Answers.Span;
        var isOutside = TensorPrimitives.Min(answers) < 0 || TensorPrimitives.Max(answers) > 1;
        if (isOutside && rows.Truth.Kind != OutcomeKind.Class)
            throw new ArgumentException("A score is not a probability.", nameof(rows));
        var tally = Tally.Create(0, RatioSums.Length * LocateDecision(rows.Outputs));
        var ranks = new Ranks[rows.Outputs];
        var bins = new int[rows.Outputs][];
        foreach (var k in Enumerable.Range(0, rows.Outputs))
        {
            double[] scores = [.. Enumerable.Range(0, rows.Truth.Rows).Select(row => rows.GetAnswer(row, k))];
            ranks[k] = Ranks.RankExactly(scores, row => rows.IsPositive(row, k), out bins[k]);
            RiskRatios.MeasureDecision(rows, k, threshold, tally, LocateDecision(k));
        }
        RiskRatios.Measure(rows, ranks, (row, k) => bins[k][row], tally, threshold);
        if (rows.Truth.Kind == OutcomeKind.Binary)
            return CountMistakes(RiskRatios.ReadYesOrNo(tally, ranks[0], LocateDecision(0)), ranks[0]);
        var groups = Enumerable.Range(0, rows.Outputs).Where(k => double.IsFinite(ranks[k].Auroc))
            .Select(k => RiskRatios.CountSmallerGroup(tally, LocateDecision(k)));
        return RiskRatios.ReadSeveral(tally, ranks, groups.DefaultIfEmpty().Min());
    }

    private static int LocateDecision(int output) => RiskRatios.Count + 2 * output;

    private static TestedMetrics CountMistakes(TestedMetrics metrics, Ranks ranks)
    {
        return metrics with
        {
            Missed = Count(ranks.Positives, metrics.Sensitivity!.Value),
            FalseAlarms = Count(ranks.Negatives, metrics.Specificity!.Value),
        };

        static double Count(double rows, double shareRight) => rows == 0 ? 0 : Math.Round(rows * (1 - shareRight));
    }

    private static TestedMetrics EstimateNumbers(Predictions rows)
    {
        var tally = Tally.Create(0, RatioSums.Length * NumberTest.ErrorRatios);
        NumberTest.MeasureErrors(rows, TensorPrimitives.Sum(rows.Truth.Labels) / rows.Truth.Rows, tally);
        return NumberTest.ReadErrors(tally, Math.Abs(rows.Truth.Unit));
    }

    private static TestedMetrics EstimateHazards(Predictions rows)
    {
        var tally = Tally.Create(0, RatioSums.Length * SurvivalTest.PairRatios);
        SurvivalTest.MeasurePairs(rows, tally);
        return SurvivalTest.ReadPairs(tally, rows.Truth.Rows) with { Events = rows.Truth.Labels.Count(1.0) };
    }
}
