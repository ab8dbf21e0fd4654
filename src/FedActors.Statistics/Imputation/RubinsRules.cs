//  Source:   Rubin, "Multiple Imputation for Nonresponse in Surveys", 1987, ch. 3; Barnard, Rubin, Biometrika
//            1999;86:948 (degrees of freedom); Li, Raghunathan, Rubin, JASA 1991;86:1065 (D1).

using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Statistics.Fits;
using FedActors.Statistics.Numerics;

namespace FedActors.Statistics.Imputation;

/// <summary>Pools the fits of all imputations.</summary>
/// <param name="fits">At least two.</param>
/// <param name="completeFreedom">The residual degrees of freedom without any missing value.</param>
internal sealed class RubinsRules(List<Coefficients> fits, double completeFreedom)
{
    // As R's mice limits it.
    private const double LeastShare = 1e-4;

    private readonly double[] _means = [.. fits[0].Values.Select((_, k) => fits.Average(fit => fit.Values[k]))];

    public Coefficients Pool() => new(_means, ReadTotal, factors => CountFreedom(factors));

    /// <summary>The share of the variance of a sum of coefficients that comes from the missing values.</summary>
    public double MeasureShare(double[] factors) =>
        Coefficients.ReadVariance(factors, ReadBetween) / Coefficients.ReadVariance(factors, ReadTotal);

    /// <summary>The test D1, that all these coefficients are 0.</summary>
    public ResultTest Test(string name, int[] places)
    {
        var count = places.Length;
        var within = new Cholesky((i, j) => ReadWithin(places[i], places[j]), Enumerable.Range(0, count), 1e-11);
        if (count == 0 || within.Kept.Count < count)
            return new ResultTest(name, double.NaN, count, double.NaN);
        var increase = places.Select(
            (own, k) => within.Solve(Array.ConvertAll(places, other => ReadBetween(own, other)))[k]).Average();
        var values = Array.ConvertAll(places, place => _means[place]);
        var statistic = EightLanes.Dot(values, within.Solve(values)) / (count * (1 + increase));
        if (count == 1)
            return Significance.TestF(name, statistic, 1, CountFreedom(Coefficients.Pick(places[0], _means.Length)));
        var t = count * (fits.Count - 1.0);
        var freedom = t > 4
            ? 4 + (t - 4) * Math.Pow(1 + (1 - 2 / t) / increase, 2)
            : t * (1 + 1.0 / count) * Math.Pow(1 + 1 / increase, 2) / 2;
        return Significance.TestF(name, statistic, count, Math.Min(freedom, completeFreedom));
    }

    private double CountFreedom(double[] factors)
    {
        var share = Math.Max(LeastShare, MeasureShare(factors));
        var ofImputations = (fits.Count - 1) / (share * share);
        var ofPatients = (completeFreedom + 1) / (completeFreedom + 3) * completeFreedom * (1 - share);
        return ofImputations * ofPatients / (ofImputations + ofPatients);
    }

    private double ReadTotal(int i, int j) => ReadWithin(i, j) + ReadBetween(i, j);

    private double ReadWithin(int i, int j) => fits.Average(fit => fit.Covariance(i, j));

    // With the factor for a finite number of imputations.
    private double ReadBetween(int i, int j) =>
        fits.Sum(fit =>
            (fit.Values[i] - _means[i]) * (fit.Values[j] - _means[j])) / (fits.Count - 1) * (1 + 1.0 / fits.Count);
}
