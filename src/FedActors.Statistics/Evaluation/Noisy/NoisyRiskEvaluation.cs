//  A test with differential privacy for yes or no
//      One RankTable of the risks, in which the threshold ends a bin. One more number adds their errors.
//  Sensitivity:  an error lies between -1 and 1, and the squares of the two weights add up to at most 1.

using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Evaluation.NoisyRanks;
using FedActors.Statistics.Inference;
using FedActors.Statistics.NoisySums;

namespace FedActors.Statistics.Evaluation.Noisy;

/// <summary>Evaluates risks.</summary>
internal sealed class NoisyRiskEvaluation(NoisyOutcome outcome) : NoisyRankEvaluation(
    RankTable.ForRisks(outcome.Scales[0], outcome.Patients.Min() / outcome.Noise, FindLastNegative(outcome)),
    TableWeight, outcome.Influences)
{
    private const double TableWeight = 0.97;
    private const double ErrorWeight = 0.24;

    private readonly double _lastNegative = FindLastNegative(outcome);
    private readonly NoisyConcordance? _patientAuroc = outcome.PatientAuroc;

    public override int Length => Table.Length + 1;

    public override int MaxLength => RankTable.MaxRiskLength + 1;

    public override double Patients { get; } = outcome.Patients.Min();

    public override double PatientsPerNoise => 15;

    public override string PatientsLabel => "held-out patients with each outcome";

    private int Bins => Table.Scores.Count;

    public override void Add(ReadOnlySpan<double> prediction, double outcome, double weight, Span<double> vector)
    {
        base.Add(prediction, outcome, weight, vector);
        vector[^1] += weight * ErrorWeight * (prediction[0] - outcome);
    }

    public override JobResult Publish(double[] totals, double noise, JobResult result)
    {
        var cellNoise = GetCountNoise(noise);
        var patients = CountPatients(totals, _ => true);
        var observed = CountPatients(totals, entry => entry.IsEvent) / patients;
        var auroc = EstimateConcordance(totals, noise);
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
            .Explain($"The metrics come from one noisy histogram with {Bins} risk bins. Within a bin, the AUROC uses "
                + "the mean ranks of the patients with and without the outcome. Its interval accounts for the noise.")
            .Add(RocCurvePoint.Curve.Write(TraceRoc(totals)))
            .Add(CalibrationPoint.Curve.Write(TraceCalibration(totals, cellNoise, result.MinimumCount)));

        var lowest = (_patientAuroc ?? auroc).Interval.Low;
        if (!(lowest > 0.5))
            result = WarnOfChance(result, Invariant($"the interval of its AUROC extends down to {lowest:0.00}"));
        var cut = Table.Scores.FindBin(_lastNegative) + 1;
        var flagged = CountPatients(totals, entry => entry.Bin >= cut);
        result = flagged < patients / 2
            ? WarnOfOneClass(result, flagged, cellNoise * Math.Sqrt(2 * (Bins - cut)))
            : WarnOfOneClass(result, patients - flagged, cellNoise * Math.Sqrt(2 * cut));
        var noiseOfRisk = noise / ErrorWeight / patients;
        var points = (long)Math.Ceiling(100 * Interval.Z975 * noiseOfRisk);
        result = result.Explain("The evaluation noise can shift its mean predicted risk by about "
            + $"{NumberText.Plural(points, "percentage point")}.");
        return MetricWarnings.WarnOfBias(result, metrics, patients, noiseOfRisk);
    }

    // With fewer pairs, the AUROC could divide by 0.
    public static bool HasEnoughPairs(NoisyConcordance concordance) => concordance.SignalToNoise >= 2;

    public override bool CanShow(NoisyConcordance concordance) => HasEnoughPairs(concordance);

    protected override PerformanceRow AddFigures(PerformanceRow row, NoisyConcordance concordance, double[] totals)
    {
        var patients = CountPatients(totals, _ => true);
        var events = CountPatients(totals, entry => entry.IsEvent);
        return row with
        {
            ObservedRisk = ClampProportion(events / patients),
            PredictedRisk = ClampProportion((events + totals[^1] / ErrorWeight) / patients),
            Auroc = concordance.Value,
            AurocLow = concordance.Interval.Low,
            AurocHigh = concordance.Interval.High,
        };
    }

    // The highest risk that is below the threshold.
    private static double FindLastNegative(NoisyOutcome outcome) =>
        Math.BitDecrement(outcome.Threshold ?? outcome.Odds / (1 + outcome.Odds));

    private IEnumerable<RocCurvePoint> TraceRoc(double[] totals)
    {
        double alarms = 0, found = 0;
        for (var bin = Bins; bin >= 0; bin--)
        {
            alarms = Math.Clamp(CountFrom(bin, isEvent: false) / CountFrom(0, isEvent: false), alarms, 1);
            found = Math.Clamp(CountFrom(bin, isEvent: true) / CountFrom(0, isEvent: true), found, 1);
            yield return new(alarms, found);
        }

        double CountFrom(int first, bool isEvent) =>
            CountPatients(totals, entry => entry.Bin >= first && entry.IsEvent == isEvent);
    }

    private IEnumerable<CalibrationPoint> TraceCalibration(double[] totals, double noise, int minimum)
    {
        foreach (var bin in Enumerable.Range(0, Bins))
        {
            var patients = CountPatients(totals, entry => entry.Bin == bin);
            if (patients < Math.Max(minimum, 2 * CriticalValue * noise))
                continue;
            var share = ClampProportion(CountPatients(totals, entry => entry.Bin == bin && entry.IsEvent) / patients);
            var error = Math.Sqrt(patients * share * (1 - share) + noise * noise) / patients;
            var (low, high) = ClampProportionInterval(Interval.Wald(share, error));
            var position = AddUp(totals, RankSum.ScorePositions, entry => entry.Bin == bin) / patients;
            yield return new(Table.Scores.EstimateMean(bin, position), share, low, high);
        }
    }
}
