using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Evaluation.Noisy;
using FedActors.Statistics.Inference;
using FedActors.Tables.Faults;

namespace FedActors.Statistics.Evaluation.Classification;

/// <summary>Evaluates probabilities of yes or no.</summary>
internal sealed class BinaryEvaluator(EvaluationGoal goal) : RiskEvaluator(outputs: 1, Bins, goal.Threshold)
{
    // Each of the three thresholds has a sensitivity and a specificity. Those of the first one are metrics.
    private const int Thresholds = CommonRatios;
    private const int Risk = Thresholds + 6, Brier = Risk + 1, Binning = Risk + 2, Calibration = Risk + 3;
    private const int MaxPoints = 200;

    // For each decision: the rows above it with and without the outcome.
    private const int DecisionLength = 2;

    // A paper gives an AUROC with two decimals.
    private const double VisibleError = 0.005;

    internal override int MetricRatios => Thresholds + 2;

    private ImmutableArray<double> Decisions => goal.Decisions;

    private MeanAndSd Logits { get; } =
        goal.Logits ?? new(goal.Outcome.Mean is > 0 and < 1 ? Logit(goal.Outcome.Mean) : 0, 1);

    private double Scale => Math.Max(Logits.Deviation, 1e-6);

    internal override void MeasureMetrics(Predictions rows, Ranking ranking, SumVector vector)
    {
        base.MeasureMetrics(rows, ranking, vector);
        MeasureDecision(rows, output: 0, goal.Threshold, vector, Thresholds);
    }

    internal override EvaluatedMetrics ReadMetrics(SumVector vector, Ranks[] ranks)
    {
        var auroc = ranks[0].Auroc;
        var found = RatioSums.Read(vector, Thresholds);
        var cleared = RatioSums.Read(vector, Thresholds + 1);
        return ReadAccuracyAndLoss(vector) with
        {
            Auroc = auroc,
            AurocInterval = Interval.OfPairs(auroc, ReadAurocError(vector), CountSmallerGroup(vector, Thresholds)),
            Sensitivity = found.Value,
            SensitivityInterval = found.BoundShare(),
            Specificity = cleared.Value,
            SpecificityInterval = cleared.BoundShare(),
        };
    }

    internal override EvaluatedMetrics AddCounts(EvaluatedMetrics metrics, SumVector vector) => metrics with
    {
        Missed = CountMistakes(RatioSums.Read(vector, Thresholds)),
        FalseAlarms = CountMistakes(RatioSums.Read(vector, Thresholds + 1)),
    };

    internal override SumVector CreateTally() =>
        SumVector.Create(DecisionLength * Decisions.Length, RatioSums.Length * (Calibration + 2 * MaxGroups));

    internal override void Measure(Predictions rows, double[] histogram, SumVector vector)
    {
        var risks = rows.Answers.ToArray();
        var ranking = Rank(rows, histogram);
        int[] bins = [.. risks.Select((_, row) => ranking.FindBin(row, 0))];
        MeasureMetrics(rows, ranking, vector);
        RatioSums.AddMean(vector, Risk, rows, row => risks[row]);
        RatioSums.AddMean(vector, Brier, rows, row => Math.Pow(rows.Truth.Labels[row] - risks[row], 2));
        MeasureBinning(rows, bins, vector);
        foreach (var (k, limit) in Decisions.Index())
            CountDecision(rows, limit).CopyTo(vector.Counts, DecisionLength * k);
        foreach (var (k, limit) in ListThresholds(histogram).Index().Skip(1))
            MeasureDecision(rows, output: 0, limit, vector, Thresholds + 2 * k);
        MeasureCalibration(rows, bins, GroupBins(histogram), vector, Calibration);
    }

    public override NoisyEvaluation PlanWithNoise(NoisyOutcome outcome) =>
        new NoisyRiskEvaluation(outcome.Patients, outcome.Threshold, outcome.Noise);

    internal override JobResult Publish(double[] histogram, SumVector vector, JobResult result)
    {
        if (CountSmallerGroup(vector, Thresholds) == 0)
            return result;

        var ranks = new Ranks(histogram);
        var found = RatioSums.Read(vector, Thresholds);
        var rows = ReadAccuracy(vector).Denominator;
        var metrics = ReadMetrics(vector, [ranks]) with
        {
            AurocError = ReadAurocError(vector),
            Brier = RatioSums.Read(vector, Brier).Value,
            PredictedRisk = RatioSums.Read(vector, Risk).Value,
            ObservedRisk = found.Denominator / rows,
        };
        var binning = RatioSums.Read(vector, Binning).Value;
        if (Math.Abs(binning) > VisibleError)
            result = result.Warn(AnalysisFaults.AssumptionDoubtful, "Many predictions are so close that they count as "
                + $"tied. This has changed the AUROC by about {NumberText.Above(Math.Abs(binning), 2)}.");
        var calibration = ReadCalibration(vector, Calibration, result.SmallCounts)
            .Select(group => group.ToPoint(group.Observed.BoundShare()));
        result = AddThresholds(result.WithMetrics(metrics), histogram, vector)
            .Add(RocCurvePoint.Curve.Write(TraceRoc(histogram, ranks, result.SmallCounts)))
            .Add(CalibrationPoint.Curve.Write(calibration));
        return AddNetBenefit(result, vector)
            .Explain("The AUROC compares patients of all hospitals, from counts in 1,024 ranges of risk. Its interval "
                + "comes from the infinitesimal jackknife over patients. Shares have Wilson's intervals.");
    }

