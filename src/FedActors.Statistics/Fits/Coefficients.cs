using FedActors.Core.Results;
using FedActors.Statistics.Numerics;

namespace FedActors.Statistics.Fits;

/// <summary>The published coefficients of any regression. NaN stands for a number that does not exist.</summary>
/// <param name="Covariance">Of two coefficients, by their places.</param>
/// <param name="Freedom">The degrees of freedom of Student's t for a sum with these factors; null for the normal
/// distribution.</param>
public sealed record Coefficients(double[] Values, Func<int, int, double> Covariance, Func<double[], double?> Freedom)
{
    /// <summary>One coefficient with its interval.</summary>
    public JobResult.Term Publish(int place, string name) =>
        Publish(Pick(place, Values.Length), name);

    /// <summary>The factors of a sum that has only the coefficient at this place.</summary>
    public static double[] Pick(int place, int count) =>
        [.. Enumerable.Range(0, count).Select(k => k == place ? 1.0 : 0)];

    /// <summary>A sum of coefficients with its interval.</summary>
    /// <param name="factors">One for each coefficient.</param>
    public JobResult.Term Publish(double[] factors, string name)
    {
        var value = ListUsed(factors).Sum(k => factors[k] * Values[k]);
        var variance = ReadVariance(factors, Covariance);
        if (double.IsNaN(value))
            return JobResult.Term.Hide(name);
        return variance > 0
            ? Significance.Describe(name, value, Math.Sqrt(variance), Freedom(factors))
            : new JobResult.Term(name, value, null, null, null, null);
    }

    /// <summary>The variance of a sum. A coefficient with the factor 0 need not exist.</summary>
    public static double ReadVariance(double[] factors, Func<int, int, double> covariance)
    {
        var used = ListUsed(factors);
        return used.Sum(i => used.Sum(j => factors[i] * factors[j] * covariance(i, j)));
    }

    /// <summary>The covariance of all coefficients, row after row.</summary>
    public double[][] ListCovariances() =>
        [.. Values.Select((_, i) => Values.Select((_, j) => Covariance(Math.Min(i, j), Math.Max(i, j))).ToArray())];

    private static List<int> ListUsed(double[] factors) =>
        [.. Enumerable.Range(0, factors.Length).Where(k => factors[k] != 0)];
}
