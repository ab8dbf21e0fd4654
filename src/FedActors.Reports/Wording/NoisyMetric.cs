using FedActors.Core.Results;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Reports.Wording;

/// <summary>A metric of a test with differential privacy, as a headline states it. The noise can make the estimate
/// perfect, so the confidence interval takes its place.</summary>
/// <param name="Range">Such as "0.712 to 0.804", "0.958 or more" or "uncertain".</param>
/// <param name="Note">Says what the range is.</param>
public sealed record NoisyMetric(string Name, string Range, string Note)
{
    // A larger share can be rounded to 100.0%.
    private const double HighestShare = 0.999;

    /// <summary>The main metric; null unless the result has a test with differential privacy.</summary>
    public static NoisyMetric? FindMain(JobResult result) =>
        result.Metrics?.ListLeading() is [var main, ..] ? Find(result, main) : null;

    /// <summary>Null unless the result has a test with differential privacy.</summary>
    public static NoisyMetric? Find(JobResult result, Metric metric)
    {
        if (result.Privacy.Epsilon is null || result.Metrics is not { } metrics)
            return null;
        var name = MetricInfo.Of(metric).Name;
        if (metrics.FindInterval(metric) is not { } interval || !double.IsFinite(interval.High - interval.Low))
            return new NoisyMetric(name, "uncertain", "no interval, with differential privacy");
        return new NoisyMetric(
            name, WriteRange(metric, interval.Low, interval.High), "95% interval, with differential privacy");
    }

    public override string ToString() => $"{Name} {Range} ({Note})";

    private static string WriteRange(Metric metric, double low, double high)
    {
        if (metric.Maximum == 1 && high > HighestShare)
            return $"{ResultText.FormatMetricBriefly(metric, Math.Min(low, HighestShare))} or more";
        return $"{ResultText.FormatMetricBriefly(metric, low)} to {ResultText.FormatMetricBriefly(metric, high)}";
    }
}