    protected override double MeasureDistance(double probability) => (Logit(probability) - Logits.Mean) / Scale;

    private static double CountMistakes(RatioSums right) =>
        right.Denominator == 0 ? 0 : Math.Round(right.Denominator * (1 - right.Value));

    // Among its own patients, a hospital knows how much the bins change the AUROC. The ratio weighs it by its rows.
    private static void MeasureBinning(Predictions rows, int[] bins, SumVector vector)
    {
        var labels = rows.Truth.Labels.ToArray();
        var pairs = labels.Sum() * (labels.Length - labels.Sum());
        if (pairs == 0)
            return;
        var exact = Ranks.ComputeAuroc(rows.Answers.Span, labels);
        var binned = Ranks.ComputeAuroc(Array.ConvertAll(bins, bin => (double)bin), labels);
        vector.Reals[Binning * RatioSums.Length] = (exact - binned) * labels.Length;
        vector.Reals[Binning * RatioSums.Length + 1] = labels.Length;
    }

    private static double[] CountDecision(Predictions rows, double limit)
    {
        var above = Enumerable.Range(0, rows.Truth.Rows).Where(row => rows.Answers.Span[row] >= limit).ToList();
        var cases = above.Count(row => rows.Truth.Labels[row] == 1);
        return [cases, above.Count - cases];
    }

    // Source: Vickers, Elkin, Med. Decis. Making 2006;26:565.
    private JobResult AddNetBenefit(JobResult result, SumVector vector)
    {
        var cases = RatioSums.Read(vector, Thresholds).Denominator;
        var rows = ReadAccuracy(vector).Denominator;
        var decisions = vector.Counts.Chunk(DecisionLength).ToList();
        var points = Decisions.Zip(decisions, (risk, above) =>
        {
            var harm = risk / (1 - risk);
            var treatAll = (cases - harm * (rows - cases)) / rows;
            return new NetBenefitPoint(risk, (above[0] - harm * above[1]) / rows, treatAll);
        });
        return result.Add(NetBenefitPoint.Curve.Write(points));
    }

    private static int[] GroupBins(double[] histogram) =>
        DivideForCalibration([.. histogram[..Bins].Zip(histogram[Bins..], (others, cases) => others + cases)]);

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

    private JobResult AddThresholds(JobResult result, double[] histogram, SumVector vector)
    {
        string[] reasons =
            ["the choice of this report", "more likely than not",
                $"clears {100 * goal.Specificity:0.#} % of the others"];
        var rows = new List<ThresholdRow>();
        foreach (var (k, limit) in ListThresholds(histogram).Index().DistinctBy(one => one.Item))
        {
            var found = RatioSums.Read(vector, Thresholds + 2 * k);
            var cleared = RatioSums.Read(vector, Thresholds + 2 * k + 1);
            var falseAlarms = (1 - cleared.Value) * cleared.Denominator;
            var predictive = found.Numerator / (found.Numerator + falseAlarms);
            rows.Add(new ThresholdRow(reasons[k], limit, found.Value, cleared.Value, predictive));
        }
        return result.Add(ThresholdRow.Table.Write(rows));
    }

    // The curve rises by at least minimum-count cases, except where it reaches the top.
    private static IEnumerable<RocCurvePoint> TraceRoc(double[] histogram, Ranks ranks, SmallCounts small)
    {
        var all = ranks.Positives + ranks.Negatives;
        var step = Math.Max(1, Math.Floor(all / MaxPoints));
        double found = 0, alarms = 0, drawn = 0, drawnCases = 0;
        yield return new RocCurvePoint(0, 0);
        for (var bin = Bins - 1; bin > 0; bin--)
        {
            alarms += histogram[bin];
            found += histogram[Bins + bin];
            var passed = found + alarms;
            if (passed - drawn < step || all - passed < step)
                continue;
            if (small.IsSmall(found - drawnCases) && found < ranks.Positives)
                continue;
            drawn = passed;
            drawnCases = found;
            yield return new RocCurvePoint(alarms / ranks.Negatives, found / ranks.Positives);
        }
        yield return new RocCurvePoint(1, 1);
    }
}
