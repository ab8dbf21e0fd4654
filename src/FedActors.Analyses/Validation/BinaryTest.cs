using FedActors.Analyses.Groups;
using FedActors.Core.Evaluation;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Validation;

/// <summary>Tests probabilities of yes or no.</summary>
/// <param name="share">The share of yes. The bins are finest there.</param>
/// <param name="threshold">The probability from which a case counts as positive.</param>
/// <param name="specificity">The result also gives the threshold that reaches this specificity.</param>
internal sealed class BinaryTest(double share, double threshold, double specificity) : ModelTest
{
    // The ratios. Each of the three thresholds has a sensitivity and a specificity.
    private const int Influence = 0, Accuracy = 1, Loss = 2, Risk = 3, Brier = 4, Thresholds = 5, Calibration = 11;
    private const int MostPoints = 200;

    /// <summary>The risks at which the test gives the net benefit.</summary>
    public double[] Decisions { get; init; } = [];

    internal override int HistogramLength => 2 * Bins;

    private double Centre => share is > 0 and < 1 ? Logit(share) : 0;

    internal override Tally CreateTally() =>
        Tally.Create(2 * Decisions.Length, RatioSums.Length * (Calibration + 2 * MostGroups));

    internal override void CountScores(Predictions rows, double[] histogram)
    {
        var bins = ListBins(rows);
        for (var row = 0; row < bins.Length; row++)
            histogram[(int)rows.Truth.Labels[row] * Bins + bins[row]]++;
    }

    internal override void Measure(Predictions rows, double[] histogram, Tally tally)
    {
        var risks = rows.Answers.ToArray();
        var isCase = Array.ConvertAll(rows.Truth.Labels.ToArray(), label => label == 1);
        var bins = ListBins(rows);
        var ranks = new Ranks(histogram);
        RatioSums.AddMean(tally, Influence, rows, row => ranks.GetInfluence(bins[row], isCase[row]));
        RatioSums.AddShare(tally, Accuracy, rows, row => risks[row] >= threshold == isCase[row], _ => true);
        RatioSums.AddMean(tally, Loss, rows, row => ComputeLoss(isCase[row] ? risks[row] : 1 - risks[row]));
        RatioSums.AddMean(tally, Risk, rows, row => risks[row]);
        RatioSums.AddMean(tally, Brier, rows, row => Math.Pow(rows.Truth.Labels[row] - risks[row], 2));
        for (var row = 0; row < risks.Length; row++)
        {
            for (var k = 0; k < Decisions.Length && risks[row] >= Decisions[k]; k++)
                tally.Counts[2 * k + (isCase[row] ? 0 : 1)]++;
        }
        foreach (var (k, limit) in ListThresholds(histogram).Index())
        {
            RatioSums.AddShare(tally, Thresholds + 2 * k, rows, row => risks[row] >= limit, row => isCase[row]);
            RatioSums.AddShare(tally, Thresholds + 2 * k + 1, rows, row => risks[row] < limit, row => !isCase[row]);
        }
        double[] counts = [.. histogram[..Bins].Select((negatives, bin) => negatives + histogram[Bins + bin])];
        MeasureCalibration(rows, bins, counts, tally, Calibration);
    }

    internal override JobResult Publish(double[] histogram, Tally tally, JobResult result)
    {
        var found = RatioSums.Read(tally, Thresholds);
        var cleared = RatioSums.Read(tally, Thresholds + 1);
        var smallerGroup = Math.Min(found.Patients, cleared.Patients);
        if (smallerGroup < result.MinimumCount)
            return result;
        var ranks = new Ranks(histogram);
        var accuracy = RatioSums.Read(tally, Accuracy);
        var rows = accuracy.Denominator;
        var aurocError = rows * RatioSums.Read(tally, Influence).Error;
        var metrics = new TestedMetrics
        {
            N = (long)rows,
            Auroc = ranks.Auroc,
            AurocError = aurocError,
            AurocInterval = RatioEstimate.BoundPairs(ranks.Auroc, aurocError, smallerGroup),
            Brier = RatioSums.Read(tally, Brier).Value,
            Accuracy = accuracy.Value,
            AccuracyInterval = accuracy.BoundShare(),
            Sensitivity = found.Value,
            SensitivityInterval = found.BoundShare(),
            Specificity = cleared.Value,
            SpecificityInterval = cleared.BoundShare(),
            LogLoss = RatioSums.Read(tally, Loss).Value,
            PredictedRisk = RatioSums.Read(tally, Risk).Value,
            ObservedRisk = found.Denominator / rows,
        };
        return (result with { Metrics = metrics })
            .Add(TabulateThresholds(histogram, tally))
            .Add(NameRoc(TraceRoc(histogram, ranks, result.MinimumCount * rows / accuracy.Patients)))
            .Add(NameCalibration(ReadCalibration(tally, Calibration, result.MinimumCount, one => one.BoundShare())))
            .Add(TraceNetBenefit(tally, found.Denominator, rows, new SmallCounts(result.MinimumCount)))
            .Explain("The AUROC compares patients of all hospitals, from counts in 1,024 ranges of risk. Its interval "
                + "comes from the infinitesimal jackknife over patients. Shares have Wilson's intervals.");
    }

