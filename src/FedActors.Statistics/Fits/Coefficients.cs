using FedActors.Core.Results;
using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Fits;

/// <summary>The published coefficients of any regression. NaN stands for a number that does not exist.</summary>
/// <param name="Covariance">Of two coefficients, by their places.</param>
/// <param name="DegreesOfFreedom">The degrees of freedom of Student's t for a sum with these factors; null for the
/// normal distribution.</param>
public sealed record Coefficients(
    double[] Values, Func<int, int, double> Covariance, Func<double[], double?> DegreesOfFreedom)
{
    /// <summary>One coefficient with its interval.</summary>
    public JobResult.Term Publish(int index, string name) =>
        Publish(CreateUnitContrast(index, Values.Length), name);

    /// <summary>The factors of a sum that has only the coefficient at this place.</summary>
    public static double[] CreateUnitContrast(int index, int count) =>
        [.. Enumerable.Range(0, count).Select(k => k == index ? 1.0 : 0)];

    /// <summary>A sum of coefficients with its interval.</summary>
    /// <param name="contrast">One for each coefficient.</param>
    public JobResult.Term Publish(double[] contrast, string name)
    {
        var value = ListUsed(contrast).Sum(k => contrast[k] * Values[k]);
        var variance = ReadVariance(contrast, Covariance);
        if (double.IsNaN(value))
            return JobResult.Term.Hide(name);
        return variance > 0
            ? Significance.Describe(name, value, Math.Sqrt(variance), DegreesOfFreedom(contrast))
            : new JobResult.Term(name, value, null, null, null, null);
    }

    /// <summary>The variance of a sum. A coefficient with the factor 0 need not exist.</summary>
    public static double ReadVariance(double[] contrast, Func<int, int, double> covariance)
    {
        var used = ListUsed(contrast);
        return used.Sum(i => used.Sum(j => contrast[i] * contrast[j] * covariance(i, j)));
    }

    /// <summary>The covariance of all coefficients, row after row.</summary>
    public double[][] ListCovariances() =>
        [.. Values.Select((_, i) => Values.Select((_, j) => Covariance(Math.Min(i, j), Math.Max(i, j))).ToArray())];

    private static List<int> ListUsed(double[] contrast) =>
        [.. Enumerable.Range(0, contrast.Length).Where(k => contrast[k] != 0)];
}
