using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.Classification;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Evaluation.Noisy;
using FedActors.Statistics.Inference;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Evaluation.Continuous;

/// <summary>Evaluates predicted numbers.</summary>
internal sealed class NumberEvaluator(EvaluationGoal goal) : Evaluator
{
    private const int SquaredErrors = 0, CentredOutcomes = 1, SquaredCentredOutcomes = 2, Calibration = 3;

    private readonly MeanAndSd _labels = goal.Outcome;
    private readonly TargetPlan _target = goal.Target;

    internal override int MetricRatios => Calibration;

    internal override int HistogramLength => Bins;

    internal override SumVector CreateSumVector() =>
        SumVector.Create(0, RatioSums.Length * (Calibration + 2 * MaxGroups));

    internal override void CountScores(Predictions rows, double[] histogram)
    {
        foreach (var bin in ListBins(rows))
            histogram[bin]++;
    }

    internal override void Accumulate(Predictions rows, double[] histogram, SumVector vector)
    {
        AccumulateMetrics(rows, Ranking.None, vector);
        AccumulateCalibration(rows, ListBins(rows), GroupBinsForCalibration(histogram), vector, Calibration);
    }

    internal override JobResult Publish(double[] histogram, SumVector vector, JobResult result)
    {
        var unit = _target.Scale ?? 1;
        var groups = ReadCalibration(vector, Calibration, result.SmallCounts);
        var points = groups.Select(group => group.ToPoint(group.Observed.GetWaldInterval()))
            .Select(point => new CalibrationPoint(
                Restore(point.Predicted), Restore(point.Observed), Restore(point.Low), Restore(point.High)));
        return result.WithMetrics(ReadMetrics(vector, [])).Add(CalibrationPoint.Curve.Write(points));

        double Restore(double value) => (_target.Centre ?? 0) + unit * value;
    }

    public override NoisyEvaluation CreateNoisyEvaluation(NoisyOutcome outcome) =>
        new NoisyNumberEvaluation(outcome.Patients[0], outcome.Centre, outcome.LargestError, _target.Scale ?? 1);

    internal override void AccumulateMetrics(Predictions rows, Ranking ranking, SumVector vector)
    {
        // Near the mean of the labels, their variance keeps its digits.
        var centre = _labels.Mean;
        RatioSums.AddMean(vector, SquaredErrors, rows, row => Square(rows.Values.Span[row] - rows.Truth.Labels[row]));
        RatioSums.AddMean(vector, CentredOutcomes, rows, row => rows.Truth.Labels[row] - centre);
        RatioSums.AddMean(vector, SquaredCentredOutcomes, rows, row => Square(rows.Truth.Labels[row] - centre));
    }

    internal override EvaluatedMetrics ReadMetrics(SumVector vector, Ranks[] ranks)
    {
        var unit = Math.Abs(_target.Scale ?? 1);
        var errors = RatioSums.Read(vector, SquaredErrors);
        var (low, high) = errors.GetWaldInterval();
        var variance = RatioSums.Read(vector, SquaredCentredOutcomes)
            .Value - Square(RatioSums.Read(vector, CentredOutcomes).Value);
        return new EvaluatedMetrics
        {
            N = (long)errors.Denominator,
            Rmse = unit * Math.Sqrt(errors.Value),
            RmseInterval = new Interval(unit * Math.Sqrt(Math.Max(0, low)), unit * Math.Sqrt(high)),
            RSquared = variance > 0 ? 1 - errors.Value / variance : double.NaN,
        };
    }

    private static double Square(double value) => value * value;

    private int[] ListBins(Predictions rows) =>
        Array.ConvertAll(rows.Values.ToArray(), answer => FindBin((answer - _labels.Mean) / _labels.Deviation));
}