    // Source: Vickers, Elkin, Med. Decis. Making 2006;26:565. A point tells how many patients are above its risk.
    private ResultCurve TraceNetBenefit(Tally tally, double cases, double rows, SmallCounts small)
    {
        var points = new List<double[]>();
        foreach (var (risk, above) in Decisions.Zip(tally.Counts.Chunk(2)))
        {
            var harm = risk / (1 - risk);
            var isHidden = double.IsNaN(small.HidePart(above[0], cases) + small.HidePart(above[1], rows - cases));
            var benefit = isHidden ? double.NaN : (above[0] - harm * above[1]) / rows;
            points.Add([risk, benefit, (cases - harm * (rows - cases)) / rows]);
        }
        return new ResultCurve("net-benefit", ["threshold", "netBenefit", "treatAll"], [.. points]);
    }

    private int[] ListBins(Predictions rows)
    {
        var centre = Centre;
        return Array.ConvertAll(rows.Answers.ToArray(), risk => FindBin(Logit(risk) - centre));
    }

    private double[] ListThresholds(double[] histogram)
    {
        var wanted = specificity * histogram[..Bins].Sum();
        var bin = 0;
        for (var cleared = 0.0; bin < Bins && cleared < wanted; bin++)
            cleared += histogram[bin];
        var place = 2.0 * bin / Bins - 1;
        var edge = 1 / (1 + Math.Exp(-Centre - place / (1 - Math.Abs(place))));
        return [threshold, 0.5, Math.Ceiling(edge * 1e4) / 1e4];
    }

    private ResultTable TabulateThresholds(double[] histogram, Tally tally)
    {
        string[] reasons =
            ["the choice of this report", "more likely than not", $"clears {100 * specificity:0.#} % of the others"];
        var rows = ListThresholds(histogram).Select((limit, k) =>
        {
            var found = RatioSums.Read(tally, Thresholds + 2 * k);
            var cleared = RatioSums.Read(tally, Thresholds + 2 * k + 1);
            var right = found.Value * found.Denominator;
            var wrong = (1 - cleared.Value) * cleared.Denominator;
            return new ResultRow([reasons[k]], [limit, found.Value, cleared.Value, right / (right + wrong)]);
        });
        return new ResultTable("thresholds",
            ["choice", "threshold", "sensitivity", "specificity", "positivePredictiveValue"],
            [.. rows.DistinctBy(row => row.Values[0])]);
    }

    // Each step of the curve holds several rows, so that it does not show single patients.
    private static IEnumerable<double[]> TraceRoc(double[] histogram, Ranks ranks, double fewestRows)
    {
        var all = ranks.Positives + ranks.Negatives;
        var step = Math.Max(fewestRows, Math.Floor(all / MostPoints));
        double found = 0, alarms = 0, drawn = 0;
        yield return [0, 0];
        for (var bin = Bins - 1; bin > 0; bin--)
        {
            alarms += histogram[bin];
            found += histogram[Bins + bin];
            var passed = found + alarms;
            if (passed - drawn < step || all - passed < step)
                continue;
            drawn = passed;
            yield return [alarms / ranks.Negatives, found / ranks.Positives];
        }
        yield return [1, 1];
    }
}
