//  Random-effects meta-analysis
//      Cochran's Q measures how far the hospitals' estimates lie apart. Its excess over chance gives tau², the variance
//      of the true effects. Each estimate then has the weight 1 / (its variance + tau²).
//  Source:   DerSimonian, Laird, Control. Clin. Trials 1986;7:177; Higgins, Thompson, Stat. Med. 2002;21:1539 (I²).

using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Regression;

/// <summary>A hospital's local estimate of a coefficient.</summary>
/// <param name="Error">0 if the hospital has no estimate.</param>
internal sealed record HospitalEstimate(string Hospital, double Value, double Error)
{
    public bool Exists => Error > 0;
}

/// <summary>Combines the hospitals' estimates of one coefficient.</summary>
internal sealed class RandomEffects
{
    private const double NaN = double.NaN;

    private readonly HospitalEstimate[] _estimates;
    private readonly double _cochranQ;
    private readonly double _tau2;

    /// <param name="estimates">Only estimates that exist. With fewer than two, the pooled statistics are NaN.</param>
    public RandomEffects(HospitalEstimate[] estimates)
    {
        _estimates = estimates;
        var weights = Array.ConvertAll(estimates, estimate => 1 / (estimate.Error * estimate.Error));
        var totalWeight = weights.Sum();
        var mean = estimates.Zip(weights, (estimate, weight) => weight * estimate.Value).Sum() / totalWeight;
        _cochranQ = estimates.Zip(
            weights, (estimate, weight) => weight * (estimate.Value - mean) * (estimate.Value - mean)).Sum();
        var scalingFactor = totalWeight - weights.Sum(weight => weight * weight) / totalWeight;
        _tau2 = estimates.Length < 2 ? double.NaN : Math.Max(0, (_cochranQ - DegreesOfFreedom) / scalingFactor);
    }

    private int DegreesOfFreedom => _estimates.Length - 1;

    /// <summary>Creates a hospital's row, with its relative weight. The numbers are NaN if it has no
    /// estimate.</summary>
    public HospitalEstimateRow CreateHospitalRow(string term, HospitalEstimate estimate)
    {
        if (!estimate.Exists)
            return new HospitalEstimateRow(
                term, estimate.Hospital, Estimate: NaN, StandardError: NaN, Low: NaN, High: NaN, Weight: NaN);
        var (low, high) = Interval.Wald(estimate.Value, estimate.Error);
        var weight = GetWeight(estimate) / _estimates.Sum(GetWeight);
        return new HospitalEstimateRow(term, estimate.Hospital, estimate.Value, estimate.Error, low, high, weight);
    }

    /// <summary>Creates the row with the pooled estimate and the heterogeneity statistics.</summary>
    public HeterogeneityRow Summarise(string name)
    {
        if (double.IsNaN(_tau2))
            return new HeterogeneityRow(
                name, Estimate: NaN, StandardError: NaN, Low: NaN, High: NaN, P: NaN,
                Tau2: NaN, I2Percent: NaN, Q: NaN, POfQ: NaN, Hospitals: _estimates.Length);
        var totalWeight = _estimates.Sum(GetWeight);
        var mean = _estimates.Sum(estimate => GetWeight(estimate) * estimate.Value) / totalWeight;
        var pooled = Significance.Describe("", mean, 1 / Math.Sqrt(totalWeight));
        var iSquaredPercent = _cochranQ > DegreesOfFreedom ? 100 * (_cochranQ - DegreesOfFreedom) / _cochranQ : 0;
        var heterogeneityTest = Significance.TestChiSquare("", _cochranQ, DegreesOfFreedom);
        return new HeterogeneityRow(
            name, mean, pooled.StandardError!.Value, pooled.Low!.Value, pooled.High!.Value, pooled.P!.Value,
            _tau2, iSquaredPercent, _cochranQ, heterogeneityTest.P, _estimates.Length);
    }

    private double GetWeight(HospitalEstimate estimate) => 1 / (estimate.Error * estimate.Error + _tau2);
}
