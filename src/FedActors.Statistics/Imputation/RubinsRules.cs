//  Source:   Rubin, "Multiple Imputation for Nonresponse in Surveys", 1987, ch. 3; Barnard, Rubin, Biometrika
//            1999;86:948 (degrees of freedom); Li, Raghunathan, Rubin, JASA 1991;86:1065 (D1).

using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Statistics.Fits;
using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Imputation;

/// <summary>Pools the fits of all imputations.</summary>
/// <param name="fits">At least two.</param>
/// <param name="completeDegreesOfFreedom">The residual degrees of freedom without any missing value.</param>
internal sealed class RubinsRules(List<Coefficients> fits, double completeDegreesOfFreedom)
{
    // As R's mice limits it.
    private const double MinLambda = 1e-4;

    private readonly double[] _means = [.. fits[0].Values.Select((_, k) => fits.Average(fit => fit.Values[k]))];

    public Coefficients Pool() => new(_means, GetTotalCovariance, contrast => CountDegreesOfFreedom(contrast));

    /// <summary>The share of the variance of a sum of coefficients that comes from the missing values.</summary>
    public double ComputeLambda(double[] contrast) =>
        Coefficients.ReadVariance(
            contrast, GetBetweenCovariance) / Coefficients.ReadVariance(contrast, GetTotalCovariance);

    /// <summary>The test D1, that all these coefficients are 0.</summary>
    public ResultTest Test(string name, int[] indices)
    {
        var count = indices.Length;
        var within =
            new Cholesky((i, j) => GetWithinCovariance(indices[i], indices[j]), Enumerable.Range(0, count), 1e-11);
        if (count == 0 || within.Kept.Count < count)
            return new ResultTest(name, double.NaN, count, double.NaN);
        var increase = indices.Select(
            (own, k) => within.Solve(Array.ConvertAll(indices, other => GetBetweenCovariance(own, other)))[k])
                .Average();
        var values = Array.ConvertAll(indices, index => _means[index]);
        var statistic = DeterministicSum.Dot(values, within.Solve(values)) / (count * (1 + increase));
        if (count == 1)
            return Significance.TestF(
                name, statistic, 1, CountDegreesOfFreedom(Coefficients.CreateUnitContrast(indices[0], _means.Length)));
        var t = count * (fits.Count - 1.0);
        var degreesOfFreedom = t > 4
            ? 4 + (t - 4) * Math.Pow(1 + (1 - 2 / t) / increase, 2)
            : t * (1 + 1.0 / count) * Math.Pow(1 + 1 / increase, 2) / 2;
        return Significance.TestF(name, statistic, count, Math.Min(degreesOfFreedom, completeDegreesOfFreedom));
    }

    private double CountDegreesOfFreedom(double[] contrast)
    {
        var share = Math.Max(MinLambda, ComputeLambda(contrast));
        var oldDf = (fits.Count - 1) / (share * share);
        var observedDf =
            (completeDegreesOfFreedom + 1) / (completeDegreesOfFreedom + 3) * completeDegreesOfFreedom * (1 - share);
        return oldDf * observedDf / (oldDf + observedDf);
    }

    private double GetTotalCovariance(int i, int j) => GetWithinCovariance(i, j) + GetBetweenCovariance(i, j);

    private double GetWithinCovariance(int i, int j) => fits.Average(fit => fit.Covariance(i, j));

    // With the factor for a finite number of imputations.
    private double GetBetweenCovariance(int i, int j) =>
        fits.Sum(fit =>
            (fit.Values[i] - _means[i]) * (fit.Values[j] - _means[j])) / (fits.Count - 1) * (1 + 1.0 / fits.Count);
}
