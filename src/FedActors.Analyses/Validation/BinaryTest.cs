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
    private const int Influence = 0, Accuracy = 1, Loss = 2, Risk = 3, Thresholds = 4, Calibration = 10;
    private const int MostPoints = 200;

    internal override int HistogramLength => 2 * Bins;

    private double Centre => share is > 0 and < 1 ? Logit(share) : 0;

    internal override Tally CreateTally() => Tally.Create(0, RatioSums.Length * (Calibration + 2 * MostGroups));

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
        var metrics = new TestedMetrics
        {
            N = (long)rows,
            Auroc = ranks.Auroc,
            AurocInterval = RatioEstimate.BoundPairs(
                ranks.Auroc, rows * RatioSums.Read(tally, Influence).Error, smallerGroup),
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
            .Explain("The AUROC compares patients of all hospitals, from counts in 1,024 ranges of risk. Its interval "
                + "comes from the infinitesimal jackknife over patients. Shares have Wilson's intervals.");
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
