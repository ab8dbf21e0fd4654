//  The test of a model from two sums
//      1. A histogram of the scores. It ranks each row among those of all hospitals.
//      2. Ratios with their variances: the metrics, and the outcomes in groups of similar scores.
//  Bins:     equal parts of z / (1 + |z|), where z is the score's distance from a typical score. 1,024 bins are 0.002
//            wide at z = 0, and 0.03 at z = 3.
//  Error:    rows in one bin count as tied. The AUROC is off by at most half the share of such pairs.

using FedActors.Analyses.Inputs;
using FedActors.Analyses.Models;
using FedActors.Analyses.Numerics;
using FedActors.Analyses.Trainers;
using FedActors.Core.Results;

namespace FedActors.Analyses.Scoring;

/// <summary>Both halves of the test for one kind of outcome.</summary>
public abstract class ModelTest
{
    private protected const int Bins = 1024, MostGroups = 10;

    private const int RowsInGroup = 20;

    internal abstract int HistogramLength { get; }

    /// <summary>Tests predictions that lie in one place. A simulation does so for patients of no hospital.</summary>
    /// <returns>A result that has only the metrics, tables and curves of the test.</returns>
    public static JobResult Run(TrainingJob job, Predictions rows, double threshold)
    {
        var values = (rows.Truth.Kind == OutcomeKind.Survival ? rows.Truth.Times : rows.Truth.Labels).ToArray();
        var mean = values.Average();
        var deviation = Math.Sqrt(values.Average(value => (value - mean) * (value - mean)));
        var test = Create(job, new Spread(mean, deviation), threshold);
        var histogram = new double[test.HistogramLength];
        test.CountScores(rows, histogram);
        var tally = test.CreateTally();
        test.Measure(rows, histogram, tally);
        var empty = new JobResult(job.Job.Name, job.Job.Settings.Analysis, []) { MinimumCount = 1 };
        return test.Publish(histogram, tally, empty);
    }

    /// <param name="outcome">Of the labels as the model sees them, or of the times of survival.</param>
    internal static ModelTest Create(TrainingJob job, Spread outcome, double threshold) => job.Model.Outcome switch
    {
        OutcomeKind.Binary => new BinaryTest(outcome.Mean, threshold, job.Evaluation.Specificity),
        OutcomeKind.Class => new ClassTest(job.Model.Classes),
        OutcomeKind.Labels => new LabelTest(job.Model.Classes),
        OutcomeKind.Real => new NumberTest(outcome, job.Model.Form.Target),
        OutcomeKind.Survival => new SurvivalTest(outcome),
        var other => throw new ArgumentOutOfRangeException(nameof(job), other, "This outcome has no predictions."),
    };

    internal static double Logit(double probability) => Math.Log(probability / (1 - probability));

    /// <summary>A hospital's part of the first sum.</summary>
    internal abstract void CountScores(Predictions rows, double[] histogram);

    internal abstract Tally CreateTally();

    /// <summary>A hospital's part of the second sum.</summary>
    /// <param name="histogram">The first sum.</param>
    internal abstract void Measure(Predictions rows, double[] histogram, Tally tally);

    /// <summary>Adds metrics, tables and curves. Adds nothing if an outcome has too few patients.</summary>
    internal abstract JobResult Publish(double[] histogram, Tally tally, JobResult result);

    private protected static int FindBin(double distance, int bins = Bins)
    {
        var z = Math.Clamp(distance, -1e9, 1e9);
        return Math.Clamp((int)((1 + z / (1 + Math.Abs(z))) * bins / 2), 0, bins - 1);
    }

    /// <summary>The group of each bin. The groups have about the same number of rows.</summary>
    private protected static int[] Divide(double[] counts, int groups) =>
        Array.ConvertAll(Ranks.ListMidranks(counts), rank => Math.Clamp((int)(rank * groups), 0, groups - 1));

    /// <summary>Adds two ratios for each group of scores: the mean prediction and the mean label.</summary>
    /// <param name="bins">The bin of each row.</param>
    /// <param name="counts">The rows of all hospitals in each bin.</param>
    private protected static void MeasureCalibration(
        Predictions rows, int[] bins, double[] counts, Tally tally, int first)
    {
        var groups = Divide(counts, Math.Clamp((int)(counts.Sum() / RowsInGroup), 2, MostGroups));
        var answers = rows.Answers.ToArray();
        var labels = rows.Truth.Labels.ToArray();
        foreach (var group in groups.Distinct())
        {
            RatioSums.Add(tally, first + 2 * group, rows, row => Count(row) * answers[row], Count);
            RatioSums.Add(tally, first + 2 * group + 1, rows, row => Count(row) * labels[row], Count);

            double Count(int row) => groups[bins[row]] == group ? 1 : 0;
        }
    }

    /// <summary>The points of the calibration curve, without groups of too few patients.</summary>
    /// <param name="mayShow">Decides about each group that is large enough; null to show them all.</param>
    private protected static IEnumerable<CalibrationPoint> ReadCalibration(
        Tally tally, int first, int minimum, Func<RatioSums, Interval> bound, Func<int, bool>? mayShow = null)
    {
        for (var group = 0; group < MostGroups; group++)
        {
            var predicted = RatioSums.Read(tally, first + 2 * group);
            var observed = RatioSums.Read(tally, first + 2 * group + 1);
            var (low, high) = bound(observed);
            if (observed.Patients >= minimum && mayShow?.Invoke(group) != false)
                yield return new CalibrationPoint(predicted.Value, observed.Value, low, high);
        }
    }
}

/// <summary>The mean and the standard deviation of some numbers.</summary>
internal sealed record Spread(double Mean, double Deviation);
