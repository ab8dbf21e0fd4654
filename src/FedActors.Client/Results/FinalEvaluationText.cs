using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Client.Results;

/// <summary>Summarises the hospitals' evaluation of a job's final model.</summary>
public static class FinalEvaluationText
{
    /// <summary>Returns the main metrics in one phrase, or null if the result has no evaluation.</summary>
    public static string? Describe(JobResult result)
    {
        if (result.Metrics is not { } metrics || result.Evaluation is not { } evaluation)
            return null;
        var (isHeldOut, _) = evaluation;
        var known = metrics.ListLeading().Where(metric => double.IsFinite(metrics.GetValue(metric)));
        var figures = string.Join(", ", known.Select(metric => Describe(metrics, metric)));
        var count = result.FormatEvaluatedPatients();
        if (NoisyMetric.FindMain(result) is { } noisy)
            figures = $"{noisy}";
        if (result.Model is null)
            return $"{figures} on {count} patients";
        return $"{figures} of the final model on {count} {(isHeldOut ? "held-out" : "training")} patients";
    }

    private static string Describe(Metrics metrics, Metric metric)
    {
        var text = $"{MetricInfo.Of(metric).Name} {NumberText.Of(metrics.GetValue(metric), 4)}";
        if (metrics.FindCustom(metric)?.FindInterval() is not { } interval)
            return text;
        var (low, high) = interval;
        return $"{text} ({NumberText.Of(low, 4)} to {NumberText.Of(high, 4)})";
    }
}
