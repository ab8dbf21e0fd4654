//  A test with noise for yes or no
//      Counts patients by outcome in eight ranges of the predicted risk. The ranges lie around the share of the
//      outcome, and the threshold is one of their edges. Many patients divide each range further. One more number adds
//      the errors of the risks.

using FedActors.Core.Results;
using FedActors.Statistics.NoisySums;
using FedActors.Statistics.Numerics;

namespace FedActors.Statistics.Evaluation;

/// <param name="heldOut">The noisy counts of the evaluated patients, by outcome.</param>
/// <param name="threshold">Null for the share of the outcome.</param>
/// <param name="plannedNoise">The standard deviation that each total will have.</param>
internal sealed class NoisyRiskEvaluation(double[] heldOut, double? threshold, double plannedNoise) : NoisyEvaluation
{
    private const int Ranges = 8;
    private const int MostDivisions = 8;

    // Each division of a range needs so many times the noise of patients with the rarer outcome.
    private const double PatientsPerDivision = 30;

    // A row adds CellWeight to its cell, and its error times ErrorWeight. The squares add up to 1.
    private const double CellWeight = 0.96;
    private const double ErrorWeight = 0.28;

    // Noise and ranges can move two risks apart by this many standard deviations.
    private const double Clear = 3;

    // The odds of each inner edge, as a multiple of the odds of the outcome.
    private static readonly double[] Odds = [1 / 16.0, 1 / 5.0, 1 / 2.0, 1, 2, 5, 16];

    public override int Length => 2 * Bins + 1;

    public override double Patients => heldOut.Min();

    public override double PatientsPerNoise => 15;

    public override string NameOfPatients => "held-out patients with each outcome";

    private int Divisions => (int)Math.Clamp(Patients / (PatientsPerDivision * plannedNoise), 1, MostDivisions);

    private int Bins => Ranges * Divisions;

    private double Threshold => threshold ?? heldOut[1] / heldOut.Sum();

    private double[] Edges => field ??= PlaceEdges();

    protected override void Add(Predictions rows, int row, Span<double> vector)
    {
        var risk = rows.GetAnswer(row, 0);
        var outcome = (int)rows.Truth.Labels[row];
        vector[outcome * Bins + FindBin(risk)] += CellWeight;
        vector[^1] += ErrorWeight * (risk - outcome);
    }

    // Negative counts stay in all sums, so that the noise has the mean 0.
    public override JobResult Publish(double[] totals, double noise, JobResult result)
    {
        var cells = Array.ConvertAll(totals[..^1], total => total / CellWeight);
        var cellNoise = noise / CellWeight;
        var ranks = new Ranks(cells);
        var patients = cells.Sum();
        var observed = ranks.Positives / patients;
        var cut = FindBin(Threshold);
        var alarms = cells[cut..Bins].Sum();
        var found = cells[(Bins + cut)..].Sum();
        var auroc = MeasureAuroc(cells, ranks, cellNoise);
        var interval = auroc.Interval with { High = auroc.Interval.High + Math.Max(0, ranks.LargestError) };
        var metrics = new EvaluatedMetrics
        {
            N = (long)Math.Round(patients),
            Auroc = ToShare(ranks.Auroc),
            AurocInterval = ToShares(interval),
            PredictedRisk = ToShare(observed + totals[^1] / ErrorWeight / patients),
            ObservedRisk = ToShare(observed),
        };
        result = NoisyEstimate.AddShares(result, [new NamedEstimate("AUROC", auroc)])
            .WithMetrics(metrics, MetricCells.None)
            .Explain($"The metrics come from one histogram with noise, in {Bins} ranges of risk. Patients in one range "
                + "count as tied, which lowers the AUROC. Its interval includes the noise, and reaches up to the best "
                + "order of the ties.")
            .Add(RocCurvePoint.Curve.Write(TraceRoc(cells, ranks)), (_, _) => Cells.None)
            .Add(CalibrationPoint.Curve.Write(TraceCalibration(cells, cellNoise, result.MinimumCount)),
                (_, _) => Cells.None);

        if (!(interval.Low > 0.5))
            result = WarnOfChance(result, $"the interval of its AUROC reaches down to {ToShare(interval.Low):0.00}");
        var flagged = alarms + found;
        result = flagged < patients / 2
            ? WarnOfOneClass(result, flagged, cellNoise * Math.Sqrt(2 * (Bins - cut)))
            : WarnOfOneClass(result, patients - flagged, cellNoise * Math.Sqrt(2 * cut));
        return MetricWarnings.WarnOfBias(result, metrics, patients, Clear * noise / ErrorWeight / patients);
    }

    private NoisyEstimate MeasureAuroc(double[] cells, Ranks ranks, double noise)
    {
        double ofSampling = 0, ofNoise = 0;
        foreach (var (cell, count) in cells.Index())
        {
            var influence = ranks.GetInfluence(cell % Bins, isPositive: cell >= Bins);
            ofSampling += Math.Max(0, count) * influence * influence;
            ofNoise += noise * noise * influence * influence;
        }
        return new NoisyEstimate(ranks.Auroc, ofSampling, ofNoise);
    }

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
            if (patients < Math.Max(minimum, 2 * Clear * noise))
                continue;
            var share = ToShare(cells[Bins + bin] / patients);
            var error = Math.Sqrt(patients * share * (1 - share) + noise * noise) / patients;
            var (low, high) = ToShares(Interval.Around(share, error));
            yield return new((Edges[bin] + Edges[bin + 1]) / 2, share, low, high);
        }
    }

    private int FindBin(double risk)
    {
        var bin = 0;
        while (bin < Bins - 1 && risk >= Edges[bin + 1])
            bin++;
        return bin;
    }

    private double[] PlaceEdges()
    {
        var inner = Array.ConvertAll(Odds, factor => factor * heldOut[1] / (factor * heldOut[1] + heldOut[0]));
        var nearest = inner.Index().MinBy(edge => Math.Abs(edge.Item - Threshold)).Index;
        inner[nearest] = Threshold;
        double[] ends = [0, .. inner, 1];
        var starts = ends.Zip(ends.Skip(1)).SelectMany(range => Enumerable.Range(0, Divisions)
            .Select(part => range.First + (range.Second - range.First) * part / Divisions));
        return [.. starts, 1];
    }
}
