//  A test with differential privacy for a mask
//      A patient adds her Dice d to one number, and 1 - d to another. Their totals add up to the number of patients.
//  Interval: numbers from 0 to 1 with the mean m have a variance of at most m (1 - m). The delta method adds the noise.

using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Evaluation.Noisy;

/// <param name="heldOut">The noisy count of the held-out patients.</param>
internal sealed class NoisyDiceEvaluation(double heldOut) : NoisyEvaluation
{
    public override int Length => 2;

    public override double Patients { get; } = heldOut;

    public override double PatientsPerNoise => 12;

    public override JobResult Publish(double[] totals, double noise, JobResult result)
    {
        var dice = Estimate(totals, noise);
        result = result.WithMetrics(new EvaluatedMetrics { N = dice.Patients, Own = [dice] })
            .Explain("The Dice is the mean over patients, from a sum with noise. Its interval includes the noise.");
        return dice.Low > 0 ? result : WarnOfChance(result, "its Dice may be 0");
    }

    public override IEnumerable<PerformanceRow> Summarise(PerformanceRow group, double[] totals, double noise)
    {
        var dice = Estimate(totals, noise);
        if (IsClear(dice.Patients, Math.Sqrt(2) * noise))
            group = group with { Patients = PublishedCount.Unrounded(dice.Patients) };
        else
            dice = dice with { Mean = double.NaN, Low = double.NaN, High = double.NaN };
        NamedValue[] own = [new("dice.mean", dice.Mean), new("dice.low", dice.Low), new("dice.high", dice.High)];
        return [group with { Own = [.. own] }];
    }

    public override void Add(ReadOnlySpan<double> prediction, double outcome, double weight, Span<double> vector)
    {
        vector[0] += weight * prediction[0];
        vector[1] += weight * (1 - prediction[0]);
    }

    private static CustomMetric Estimate(double[] totals, double noise)
    {
        var patients = Math.Max(noise, totals.Sum());
        var mean = ToShare(totals[0] / patients);
        var ofNoise = noise * noise * (mean * mean + (1 - mean) * (1 - mean)) / (patients * patients);
        var interval = ToShares(Interval.Wald(mean, Math.Sqrt(ofNoise + mean * (1 - mean) / patients)));
        return new CustomMetric(Metric.Dice, mean, interval.Low, interval.High, Math.Round(patients));
    }
}
