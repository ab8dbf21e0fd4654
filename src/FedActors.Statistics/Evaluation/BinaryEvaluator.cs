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

    // With so few different predictions, a metric and the margins determine the outcomes of each.
    private const int FewPredictions = 3;

    // If the cuts of two figures lie too close, the earlier one in this order is shown. The metrics come first.
    private const int ThresholdDepth = 2, CalibrationDepth = 3, BenefitDepth = 4, RocDepth = 5;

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
        MeasureCalibration(rows, bins, GroupBins(histogram), tally, Calibration);
    }

    internal override MetricCells NameMetrics(double[] histogram, Tally tally, int minimum) =>
        NameMetrics(histogram, CreateCuts(goal.Target.Name, tally, Thresholds, minimum));

    public override NoisyEvaluation PlanWithNoise(NoisyOutcome outcome) =>
        new NoisyRiskEvaluation(outcome.Patients, outcome.Threshold, outcome.Noise);

    internal override JobResult Publish(double[] histogram, Tally tally, JobResult result)
    {
        if (CountSmallerGroup(tally, Thresholds) == 0)
            return result;

        var ranks = new Ranks(histogram);
        var found = RatioSums.Read(tally, Thresholds);
        var rows = ReadAccuracy(tally).Denominator;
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
        var cuts = CreateCuts(goal.Target.Name, tally, Thresholds, result.MinimumCount);
        result = result.WithMetrics(metrics, NameMetrics(histogram, cuts));
        result = AddThresholds(result, histogram, tally, cuts);
        result = AddRoc(result, histogram, ranks, cuts);
        result = AddCalibration(result, tally, cuts);
        return AddNetBenefit(result, tally, cuts)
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

    private static MetricCells NameMetrics(double[] histogram, RankCuts cuts)
    {
        var bins = histogram.Length / 2;
        var predictions = Enumerable.Range(0, bins).Count(bin => histogram[bin] + histogram[bins + bin] > 0);
        var whole = predictions > FewPredictions ? cuts.Outcomes : Cells.Join(cuts.Outcomes, Cells.Of(histogram));
        return new MetricCells(whole)
        {
            Sensitivity = cuts.Sensitivity,
            Specificity = cuts.Specificity,
            Accuracy = Cells.Join(cuts.Sensitivity, cuts.Specificity),
            Events = cuts.Outcomes,
        };
    }

    // Source: Vickers, Elkin, Med. Decis. Making 2006;26:565.
    private JobResult AddNetBenefit(JobResult result, Tally tally, RankCuts cuts)
    {
        var cases = RatioSums.Read(tally, Thresholds).Denominator;
        var rows = ReadAccuracy(tally).Denominator;
        var decisions = tally.Counts.Chunk(DecisionLength).ToList();
        var points = Decisions.Zip(decisions, (risk, above) =>
        {
            var harm = risk / (1 - risk);
            var treatAll = (cases - harm * (rows - cases)) / rows;
            return new NetBenefitPoint(risk, (above[0] - harm * above[1]) / rows, treatAll);
        });
        return result.Add(NetBenefitPoint.Curve.Write(points), (point, column) =>
        {
            var above = decisions[point];
            if (column != "netBenefit")
                return cuts.Outcomes;
            return Cells.Join(cuts.NameCut(above[0], above[1], BenefitDepth), Cells.Of(above[2..]));
        });
    }

    // Rule 1: a group joins the one below it, if its edge would leave a small cell beside another edge or a threshold.
    private int[] GroupBins(double[] histogram)
    {
        var small = new SmallCounts(goal.MinimumCount);
        var others = histogram[..Bins];
        var cases = histogram[Bins..];
        var equal = DivideForCalibration([.. others.Zip(cases, (one, other) => one + other)]);
        var ofThresholds = ListThresholds(histogram).Select(limit => FindBin(MeasureDistance(limit))).ToList();
        List<int> edges = [0, Bins, .. ofThresholds, .. ofThresholds.Select(bin => bin + 1)];
        var groups = new int[Bins];
        for (var bin = 1; bin < Bins; bin++)
        {
            groups[bin] = groups[bin - 1];
            if (equal[bin] == equal[bin - 1] || HasSmallStep(bin))
                continue;
            edges.Add(bin);
            groups[bin]++;
        }
        return groups;

        bool HasSmallStep(int bin) => edges.Select(edge => Math.Min(edge, bin)..Math.Max(edge, bin))
            .Any(step => small.IsSmall(others[step].Sum()) || small.IsSmall(cases[step].Sum()));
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

    private JobResult AddThresholds(JobResult result, double[] histogram, Tally tally, RankCuts cuts)
    {
        string[] reasons =
            ["the choice of this report", "more likely than not",
                $"clears {100 * goal.Specificity:0.#} % of the others"];
        var rows = new List<ThresholdRow>();
        var above = new List<Cut>();
        foreach (var (k, limit) in ListThresholds(histogram).Index().DistinctBy(one => one.Item))
        {
            var found = RatioSums.Read(tally, Thresholds + 2 * k);
            var cleared = RatioSums.Read(tally, Thresholds + 2 * k + 1);
            var cut = new Cut(found.Numerator, (1 - cleared.Value) * cleared.Denominator);
            var predictive = cut.Cases / (cut.Cases + cut.Others);
            rows.Add(new ThresholdRow(reasons[k], limit, found.Value, cleared.Value, predictive));
            above.Add(cut);
        }
        return result.Add(ThresholdRow.Table.Write(rows), (row, column) => column switch
        {
            "threshold" => cuts.Outcomes,
            "sensitivity" => cuts.NameCases(above[row].Cases, ThresholdDepth),
            "specificity" => cuts.NameOthers(above[row].Others, ThresholdDepth),
            _ => cuts.NameCut(above[row].Cases, above[row].Others, ThresholdDepth),
        });
    }

    // A group lies between two cuts.
    private static JobResult AddCalibration(JobResult result, Tally tally, RankCuts cuts)
    {
        var groups = ReadCalibration(tally, Calibration);
        var curve = CalibrationPoint.Curve.Write(groups.Select(group => group.ToPoint(group.Observed.BoundShare())));
        return result.Add(curve, (point, _) =>
            Cells.Join(NameFrom(point), NameFrom(point + 1), Cells.Of(groups[point].Observed.Patients)));

        Cells NameFrom(int first)
        {
            var cases = groups[first..].Sum(group => group.Observed.Numerator);
            var rows = groups[first..].Sum(group => group.Observed.Denominator);
            return cuts.NameCut(cases, rows - cases, CalibrationDepth);
        }
    }

    private static JobResult AddRoc(JobResult result, double[] histogram, Ranks ranks, RankCuts cuts)
    {
        var above = ListRocCuts(histogram, ranks).ToList();
        var points = above.Select(cut => new RocCurvePoint(cut.Others / ranks.Negatives, cut.Cases / ranks.Positives));
        return result.Add(
            RocCurvePoint.Curve.Write(points), (k, _) => cuts.NameCut(above[k].Cases, above[k].Others, RocDepth));
    }

    private static IEnumerable<Cut> ListRocCuts(double[] histogram, Ranks ranks)
    {
        var all = ranks.Positives + ranks.Negatives;
        var step = Math.Max(1, Math.Floor(all / MostPoints));
        double found = 0, alarms = 0, drawn = 0;
        yield return new Cut(0, 0);
        for (var bin = Bins - 1; bin > 0; bin--)
        {
            alarms += histogram[bin];
            found += histogram[Bins + bin];
            var passed = found + alarms;
            if (passed - drawn < step || all - passed < step)
                continue;
            drawn = passed;
            yield return new Cut(found, alarms);
        }
        yield return new Cut(ranks.Positives, ranks.Negatives);
    }

    /// <summary>The rows above a cut of the ranking, with and without the outcome.</summary>
    private sealed record Cut(double Cases, double Others);
}
