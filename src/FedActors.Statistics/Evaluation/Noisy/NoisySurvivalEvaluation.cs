//  A test with differential privacy for survival
//      One RankTable gives the C-index and the observed risks. With a baseline, more numbers add the predicted risks.
//  Sensitivity:  each part is at most as long as its weight, and the squares of the two weights add up to at most 1.

using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Evaluation.NoisyRanks;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Statistics.NoisySums;

namespace FedActors.Statistics.Evaluation.Noisy;

/// <summary>Evaluates log relative hazards. A prediction is followed by the patient's time.</summary>
internal sealed class NoisySurvivalEvaluation : NoisyRankEvaluation
{
    private const double RiskWeight = 0.4;

    // A C-index with a larger standard error from noise says nothing.
    private const double MaxNoise = 0.1;

    private readonly NoisyRiskCalibration? _calibration;

    /// <param name="baseline">Null if the model only ranks patients.</param>
    public NoisySurvivalEvaluation(NoisyOutcome outcome, BaselineHazard? baseline) : base(
        RankTable.ForSurvival(outcome.Scales[0], outcome.Scales[^1], outcome.Patients[1] / outcome.Noise,
            outcome.TimeStep, baseline?.Times ?? []),
        tableWeight: baseline is null ? 1 : Math.Sqrt(1 - RiskWeight * RiskWeight), outcome.Influences)
    {
        Patients = outcome.Patients[1];
        _calibration = baseline is null ? null : new NoisyRiskCalibration(baseline, Table);
    }

    public override int Length => Table.Length + (_calibration?.Length ?? 0);

    public override int MaxLength => RankTable.MaxSurvivalLength + NoisyRiskCalibration.MaxLength;

    public override double Patients { get; }

    public override double PatientsPerNoise => 25;

    public override string PatientsLabel => "patients with the event";

    public override void Add(ReadOnlySpan<double> prediction, double outcome, double weight, Span<double> vector)
    {
        base.Add(prediction, outcome, weight, vector);
        _calibration?.Add(prediction[0], weight * RiskWeight, vector[Table.Length..]);
    }

    public override JobResult Publish(double[] totals, double noise, JobResult result)
    {
        var table = ReadTable(totals, noise);
        var concordance = EstimateConcordance(totals, noise);
        var risks = Array.ConvertAll(totals[Table.Length..], total => total / RiskWeight);
        result = _calibration?.Publish(table, risks, result) ?? result;
        if (!CanShow(concordance))
            return result.Warn(NoiseFaults.HiddenByNoise, "The C-index is hidden, because its noise is too large.");

        var metrics = new EvaluatedMetrics
        {
            N = (long)Math.Round(CountPatients(totals, _ => true)),
            CIndex = concordance.Value,
            CIndexInterval = concordance.Interval,
        };
        result = NoisyEstimate.AddNoiseTable(result, [new NamedEstimate("C-index", concordance.Estimate)])
            .WithMetrics(metrics)
            .Explain($"Harrell's C comes from a noisy table with {Table.Scores.Count} bins of the prediction and "
                + $"{Table.Times!.Count} intervals of time. Its interval accounts for the noise.");
        if (concordance.Interval.Low > 0.5)
            return result;
        return WarnOfChance(
            result, Invariant($"the interval of its C-index extends down to {concordance.Interval.Low:0.00}"));
    }

    public override bool CanShow(NoisyConcordance concordance) =>
        concordance.SignalToNoise >= CriticalValue && concordance.Estimate.NoiseVariance <= MaxNoise * MaxNoise;

    protected override PerformanceRow AddFigures(PerformanceRow row, NoisyConcordance concordance, double[] totals) =>
        row with
        {
            CIndex = concordance.Value,
            CIndexLow = concordance.Interval.Low,
            CIndexHigh = concordance.Interval.High,
        };
}
