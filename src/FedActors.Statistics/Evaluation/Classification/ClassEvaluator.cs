using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Evaluation.Noisy;

namespace FedActors.Statistics.Evaluation.Classification;

/// <summary>Evaluates probabilities of several classes. Each class has a histogram against the others.</summary>
internal sealed class ClassEvaluator(EvaluationGoal goal)
    : RiskEvaluator(goal.Target.Classes.Length, bins: Math.Clamp(8 * Bins / goal.Target.Classes.Length, 128, Bins))
{
    // Nobody reads a larger table of confusions.
    private const int MaxTabulated = 30;

    private readonly int _classes = goal.Target.Classes.Length;

    internal override int MetricRatios => CommonRatios;

    // Rounding can take the largest of several probabilities just above 1.
    internal override void CheckPredictions(Predictions rows)
    {
    }

    internal override EvaluatedMetrics ReadMetrics(SumVector vector, Ranks[] ranks)
    {
        var accuracy = ReadAccuracy(vector);
        var sizes = ranks.Where(rank => double.IsFinite(rank.Auroc)).Select(rank => rank.Positives);
        return ReadMacroMetrics(vector, ranks, sizes.DefaultIfEmpty().Min() * accuracy.Patients / accuracy.Denominator);
    }

    public override NoisyEvaluation CreateNoisyEvaluation(NoisyOutcome outcome) =>
        new NoisyClassEvaluation(outcome, goal.Target.Classes);

    internal override SumVector CreateSumVector() =>
        SumVector.Create(_classes <= MaxTabulated ? _classes * _classes : 0, MetricRatios * RatioSums.Length);

    internal override void Accumulate(Predictions rows, double[] histogram, SumVector vector)
    {
        AccumulateMetrics(rows, Rank(rows, histogram), vector);
        if (_classes > MaxTabulated)
            return;
        // A patient counts once in each cell.
        var cells = Enumerable.Range(0, rows.Truth.Rows).Select(row => (
            Patient: rows.CountPatients(row + 1),
            At: (int)rows.Truth.Labels[row] * _classes + rows.FindMostProbable(row)));
        foreach (var cell in cells.Distinct())
            vector.Counts[cell.At]++;
    }

    internal override JobResult Publish(double[] histogram, SumVector vector, JobResult result)
    {
        var ranks = ReadRanks(histogram);
        if (!Array.Exists(ranks, rank => double.IsFinite(rank.Auroc)))
            return result;

        var metrics = ReadMetrics(vector, ranks);
        if (_classes > MaxTabulated)
            return result.WithMetrics(metrics);
        var names = goal.Target.Classes;
        var small = result.SmallCounts;
        var rows = names.Zip(vector.Counts.Chunk(_classes), (truth, counts) =>
            new ConfusionRow(truth, [.. names.Zip(counts, (name, count) => new NamedValue(name, small.Round(count)))]));
        return result.WithMetrics(metrics).Add(ConfusionRow.Table.Write(rows));
    }

    protected override double Standardize(double probability) => Logit(probability) - Logit(1.0 / _classes);
}
