//  A test with differential privacy for a number
//      Adds the squared errors of the model, the distances of the outcomes from a centre, and their squares. All are
//      cut at a cap, and count in units of this cap. Two more numbers count the patients below and beyond the cap.
//      Chance is a model that predicts the mean.

using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;
using FedActors.Statistics.NoisySums;
using FedActors.Tables.Faults;

namespace FedActors.Statistics.Evaluation.Noisy;

/// <param name="heldOut">The noisy count of the held-out patients.</param>
/// <param name="centre">Where the outcomes lie, in the units of the model.</param>
/// <param name="cap">The largest error that counts, in the units of the model. Above 0.</param>
/// <param name="unit">One unit of the model, in the units of the target.</param>
public sealed class NoisyNumberEvaluation(double heldOut, double centre, double cap, double unit) : NoisyEvaluation
{
    private readonly double _heldOut = heldOut;
    private readonly double _centre = centre;
    private readonly double _cap = cap;
    private readonly double _unit = unit;

    /// <summary>A good cap is this many mean distances of the outcomes from their centre.</summary>
    public const double CapInMeanDeviations = 3;

    private const int SquaredErrorOffset =
        0, SquaredDistanceOffset = 1, DistanceOffset = 2, UnclippedCountOffset = 3, ClippedCountOffset = 4;

    // The squares of a row's weights add up to at most 1.
    private const double SquareWeight = 0.62;
    private const double DistanceWeight = 0.25;
    private const double CountWeight = 0.4;

    public override int Length => ClippedCountOffset + 1;

    public override double Patients => _heldOut;

    public override double PatientsPerNoise => 100;

    public override JobResult Publish(double[] totals, double noise, JobResult result)
    {
        var (patients, modelMse, squares) = ReadErrors(totals, noise);
        var distance = totals[DistanceOffset] / DistanceWeight / patients;
        var baselineMse = totals[SquaredDistanceOffset] / SquareWeight / patients - distance * distance;
        var meanNoise = noise / SquareWeight / patients;
        var largest = NumberText.Of(_cap * _unit, 3);
        result = result.WithMetrics(new EvaluatedMetrics
        {
            N = (long)Math.Round(patients),
            Rmse = ToRmse(modelMse),
            RmseInterval = new Interval(ToRmse(squares.Low), ToRmse(squares.High)),
        }).Explain(
            $"The RMSE comes from a noisy sum. Each error is capped at {largest}, so the true RMSE can be "
            + "larger. Its interval accounts for the noise.");
        if (totals[ClippedCountOffset] > CriticalValue * noise)
            result =
                result.Warn(AnalysisFaults.NoiseCaveat,
                    Invariant($"About {totals[ClippedCountOffset] / CountWeight:#,0} errors ")
                + $"exceed {largest} and were capped, so the RMSE and its interval are only lower bounds.");

        var gain = baselineMse - modelMse;
        var errorOfGain = Math.Sqrt(2 * meanNoise * meanNoise + Math.Abs(gain) / patients);
        return Interval.Wald(gain, errorOfGain).Low > 0
            ? result
            : WarnOfChance(result, "predicting the mean for all patients gives an RMSE of "
                + $"{NumberText.Of(ToRmse(baselineMse), 3)}");
    }

    public override IEnumerable<PerformanceRow> Summarise(PerformanceRow group, double[] totals, double noise)
    {
        var (patients, mean, squares) = ReadErrors(totals, noise);
        if (!ExceedsNoise(patients, Math.Sqrt(2) * noise / CountWeight))
            return [group];
        var row = group with { Patients = PublishedCount.Unrounded(Math.Round(patients)), Rmse = ToRmse(mean) };
        return [row with { RmseLow = ToRmse(squares.Low), RmseHigh = ToRmse(squares.High) }];
    }

    public override void Add(ReadOnlySpan<double> prediction, double outcome, double weight, Span<double> vector)
    {
        var error = Math.Abs(prediction[0] - outcome) / _cap;
        var distance = Math.Clamp((outcome - _centre) / _cap, -1, 1);
        vector[SquaredErrorOffset] += weight * SquareWeight * Math.Min(1, error * error);
        vector[SquaredDistanceOffset] += weight * SquareWeight * distance * distance;
        vector[DistanceOffset] += weight * DistanceWeight * distance;
        vector[error > 1 ? ClippedCountOffset : UnclippedCountOffset] += weight * CountWeight;
    }

    internal static NoisyEstimate CountPatients(double[] totals, double noise) => new(
        ReadErrors(totals, noise).Patients, SamplingVariance: 0, 2 * noise * noise / (CountWeight * CountWeight));

    private static SquaredErrors ReadErrors(double[] totals, double noise)
    {
        var patients = Math.Max(noise, totals[UnclippedCountOffset] + totals[ClippedCountOffset]) / CountWeight;
        var mean = totals[SquaredErrorOffset] / SquareWeight / patients;
        var meanNoise = noise / SquareWeight / patients;

        // The variance of a number from 0 to 1 is at most its mean. The two counts have noise too.
        var noiseOfCount = mean * noise / CountWeight / patients;
        var variance = meanNoise * meanNoise + ClampProportion(mean) / patients + 2 * noiseOfCount * noiseOfCount;
        return new SquaredErrors(patients, mean, Interval.Wald(mean, Math.Sqrt(variance)));
    }

    private double ToRmse(double square) => _unit * _cap * Math.Sqrt(ClampProportion(square));

    /// <param name="Mean">In units of the squared cap.</param>
    private sealed record SquaredErrors(double Patients, double Mean, Interval Interval);
}
