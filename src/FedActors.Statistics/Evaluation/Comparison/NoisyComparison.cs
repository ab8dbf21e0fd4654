//  The paired difference of two predictions, with differential privacy
//      Each patient adds their own difference d and its square, which gives the sampling error.
//  Ranks:    an earlier noisy table estimates each AUROC or C-index, and each patient's influence on it. The sum of the
//            differences of these influences corrects the difference of the two estimates. That cancels the noise of
//            the tables, except for the products of two noises.
//  Sensitivity:  d is cut to the range from -1 to 1, and the squares of the two weights add up to at most 1. Its unit
//            follows from earlier noisy sums. So a row's vector is at most as long as its weight.
//  Source:   the one-step estimator; van der Vaart, "Asymptotic Statistics", 1998, section 5.7.

using FedActors.Statistics.Evaluation.NoisyRanks;
using FedActors.Statistics.NoisySums;

namespace FedActors.Statistics.Evaluation.Comparison;

/// <summary>What a patient adds to a comparison, and its estimate.</summary>
internal abstract class NoisyComparison
{
    /// <summary>The numbers in the sum.</summary>
    public const int Length = 2;

    private const double SumWeight = 0.92, SquareWeight = 0.39;

    /// <param name="predictions">Both predictions. For survival, the time follows.</param>
    public void Add(ReadOnlySpan<double> predictions, double outcome, double weight, Span<double> vector)
    {
        var difference = Math.Clamp(Subtract(predictions, outcome), -1, 1);
        vector[0] += weight * SumWeight * difference;
        vector[1] += weight * SquareWeight * difference * difference;
    }

    /// <summary>The first prediction's metric less the second one's.</summary>
    public NoisyEstimate Estimate(NoisyTotals totals) => Estimate(
        totals.Values[0] / SumWeight, Math.Max(0, totals.Values[1] / SquareWeight), totals.Noise / SumWeight);

    protected abstract double Subtract(ReadOnlySpan<double> predictions, double outcome);

    /// <param name="noise">The standard deviation of the sum.</param>
    protected abstract NoisyEstimate Estimate(double sum, double squares, double noise);
}

/// <summary>Compares two AUROCs or two C-indices.</summary>
internal sealed class RankComparison(NoisyConcordance first, NoisyConcordance second) : NoisyComparison
{
    // Scores that cluster within a bin can make its correction wrong by this share. A difference is precise enough to
    // show that.
    private const double CorrectionError = 0.3;

    private readonly NoisyConcordance _first = first;
    private readonly NoisyConcordance _second = second;
    private readonly double _unit = Math.Max(1e-12, Math.Max(first.InfluenceRange, second.InfluenceRange));

    protected override double Subtract(ReadOnlySpan<double> predictions, double outcome) =>
        (_first.GetInfluence(predictions, outcome) - _second.GetInfluence(predictions[1..], outcome)) / _unit;

    protected override NoisyEstimate Estimate(double sum, double squares, double noise) => new(
        _first.Estimate.Value - _second.Estimate.Value + _unit * sum,
        SamplingVariance: _unit * _unit * squares,
        NoiseVariance: _unit * _unit * noise * noise + GetVariance(_first) + GetVariance(_second));

    private static double GetVariance(NoisyConcordance table) =>
        table.ProductVariance + CorrectionError * CorrectionError * table.Correction * table.Correction;
}

/// <summary>Compares two mean squared errors.</summary>
/// <param name="cap">The largest error that counts, in the units of the model.</param>
/// <param name="unit">One unit of the model, in the units of the target.</param>
/// <param name="patients">A noisy count, with its variance.</param>
internal sealed class ErrorComparison(double cap, double unit, NoisyEstimate patients) : NoisyComparison
{
    private readonly double _cap = cap;
    private readonly double _scale = cap * cap * unit * unit / patients.Value;
    private readonly NoisyEstimate _patients = patients;

    protected override double Subtract(ReadOnlySpan<double> predictions, double outcome) =>
        Square(predictions[0] - outcome) - Square(predictions[1] - outcome);

    protected override NoisyEstimate Estimate(double sum, double squares, double noise)
    {
        var mean = sum / _patients.Value;
        return new NoisyEstimate(_scale * sum,
            SamplingVariance: _scale * _scale * Math.Max(0, squares - mean * sum),
            NoiseVariance: _scale * _scale * (noise * noise + mean * mean * _patients.Variance));
    }

    private double Square(double error) => Math.Min(1, error * error / (_cap * _cap));
}
