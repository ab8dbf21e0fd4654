using FedActors.Core.Results;
using FedActors.Statistics.Inference;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.NoisySums;

/// <summary>An estimate from noisy sums, with the two parts of its variance.</summary>
/// <param name="SamplingVariance">The variance that it would have without noise.</param>
internal readonly record struct NoisyEstimate(double Value, double SamplingVariance, double NoiseVariance)
{
    public double Variance => SamplingVariance + NoiseVariance;

    public double StandardError => Math.Sqrt(Variance);

    public Interval Interval => Interval.Wald(Value, StandardError);

    /// <summary>The share of the interval's width that the noise has added, from 0 to 1.</summary>
    public double NoiseShare => 1 - Math.Sqrt(SamplingVariance / Variance);

    /// <summary>The share of one cell among several noisy counts, by the delta method. Their sum must be clearly above
    /// its noise.</summary>
    /// <param name="noise">The standard deviation of each count.</param>
    internal static NoisyEstimate EstimateProportion(IReadOnlyList<double> counts, int cell, double noise)
    {
        var total = counts.Sum();
        var share = counts[cell] / total;
        var inside = Math.Clamp(share, 0, 1);
        var slopes = (1 - share) * (1 - share) + (counts.Count - 1) * share * share;
        return new NoisyEstimate(share, inside * (1 - inside) / total, noise * noise * slopes / (total * total));
    }

    /// <summary>Adds a row for each estimate to <see cref="NoiseRow.Table"/>.</summary>
    internal static JobResult AddNoiseTable(JobResult result, IEnumerable<NamedEstimate> estimates)
    {
        var rows = estimates.Select(
            estimate => new NoiseRow(estimate.Name, estimate.Estimate.StandardError, estimate.Estimate.NoiseShare))
            .ToList();
        return rows.Count == 0 ? result : result.Add(NoiseRow.Table.Write(rows));
    }

    /// <summary>The value and its interval inside a range. The value moves first, so the interval never shrinks to a
    /// point.</summary>
    internal (double Value, double Low, double High) ClampInterval(ValueRange range)
    {
        var value = Math.Clamp(Value, range.Low, range.High);
        var (low, high) = Interval.Wald(value, StandardError);
        return (value, Math.Max(low, range.Low), Math.Min(high, range.High));
    }

    /// <summary>The estimate with its Wald interval and its p-value.</summary>
    internal JobResult.Term Publish(string name) => Significance.Describe(name, Value, StandardError);
}

internal sealed record NamedEstimate(string Name, NoisyEstimate Estimate)
{
    public JobResult.Term Publish() => Estimate.Publish(Name);
}
