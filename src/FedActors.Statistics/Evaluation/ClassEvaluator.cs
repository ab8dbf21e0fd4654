using FedActors.Core.Results;

namespace FedActors.Statistics.Evaluation;

/// <summary>Evaluates probabilities of several classes. Each class has a histogram against the others.</summary>
internal sealed class ClassEvaluator(EvaluationGoal goal)
    : RiskEvaluator(goal.Target.Classes.Length, bins: Math.Clamp(8 * Bins / goal.Target.Classes.Length, 128, Bins))
{
    // Nobody reads a larger table of confusions.
    private const int MostTabulated = 30;

    private readonly int _classes = goal.Target.Classes.Length;

    internal override int MetricRatios => CommonRatios;

    // Rounding can take the largest of several probabilities just above 1.
    internal override void CheckAnswers(Predictions rows)
    {
    }

    internal override EvaluatedMetrics ReadMetrics(Tally tally, Ranks[] ranks)
    {
        var accuracy = ReadAccuracy(tally);
        var sizes = ranks.Where(rank => double.IsFinite(rank.Auroc)).Select(rank => rank.Positives);
        return ReadSeveral(tally, ranks, sizes.DefaultIfEmpty().Min() * accuracy.Patients / accuracy.Denominator);
    }

    public override NoisyEvaluation PlanWithNoise(NoisyOutcome outcome) =>
        new NoisyClassEvaluation(outcome, goal.Target.Classes);

    internal override Tally CreateTally() =>
        Tally.Create(_classes <= MostTabulated ? _classes * _classes : 0, MetricRatios * RatioSums.Length);

    internal override void Measure(Predictions rows, double[] histogram, Tally tally)
    {
        MeasureMetrics(rows, Rank(rows, histogram), tally);
        if (_classes > MostTabulated)
            return;
        // A patient counts once in each cell.
        var cells = Enumerable.Range(0, rows.Truth.Rows).Select(row => (
            Patient: rows.PatientsOf(row + 1),
            At: (int)rows.Truth.Labels[row] * _classes + rows.FindMostProbable(row)));
        foreach (var cell in cells.Distinct())
            tally.Counts[cell.At]++;
    }

    internal override MetricCells NameMetrics(double[] histogram, Tally tally, int minimum)
    {
        var accuracy = ReadAccuracy(tally);
        var right = NestedCounts.Among("(rows with right answers)", accuracy, minimum);
        return new MetricCells(Cells.Of(accuracy.Patients))
        {
            Accuracy = Cells.Join(right.Name(accuracy.Numerator, depth: 0), right.Name(accuracy.Denominator, depth: 0)),
        };
    }

    internal override Func<int?, string, Cells> NameFigures(double[] histogram, Tally tally, int minimum)
    {
        var cells = NameMetrics(histogram, tally, minimum);
        var confusion = _classes > MostTabulated ? null : new ConfusionCells(goal, tally.Counts);
        return (output, figure) => figure switch
        {
            "accuracy" => Cells.Join(cells.Accuracy, confusion?.Accuracy ?? Cells.None),
            "sensitivity" when output is { } own => confusion?.Name(own, own) ?? Cells.None,
            _ => Cells.None,
        };
    }

    internal override JobResult Publish(double[] histogram, Tally tally, JobResult result)
    {
        var ranks = ReadRanks(histogram);
        if (!Array.Exists(ranks, rank => double.IsFinite(rank.Auroc)))
            return result;

        var metrics = ReadMetrics(tally, ranks);
        var cells = NameMetrics(histogram, tally, result.MinimumCount);
        if (_classes > MostTabulated)
            return result.WithMetrics(metrics, cells);
        var names = goal.Target.Classes;
        var confusion = new ConfusionCells(goal, tally.Counts);
        var rows = names.Zip(tally.Counts.Chunk(_classes), (truth, counts) =>
            new ConfusionRow(truth, [.. names.Zip(counts, (name, count) => new NamedValue(name, count))]));
        return result.WithMetrics(metrics, cells with { Accuracy = Cells.Join(cells.Accuracy, confusion.Accuracy) })
            .Add(ConfusionRow.Table.Write(rows), (truth, predicted) => confusion.Name(truth, names.IndexOf(predicted)));
    }

    protected override double MeasureDistance(double probability) => Logit(probability) - Logit(1.0 / _classes);
}
