//  A test with differential privacy for yes or no
//      One histogram of the risks. One more number adds their errors.

using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.Classification;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;
using FedActors.Statistics.NoisySums;

namespace FedActors.Statistics.Evaluation.Noisy;

/// <param name="heldOut">The noisy counts of the evaluated patients, by outcome.</param>
/// <param name="threshold">Null for the share of the outcome.</param>
/// <param name="plannedNoise">The standard deviation that each total will have.</param>
internal sealed class NoisyRiskEvaluation(double[] heldOut, double? threshold, double plannedNoise) : NoisyEvaluation
{
    // A row adds CellWeight to its cell, and its error times ErrorWeight. The squares add up to 1.
    private const double CellWeight = 0.96;
    private const double ErrorWeight = 0.28;

    private readonly NoisyRiskHistogram _histogram = new(heldOut[0], heldOut[1], threshold, plannedNoise);

    public override int Length => _histogram.Cells + 1;

    public override double Patients { get; } = heldOut.Min();

    public override double PatientsPerNoise => 15;

    public override string PatientsLabel => "held-out patients with each outcome";

    private int Bins => _histogram.Bins;

    public override void Add(ReadOnlySpan<double> prediction, double outcome, double weight, Span<double> vector)
    {
        var risk = prediction[0];
        vector[_histogram.FindCell(risk, isPositive: outcome == 1)] += weight * CellWeight;
        vector[^1] += weight * ErrorWeight * (risk - outcome);
    }

    public override IEnumerable<PerformanceRow> Summarise(PerformanceRow group, double[] totals, double noise)
    {
        var cells = ReadCells(totals);
        var cellNoise = noise / CellWeight;
        var patients = cells.Sum();
        if (!ExceedsNoise(patients, cellNoise * Math.Sqrt(cells.Length)))
            return [group];
        var row = group with { Patients = PublishedCount.Unrounded(Math.Round(patients)) };
        var auroc = _histogram.EstimateAuroc(cells, cellNoise, cellNoise);
        if (!auroc.ExceedsNoise)
            return [row];
        var events = cells[Bins..].Sum();
        row = row with
        {
            Events = PublishedCount.Unrounded(Math.Round(events)),
            ObservedRisk = ClampProportion(events / patients),
            PredictedRisk = ClampProportion((events + totals[^1] / ErrorWeight) / patients),
        };
        return [AddAuroc(row, auroc)];
    }

    public override JobResult Publish(double[] totals, double noise, JobResult result)
    {
        var cells = ReadCells(totals);
        var cellNoise = noise / CellWeight;
        var ranks = new Ranks(cells);
        var patients = cells.Sum();
        var observed = ranks.Positives / patients;
        var cut = _histogram.FindBin(_histogram.Threshold);
        var alarms = cells[cut..Bins].Sum();
        var found = cells[(Bins + cut)..].Sum();
        var auroc = _histogram.EstimateAuroc(cells, cellNoise, cellNoise);
        var metrics = new EvaluatedMetrics
        {
            N = (long)Math.Round(patients),
            Auroc = auroc.Value,
            AurocInterval = auroc.Interval,
            PredictedRisk = ClampProportion(observed + totals[^1] / ErrorWeight / patients),
            ObservedRisk = ClampProportion(observed),
        };
        result = NoisyEstimate.AddNoiseTable(result, [new NamedEstimate("AUROC", auroc.Estimate)])
            .WithMetrics(metrics)
            .Explain($"The metrics come from one noisy histogram with {Bins} risk bins. Patients in the same bin "
                + "count as tied, which lowers the AUROC. The interval accounts for the noise, and its upper limit "
                + "assumes the most favourable ordering of ties.")
            .Add(RocCurvePoint.Curve.Write(TraceRoc(cells, ranks)))
            .Add(CalibrationPoint.Curve.Write(TraceCalibration(cells, cellNoise, result.MinimumCount)));

        if (!(auroc.Interval.Low > 0.5))
            result =
                WarnOfChance(result, Invariant($"the interval of its AUROC extends down to {auroc.Interval.Low:0.00}"));
        var flagged = alarms + found;
        result = flagged < patients / 2
            ? WarnOfOneClass(result, flagged, cellNoise * Math.Sqrt(2 * (Bins - cut)))
            : WarnOfOneClass(result, patients - flagged, cellNoise * Math.Sqrt(2 * cut));
        var noiseOfRisk = noise / ErrorWeight / patients;
        var points = (long)Math.Ceiling(100 * Interval.Z975 * noiseOfRisk);
        result = result.Explain("The evaluation noise can shift its mean predicted risk by about "
            + $"{NumberText.Plural(points, "percentage point")}.");
        return MetricWarnings.WarnOfBias(result, metrics, patients, noiseOfRisk);
    }

    private static double[] ReadCells(double[] totals) => Array.ConvertAll(totals[..^1], total => total / CellWeight);

    private IEnumerable<RocCurvePoint> TraceRoc(double[] cells, Ranks ranks)
    {
        double alarms = 0, found = 0;
        for (var bin = Bins; bin >= 0; bin--)
        {
            alarms = Math.Clamp(cells[bin..Bins].Sum() / ranks.Negatives, alarms, 1);
            found = Math.Clamp(cells[(Bins + bin)..].Sum() / ranks.Positives, found, 1);
            yield return new(alarms, found);
        }
    }

    private IEnumerable<CalibrationPoint> TraceCalibration(double[] cells, double noise, int minimum)
    {
        for (var bin = 0; bin < Bins; bin++)
        {
            var patients = cells[bin] + cells[Bins + bin];
            if (patients < Math.Max(minimum, 2 * CriticalValue * noise))
                continue;
            var share = ClampProportion(cells[Bins + bin] / patients);
            var error = Math.Sqrt(patients * share * (1 - share) + noise * noise) / patients;
            var (low, high) = ClampProportionInterval(Interval.Wald(share, error));
            yield return new((_histogram.Edges[bin] + _histogram.Edges[bin + 1]) / 2, share, low, high);
        }
    }
}
