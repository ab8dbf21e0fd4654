using FedActors.Analyses.Inputs;
using FedActors.Analyses.Models;
using FedActors.Analyses.Numerics;
using FedActors.Core.Results;

namespace FedActors.Analyses.Scoring;

/// <summary>Tests predicted numbers.</summary>
/// <param name="labels">Of the target as the model sees it.</param>
/// <param name="target">Turns these numbers back into the units of the column.</param>
internal sealed class NumberTest(Spread labels, TargetPlan target) : ModelTest
{
    /// <summary>The number of ratios that <see cref="MeasureErrors"/> adds.</summary>
    internal const int ErrorRatios = 3;

    private const int Errors = 0, Distances = 1, Squares = 2, Calibration = ErrorRatios;

    internal override int HistogramLength => Bins;

    internal override Tally CreateTally() => Tally.Create(0, RatioSums.Length * (Calibration + 2 * MostGroups));

    internal override void CountScores(Predictions rows, double[] histogram)
    {
        foreach (var bin in ListBins(rows))
            histogram[bin]++;
    }

    internal override void Measure(Predictions rows, double[] histogram, Tally tally)
    {
        MeasureErrors(rows, labels.Mean, tally);
        MeasureCalibration(rows, ListBins(rows), histogram, tally, Calibration);
    }

    internal override JobResult Publish(double[] histogram, Tally tally, JobResult result)
    {
        var unit = target.Scale ?? 1;
        var points = ReadCalibration(tally, Calibration, result.MinimumCount, one => one.BoundMean())
            .Select(point => new CalibrationPoint(
                Restore(point.Predicted), Restore(point.Observed), Restore(point.Low), Restore(point.High)));
        return result.WithMetrics(ReadErrors(tally, unit)).Add(CalibrationPoint.Curve.Write(points));

        double Restore(double value) => (target.Centre ?? 0) + unit * value;
    }

    /// <param name="centre">Near the mean of the labels, so that their variance keeps its digits.</param>
    internal static void MeasureErrors(Predictions rows, double centre, Tally tally)
    {
        RatioSums.AddMean(tally, Errors, rows, row => Square(rows.Answers.Span[row] - rows.Truth.Labels[row]));
        RatioSums.AddMean(tally, Distances, rows, row => rows.Truth.Labels[row] - centre);
        RatioSums.AddMean(tally, Squares, rows, row => Square(rows.Truth.Labels[row] - centre));
    }

    /// <param name="unit">The size of a label of 1 in the units of the column.</param>
    internal static TestedMetrics ReadErrors(Tally tally, double unit)
    {
        var errors = RatioSums.Read(tally, Errors);
        var (low, high) = errors.BoundMean();
        var variance = RatioSums.Read(tally, Squares).Value - Square(RatioSums.Read(tally, Distances).Value);
        return new TestedMetrics
        {
            N = (long)errors.Denominator,
            Rmse = unit * Math.Sqrt(errors.Value),
            RmseInterval = new Interval(unit * Math.Sqrt(Math.Max(0, low)), unit * Math.Sqrt(high)),
            RSquared = variance > 0 ? 1 - errors.Value / variance : double.NaN,
        };
    }

    private static double Square(double value) => value * value;

    private int[] ListBins(Predictions rows) =>
        Array.ConvertAll(rows.Answers.ToArray(), answer => FindBin((answer - labels.Mean) / labels.Deviation));
}
