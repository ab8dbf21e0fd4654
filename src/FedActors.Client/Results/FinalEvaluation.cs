using FedActors.Core.Results;
using FedActors.Protocol.Numerics;
using FedActors.Statistics.Evaluation;

namespace FedActors.Client.Results;

/// <summary>Words the hospitals' test of a job's final model.</summary>
public static class FinalEvaluation
{
    /// <summary>One phrase; null if the result has no such test.</summary>
    public static string? Describe(JobResult result)
    {
        if (result.Metrics is not { } metrics || result.Evaluation is not var (isHeldOut, patients))
            return null;
        var known = metrics.ListLeading().Where(metric => double.IsFinite(metrics.Of(metric)));
        var figures = string.Join(", ", known.Select(metric => Describe(metrics, metric)));
        var hasNoise = result.Privacy.Epsilon is not null;
        if (hasNoise && DescribeInterval(metrics) is { } interval)
            figures += $" (with noise, 95 % interval {interval})";
        var count = hasNoise ? $"about {patients}" : $"{patients}";
        if (result.Model is null)
            return $"{figures} on {count} patients";
        return $"{figures} of the final model on {count} {(isHeldOut ? "held-out" : "training")} patients";
    }

    // A test with noise has one metric with an interval.
    private static string? DescribeInterval(EvaluatedMetrics metrics) =>
        (metrics.AurocInterval ?? metrics.AccuracyInterval ?? metrics.RmseInterval) is var (low, high)
            ? $"{NumberText.Of(low, 3)} to {NumberText.Of(high, 3)}"
            : null;

    private static string Describe(Metrics metrics, Metric metric)
    {
        var text = $"{MetricInfo.Of(metric).Name} {NumberText.Of(metrics.Of(metric), 4)}";
        if (metrics.FindOwn(metric)?.FindInterval() is not var (low, high))
            return text;
        return $"{text} ({NumberText.Of(low, 4)} to {NumberText.Of(high, 4)})";
    }
}
