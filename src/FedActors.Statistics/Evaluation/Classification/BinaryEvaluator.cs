using System.Collections.Immutable;
using FedActors.Core.Numerics;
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
    private const int ThresholdsOffset = CommonRatios;
    private const int RiskOffset = ThresholdsOffset + 6, Brier =
        RiskOffset + 1, BinningOffset = RiskOffset + 2, CalibrationOffset = RiskOffset + 3;
    private const int MaxPoints = 200;

    // For each decision threshold: the rows at or above it with and without the outcome.
    private const int DecisionLength = 2;

    // A paper gives an AUROC with two decimals.
    private const double VisibleError = 0.005;

    internal override int MetricRatios => ThresholdsOffset + 2;

    private ImmutableArray<double> Decisions => goal.Decisions;

    private MeanAndSd Logits { get; } =
        goal.Logits ?? new(goal.Outcome.Mean is > 0 and < 1 ? Logit(goal.Outcome.Mean) : 0, 1);

    private double Scale => Math.Max(Logits.Deviation, 1e-6);

    internal override void AccumulateMetrics(Predictions rows, Ranking ranking, SumVector vector)
    {
        base.AccumulateMetrics(rows, ranking, vector);
        AccumulateSensitivityAndSpecificity(rows, output: 0, goal.Threshold, vector, ThresholdsOffset);
    }

    internal override EvaluatedMetrics ReadMetrics(SumVector vector, Ranks[] ranks)
    {
        var auroc = ranks[0].Auroc;
        var sensitivity = RatioSums.Read(vector, ThresholdsOffset);
        var specificity = RatioSums.Read(vector, ThresholdsOffset + 1);
        return ReadAccuracyAndLoss(vector) with
        {
            Auroc = auroc,
            AurocInterval =
                Interval.ForConcordance(auroc, ReadAurocError(vector), CountSmallerGroup(vector, ThresholdsOffset)),
            Sensitivity = sensitivity.Value,
            SensitivityInterval = sensitivity.GetWilsonInterval(),
            Specificity = specificity.Value,
            SpecificityInterval = specificity.GetWilsonInterval(),
        };
    }

    internal override EvaluatedMetrics WithCounts(EvaluatedMetrics metrics, SumVector vector) => metrics with
    {
        Missed = CountMistakes(RatioSums.Read(vector, ThresholdsOffset)),
        FalseAlarms = CountMistakes(RatioSums.Read(vector, ThresholdsOffset + 1)),
    };

    internal override SumVector CreateSumVector() =>
        SumVector.Create(DecisionLength * Decisions.Length, RatioSums.Length * (CalibrationOffset + 2 * MaxGroups));

    internal override void Accumulate(Predictions rows, double[] histogram, SumVector vector)
    {
        var risks = rows.Values.ToArray();
        var ranking = Rank(rows, histogram);
        int[] bins = [.. risks.Select((_, row) => ranking.FindBin(row, 0))];
        AccumulateMetrics(rows, ranking, vector);
        RatioSums.AddMean(vector, RiskOffset, rows, row => risks[row]);
        RatioSums.AddMean(vector, Brier, rows, row => Math.Pow(rows.Truth.Labels[row] - risks[row], 2));
        AccumulateBinningError(rows, bins, vector);
        foreach (var (k, threshold) in Decisions.Index())
            CountDecision(rows, threshold).CopyTo(vector.Counts, DecisionLength * k);
        foreach (var (k, threshold) in ListThresholds(histogram).Index().Skip(1))
            AccumulateSensitivityAndSpecificity(rows, output: 0, threshold, vector, ThresholdsOffset + 2 * k);
        AccumulateCalibration(rows, bins, GroupBins(histogram), vector, CalibrationOffset);
    }

    public override NoisyEvaluation CreateNoisyEvaluation(NoisyOutcome outcome) => new NoisyRiskEvaluation(outcome);

    internal override JobResult Publish(double[] histogram, SumVector vector, JobResult result)
    {
        if (CountSmallerGroup(vector, ThresholdsOffset) == 0)
            return result;

        var ranks = new Ranks(histogram);
        var sensitivity = RatioSums.Read(vector, ThresholdsOffset);
        var rows = ReadAccuracy(vector).Denominator;
        var metrics = ReadMetrics(vector, [ranks]) with
        {
            AurocError = ReadAurocError(vector),
            Brier = RatioSums.Read(vector, Brier).Value,
            PredictedRisk = RatioSums.Read(vector, RiskOffset).Value,
            ObservedRisk = sensitivity.Denominator / rows,
        };
        var binning = RatioSums.Read(vector, BinningOffset).Value;
        if (Math.Abs(binning) > VisibleError)
            result = result.Warn(AnalysisFaults.AssumptionDoubtful, "Many predictions are so close that they count as "
                + $"tied. This changed the AUROC by about {NumberText.RoundUp(Math.Abs(binning), 2)}.");
        var calibration = ReadCalibration(vector, CalibrationOffset, result.SmallCounts)
            .Select(group => group.ToPoint(group.Observed.GetWilsonInterval()));
        result = AddThresholds(result.WithMetrics(metrics), histogram, vector)
            .Add(RocCurvePoint.Curve.Write(TraceRoc(histogram, ranks, result.SmallCounts)))
            .Add(CalibrationPoint.Curve.Write(calibration));
        return AddNetBenefit(result, vector)
            .Explain("The AUROC compares patients across all hospitals and was computed from counts in 1,024 risk "
                + "bins. Its interval comes from the infinitesimal jackknife over patients. Proportions "
                + "have Wilson intervals.");
    }

    /// <summary>The mean predicted risk, with each patient in the middle of their bin.</summary>
    internal double AverageRisks(double[] histogram) => Enumerable.Range(0, Bins)
        .Sum(bin => (histogram[bin] + histogram[Bins + bin]) / (1 + PortableMath.Exp(-GetLogit(bin + 0.5))))
        / histogram.Sum();

    private double GetLogit(double bin)
    {
        var position = 2.0 * bin / Bins - 1;
        return Logits.Mean + Scale * position / (1 - Math.Abs(position));
    }

    protected override double Standardize(double probability) => (Logit(probability) - Logits.Mean) / Scale;

    private static double CountMistakes(RatioSums correctRate) =>
        correctRate.Denominator == 0 ? 0 : Math.Round(correctRate.Denominator * (1 - correctRate.Value));

    // Adds the difference between the hospital's exact and binned AUROC, weighted by its rows.
    private static void AccumulateBinningError(Predictions rows, int[] bins, SumVector vector)
    {
        var labels = rows.Truth.Labels.ToArray();
        var pairs = labels.Sum() * (labels.Length - labels.Sum());
        if (pairs == 0)
            return;
        var exact = Ranks.ComputeAuroc(rows.Values.Span, labels);
        var binned = Ranks.ComputeAuroc(Array.ConvertAll(bins, bin => (double)bin), labels);
        vector.Reals[BinningOffset * RatioSums.Length] = (exact - binned) * labels.Length;
        vector.Reals[BinningOffset * RatioSums.Length + 1] = labels.Length;
    }

    private static double[] CountDecision(Predictions rows, double threshold)
    {
        var risks = rows.Values.Span;
        var labels = rows.Truth.Labels;
        double above = 0, cases = 0;
        for (var row = 0; row < labels.Length; row++)
        {
            var isAbove = risks[row] >= threshold ? 1 : 0;
            above += isAbove;
            cases += isAbove * labels[row];
        }
        return [cases, above - cases];
    }

    // Source: Vickers, Elkin, Med. Decis. Making 2006;26:565.
    private JobResult AddNetBenefit(JobResult result, SumVector vector)
    {
        var cases = RatioSums.Read(vector, ThresholdsOffset).Denominator;
        var rows = ReadAccuracy(vector).Denominator;
        var decisions = vector.Counts.Chunk(DecisionLength).ToList();
        var points = Decisions.Zip(decisions, (risk, above) =>
        {
            var thresholdOdds = risk / (1 - risk);
            var treatAll = (cases - thresholdOdds * (rows - cases)) / rows;
            return new NetBenefitPoint(risk, (above[0] - thresholdOdds * above[1]) / rows, treatAll);
        });
        return result.Add(NetBenefitPoint.Curve.Write(points));
    }

    private static int[] GroupBins(double[] histogram) =>
        GroupBinsForCalibration([.. histogram[..Bins].Zip(histogram[Bins..], (others, cases) => others + cases)]);

    // Returns the job's threshold, one half, and the lowest bin edge that reaches the requested specificity.
    private double[] ListThresholds(double[] histogram)
    {
        var requiredNegatives = goal.Specificity * histogram[..Bins].Sum();
        var bin = 0;
        for (var trueNegatives = 0.0; bin < Bins && trueNegatives < requiredNegatives; bin++)
            trueNegatives += histogram[bin];
        var edge = 1 / (1 + Math.Exp(-GetLogit(bin)));
        return [goal.Threshold, 0.5, Math.Ceiling(edge * 1e4) / 1e4];
    }

    private JobResult AddThresholds(JobResult result, double[] histogram, SumVector vector)
    {
        string[] reasons =
            ["the choice of this report", "more likely than not",
                Invariant($"for a specificity of {100 * goal.Specificity:0.#} %")];
        var rows = new List<ThresholdRow>();
        foreach (var (k, threshold) in ListThresholds(histogram).Index().DistinctBy(item => item.Item))
        {
            var sensitivity = RatioSums.Read(vector, ThresholdsOffset + 2 * k);
            var specificity = RatioSums.Read(vector, ThresholdsOffset + 2 * k + 1);
            var falseAlarms = (1 - specificity.Value) * specificity.Denominator;
            var positivePredictiveValue = sensitivity.Numerator / (sensitivity.Numerator + falseAlarms);
            rows.Add(
                new ThresholdRow(reasons[k], threshold, sensitivity.Value, specificity.Value, positivePredictiveValue));
        }
        return result.Add(ThresholdRow.Table.Write(rows));
    }

    // The curve rises by at least minimum-count cases, except where it reaches the top.
    private static IEnumerable<RocCurvePoint> TraceRoc(double[] histogram, Ranks ranks, SmallCounts smallCounts)
    {
        var totalRows = ranks.Positives + ranks.Negatives;
        var step = Math.Max(1, Math.Floor(totalRows / MaxPoints));
        double truePositives = 0, falsePositives = 0, lastPointRows = 0, lastPointCases = 0;
        yield return new RocCurvePoint(0, 0);
        for (var bin = Bins - 1; bin > 0; bin--)
        {
            falsePositives += histogram[bin];
            truePositives += histogram[Bins + bin];
            var predictedPositives = truePositives + falsePositives;
            if (predictedPositives - lastPointRows < step || totalRows - predictedPositives < step)
                continue;
            if (smallCounts.IsSmall(truePositives - lastPointCases) && truePositives < ranks.Positives)
                continue;
            lastPointRows = predictedPositives;
            lastPointCases = truePositives;
            yield return new RocCurvePoint(falsePositives / ranks.Negatives, truePositives / ranks.Positives);
        }
        yield return new RocCurvePoint(1, 1);
    }
}
