using FedActors.Core.Numerics;
using FedActors.Core.Results;
using MathNet.Numerics;
using MathNet.Numerics.Distributions;

namespace FedActors.Statistics.Inference;

/// <summary>P-values and intervals. Their last bits depend on the platform, so only a job's end computes them.
/// </summary>
internal static class Significance
{
    // Beyond this, Student's quantile follows from one term of its series (Abramowitz and Stegun 26.7.5).
    private const double ManyDegrees = 1e5;

    /// <summary>A coefficient with its 95% Wald interval and its two-sided p-value.</summary>
    /// <param name="error">Above 0.</param>
    /// <param name="degreesOfFreedom">The degrees of freedom of Student's t; null for the normal distribution.</param>
    public static JobResult.Term Describe(string name, double estimate, double error, double? degreesOfFreedom = null)
    {
        var z = Math.Abs(estimate / error);
        var criticalValue = degreesOfFreedom is null ? Interval.Z975 : GetStudentCriticalValue(degreesOfFreedom.Value);
        var p = degreesOfFreedom is null
            ? 2 * StandardNormal.UpperTail(z)
            : TestF(name, z * z, 1, degreesOfFreedom.Value).P;
        return new JobResult.Term(
            name, estimate, error, estimate - criticalValue * error, estimate + criticalValue * error, p);
    }

    /// <summary>A test by the upper tail of chi-square. Without a degree of freedom, it has no result.</summary>
    public static ResultTest TestChiSquare(string name, double statistic, double degreesOfFreedom)
    {
        if (!(degreesOfFreedom > 0) || !double.IsFinite(statistic))
            return new ResultTest(name, double.NaN, degreesOfFreedom, double.NaN);
        statistic = Math.Max(0, statistic);
        return new ResultTest(
            name, statistic, degreesOfFreedom,
            SpecialFunctions.GammaUpperRegularized(degreesOfFreedom / 2, statistic / 2));
    }

    /// <summary>A test by the upper tail of F.</summary>
    public static ResultTest TestF(string name, double statistic, double degreesOfFreedom, double residual)
    {
        var p = degreesOfFreedom > 0 && residual > 0 && statistic >= 0 && double.IsFinite(residual)
            ? SpecialFunctions.BetaRegularized(
                residual / 2, degreesOfFreedom / 2, residual / (residual + degreesOfFreedom * statistic))
            : double.NaN;
        return new ResultTest(name, statistic, degreesOfFreedom, p) { ResidualDf = residual };
    }

    /// <summary>Tests whether all values are 0. Values that follow from earlier ones add no degree of freedom.
    /// </summary>
    /// <param name="covariance">Of two of the values, by their places.</param>
    public static ResultTest TestAllZero(string name, double[] values, Func<int, int, double> covariance)
    {
        var factors = new Cholesky(covariance, Enumerable.Range(0, values.Length), tolerance: 1e-11);
        return TestChiSquare(name, DeterministicSum.Dot(values, factors.Solve(values)), factors.Kept.Count);
    }

    private static double GetStudentCriticalValue(double degreesOfFreedom)
    {
        const double Z = Interval.Z975;
        return degreesOfFreedom > ManyDegrees
            ? Z + (Z * Z * Z + Z) / (4 * degreesOfFreedom)
            : StudentT.InvCDF(0, 1, degreesOfFreedom, 0.975);
    }
}
