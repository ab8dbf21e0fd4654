using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Protocol.Numerics;
using FedActors.Statistics.Numerics;
using FedActors.Tables.Faults;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Evaluation;

/// <summary>Evaluates probabilities of yes or no.</summary>
internal sealed class BinaryEvaluator(EvaluationGoal goal) : RiskEvaluator(outputs: 1, Bins, goal.Threshold)
{
    // Each of the three thresholds has a sensitivity and a specificity. Those of the first one are metrics.
    private const int Thresholds = CommonRatios;
    private const int Risk = Thresholds + 6, Brier = Risk + 1, Binning = Risk + 2, Calibration = Risk + 3;
    private const int MostPoints = 200;

    // For each decision: the rows above it with and without the outcome, and the patients of all four cells.
    private const int DecisionLength = 6;

    // A paper gives an AUROC with two decimals.
    private const double VisibleError = 0.005;

    internal override int MetricRatios => Thresholds + 2;

    private ImmutableArray<double> Decisions => goal.Decisions;

    private Spread Logits { get; } =
        goal.Logits ?? new(goal.Outcome.Mean is > 0 and < 1 ? Logit(goal.Outcome.Mean) : 0, 1);

    private double Scale => Math.Max(Logits.Deviation, 1e-6);

    internal override void MeasureMetrics(Predictions rows, Ranking ranking, Tally tally)
    {
        base.MeasureMetrics(rows, ranking, tally);
        MeasureDecision(rows, output: 0, goal.Threshold, tally, Thresholds);
    }

    internal override EvaluatedMetrics ReadMetrics(Tally tally, Ranks[] ranks)
    {
        var auroc = ranks[0].Auroc;
        var found = RatioSums.Read(tally, Thresholds);
        var cleared = RatioSums.Read(tally, Thresholds + 1);
        return ReadAccuracyAndLoss(tally) with
        {
            Auroc = auroc,
            AurocInterval = Interval.OfPairs(auroc, ReadAurocError(tally), CountSmallerGroup(tally, Thresholds)),
            Sensitivity = found.Value,
            SensitivityInterval = found.BoundShare(),
            Specificity = cleared.Value,
            SpecificityInterval = cleared.BoundShare(),
        };
    }

    internal override EvaluatedMetrics AddCounts(EvaluatedMetrics metrics, Tally tally) => metrics with
    {
        Missed = CountMistakes(RatioSums.Read(tally, Thresholds)),
        FalseAlarms = CountMistakes(RatioSums.Read(tally, Thresholds + 1)),
    };

    internal override Tally CreateTally() =>
        Tally.Create(DecisionLength * Decisions.Length, RatioSums.Length * (Calibration + 2 * MostGroups));

    internal override void Measure(Predictions rows, double[] histogram, Tally tally)
    {
        var risks = rows.Answers.ToArray();
        var ranking = Rank(rows, histogram);
        int[] bins = [.. risks.Select((_, row) => ranking.FindBin(row, 0))];
        MeasureMetrics(rows, ranking, tally);
        RatioSums.AddMean(tally, Risk, rows, row => risks[row]);
        RatioSums.AddMean(tally, Brier, rows, row => Math.Pow(rows.Truth.Labels[row] - risks[row], 2));
        MeasureBinning(rows, bins, tally);
        foreach (var (k, limit) in Decisions.Index())
            CountDecision(rows, limit).CopyTo(tally.Counts, DecisionLength * k);
        foreach (var (k, limit) in ListThresholds(histogram).Index().Skip(1))
            MeasureDecision(rows, output: 0, limit, tally, Thresholds + 2 * k);
        double[] counts = [.. histogram[..Bins].Select((negatives, bin) => negatives + histogram[Bins + bin])];
        MeasureCalibration(rows, bins, counts, tally, Calibration);
    }

    public override NoisyEvaluation PlanWithNoise(NoisyOutcome outcome) =>
        new NoisyRiskEvaluation(outcome.Patients, outcome.Threshold, outcome.Noise);

    internal override JobResult Publish(double[] histogram, Tally tally, JobResult result)
    {
        if (CountSmallerGroup(tally, Thresholds) < result.MinimumCount)
            return result;

        var ranks = new Ranks(histogram);
        var found = RatioSums.Read(tally, Thresholds);
        var accuracy = ReadAccuracy(tally);
        var rows = accuracy.Denominator;
        var metrics = ReadMetrics(tally, [ranks]) with
        {
            AurocError = ReadAurocError(tally),
            Brier = RatioSums.Read(tally, Brier).Value,
            PredictedRisk = RatioSums.Read(tally, Risk).Value,
            ObservedRisk = found.Denominator / rows,
        };
        var binning = RatioSums.Read(tally, Binning).Value;
        if (Math.Abs(binning) > VisibleError)
            result = result.Warn(AnalysisFaults.AssumptionDoubtful, "Many predictions are so close that they count as "
                + $"tied. This has changed the AUROC by about {NumberText.Above(Math.Abs(binning), 2)}.");
        var fewestRows = result.MinimumCount * rows / accuracy.Patients;
        // The first to ask gets its cuts. The ROC curve has the most, so it asks last.
        var cuts = new RankCuts(rows, fewestRows);
        var thresholds = TabulateThresholds(histogram, tally, cuts);
        var calibration = CalibrationPoint.Curve.Write(TraceCalibration(tally, rows, result.MinimumCount, cuts));
        var benefit = TraceNetBenefit(tally, found.Denominator, rows, cuts, new SmallCounts(result.MinimumCount));
        var roc = RocCurvePoint.Curve.Write(TraceRoc(histogram, ranks, cuts));
        return result.WithMetrics(metrics)
            .Add(thresholds).Add(roc).Add(calibration).Add(benefit)
            .Explain("The AUROC compares patients of all hospitals, from counts in 1,024 ranges of risk. Its interval "
                + "comes from the infinitesimal jackknife over patients. Shares have Wilson's intervals.");
    }

