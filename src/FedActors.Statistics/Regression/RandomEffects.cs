//  Random-effects meta-analysis
//      Cochran's Q measures how far the hospitals' estimates lie apart. Its excess over chance gives tau², the variance
//      of the true effects. Each estimate then has the weight 1 / (its variance + tau²).
//  Source:   DerSimonian, Laird, Control. Clin. Trials 1986;7:177; Higgins, Thompson, Stat. Med. 2002;21:1539 (I²).

using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Regression;

/// <param name="Error">0 if the hospital has no estimate.</param>
internal sealed record HospitalEstimate(string Hospital, double Value, double Error)
{
    public bool Exists => Error > 0;
}

/// <summary>Combines the hospitals' estimates of one coefficient.</summary>
internal sealed class RandomEffects
{
    private readonly HospitalEstimate[] _estimates;
    private readonly double _q;
    private readonly double _tau2;

    /// <param name="estimates">All exist. Fewer than two have no summary.</param>
    public RandomEffects(HospitalEstimate[] estimates)
    {
        _estimates = estimates;
        var weights = Array.ConvertAll(estimates, one => 1 / (one.Error * one.Error));
        var total = weights.Sum();
        var mean = estimates.Zip(weights, (one, weight) => weight * one.Value).Sum() / total;
        _q = estimates.Zip(weights, (one, weight) => weight * (one.Value - mean) * (one.Value - mean)).Sum();
        var spread = total - weights.Sum(weight => weight * weight) / total;
        _tau2 = estimates.Length < 2 ? double.NaN : Math.Max(0, (_q - DegreesOfFreedom) / spread);
    }

    private int DegreesOfFreedom => _estimates.Length - 1;

    /// <param name="one">It need not exist.</param>
    public HospitalEstimateRow Describe(string term, HospitalEstimate one)
    {
        const double None = double.NaN;
        if (!one.Exists)
            return new HospitalEstimateRow(term, one.Hospital, None, None, None, None, None);
        var (low, high) = Interval.Around(one.Value, one.Error);
        var weight = Weigh(one) / _estimates.Sum(Weigh);
        return new HospitalEstimateRow(term, one.Hospital, one.Value, one.Error, low, high, weight);
    }

    public HeterogeneityRow Summarise(string name)
    {
        const double None = double.NaN;
        if (double.IsNaN(_tau2))
            return new HeterogeneityRow(name, None, None, None, None, None, None, None, None, None, _estimates.Length);
        var total = _estimates.Sum(Weigh);
        var mean = _estimates.Sum(one => Weigh(one) * one.Value) / total;
        var term = Significance.Describe("", mean, 1 / Math.Sqrt(total));
        var share = _q > DegreesOfFreedom ? 100 * (_q - DegreesOfFreedom) / _q : 0;
        return new HeterogeneityRow(
            name, mean, term.StandardError!.Value, term.Low!.Value, term.High!.Value, term.P!.Value,
            _tau2, share, _q, Significance.TestChiSquare("", _q, DegreesOfFreedom).P, _estimates.Length);
    }

    private double Weigh(HospitalEstimate one) => 1 / (one.Error * one.Error + _tau2);
}