    protected override double MeasureDistance(double probability) => (Logit(probability) - Logits.Mean) / Scale;

    private static double CountMistakes(RatioSums right) =>
        right.Denominator == 0 ? 0 : Math.Round(right.Denominator * (1 - right.Value));

    // Among its own patients, a hospital knows how much the bins change the AUROC. The ratio weighs it by its rows.
    private static void MeasureBinning(Predictions rows, int[] bins, Tally tally)
    {
        var labels = rows.Truth.Labels.ToArray();
        var pairs = labels.Sum() * (labels.Length - labels.Sum());
        if (pairs == 0)
            return;
        var exact = Ranks.ComputeAuroc(rows.Answers.Span, labels);
        var binned = Ranks.ComputeAuroc(Array.ConvertAll(bins, bin => (double)bin), labels);
        tally.Reals[Binning * RatioSums.Length] = (exact - binned) * labels.Length;
        tally.Reals[Binning * RatioSums.Length + 1] = labels.Length;
    }

    // The cells are: a case above the limit, another row above it, a case below it, another row below it.
    private static double[] CountDecision(Predictions rows, double limit)
    {
        var cells = new List<int>[] { [], [], [], [] };
        for (var row = 0; row < rows.Truth.Rows; row++)
        {
            var cell = (rows.Answers.Span[row] >= limit ? 0 : 2) + (rows.Truth.Labels[row] == 1 ? 0 : 1);
            cells[cell].Add(rows.Patients.IsEmpty ? row : rows.Patients.Span[row]);
        }
        return [cells[0].Count, cells[1].Count, .. cells.Select(patients => patients.Distinct().Count())];
    }

    // Source: Vickers, Elkin, Med. Decis. Making 2006;26:565.
    private ResultCurve TraceNetBenefit(Tally tally, double cases, double rows, RankCuts cuts, SmallCounts small)
    {
        var points = new List<NetBenefitPoint>();
        foreach (var (risk, above) in Decisions.Zip(tally.Counts.Chunk(DecisionLength)))
        {
            var harm = risk / (1 - risk);
            var isHidden = above[2..].Any(small.IsSmall) || !cuts.TryAdd(above[0] + above[1]);
            var benefit = isHidden ? double.NaN : (above[0] - harm * above[1]) / rows;
            points.Add(new NetBenefitPoint(risk, benefit, (cases - harm * (rows - cases)) / rows));
        }
        return NetBenefitPoint.Curve.Write(points);
    }

    private double[] ListThresholds(double[] histogram)
    {
        var wanted = goal.Specificity * histogram[..Bins].Sum();
        var bin = 0;
        for (var cleared = 0.0; bin < Bins && cleared < wanted; bin++)
            cleared += histogram[bin];
        var place = 2.0 * bin / Bins - 1;
        var edge = 1 / (1 + Math.Exp(-Logits.Mean - Scale * place / (1 - Math.Abs(place))));
        return [goal.Threshold, 0.5, Math.Ceiling(edge * 1e4) / 1e4];
    }

    private ResultTable TabulateThresholds(double[] histogram, Tally tally, RankCuts cuts)
    {
        string[] reasons =
            ["the choice of this report", "more likely than not",
                $"clears {100 * goal.Specificity:0.#} % of the others"];
        var rows = ListThresholds(histogram).Select((limit, k) =>
        {
            var found = RatioSums.Read(tally, Thresholds + 2 * k);
            var cleared = RatioSums.Read(tally, Thresholds + 2 * k + 1);
            var right = found.Value * found.Denominator;
            var wrong = (1 - cleared.Value) * cleared.Denominator;
            if (!cuts.TryAdd(right + wrong))
                return new ThresholdRow(reasons[k], limit, double.NaN, double.NaN, double.NaN);
            return new ThresholdRow(reasons[k], limit, found.Value, cleared.Value, right / (right + wrong));
        });
        return ThresholdRow.Table.Write(rows.DistinctBy(row => row.Threshold));
    }

    private static IEnumerable<CalibrationPoint> TraceCalibration(Tally tally, double rows, int minimum, RankCuts cuts)
    {
        var sizes = Enumerable.Range(0, MostGroups)
            .Select(group => RatioSums.Read(tally, Calibration + 2 * group + 1).Denominator).ToArray();
        return ReadCalibration(tally, Calibration, minimum, one => one.BoundShare(),
            group => cuts.TryAdd(rows - sizes[..group].Sum(), rows - sizes[..(group + 1)].Sum()));
    }

    private static IEnumerable<RocCurvePoint> TraceRoc(double[] histogram, Ranks ranks, RankCuts cuts)
    {
        var all = ranks.Positives + ranks.Negatives;
        var step = Math.Max(1, Math.Floor(all / MostPoints));
        double found = 0, alarms = 0, drawn = 0;
        yield return new(0, 0);
        for (var bin = Bins - 1; bin > 0; bin--)
        {
            alarms += histogram[bin];
            found += histogram[Bins + bin];
            var passed = found + alarms;
            if (passed - drawn < step || all - passed < step || !cuts.TryAdd(passed))
                continue;
            drawn = passed;
            yield return new(alarms / ranks.Negatives, found / ranks.Positives);
        }
        yield return new(1, 1);
    }
}
