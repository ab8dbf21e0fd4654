using System.Collections.Immutable;
using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Reports.Comparisons;

/// <summary>The columns of the table that compares models, for the console and the report.</summary>
public static class ComparisonColumns
{
    /// <summary>
    /// For a binary model, the table counts errors. Doctors ask how many cases were missed, and out of how many.
    /// </summary>
    /// <param name="federated">Decides which metrics there are.</param>
    public static ImmutableArray<(string Name, int? OutOf, Func<Metrics, string> Text)> Of(
        Metrics federated, CaseNouns words, HeldOutSummary test)
    {
        if (federated.Missed is null)
            return [.. MetricsOf(federated).Select(ColumnOf)];
        return
        [
            .. federated.List().Take(federated.Own.Length + 2).Select(ColumnOf),
            ($"{words.Plural} missed", test.Positives, metrics => ResultText.Count(metrics.Missed)),
            ("False positives", test.N - test.Positives, metrics => ResultText.Count(metrics.FalseAlarms)),
        ];
    }

    /// <summary>The metrics of a model on held-out cases, the main one first. Only hospitals compute the partial
    /// log loss.</summary>
    public static ImmutableArray<Metric> MetricsOf(Metrics figures) => figures.List().Remove(Metric.PartialLogLoss);

    private static (string Name, int? OutOf, Func<Metrics, string> Text) ColumnOf(Metric metric) =>
        (MetricInfo.Of(metric).Name, null, metrics => ResultText.FormatMetric(metric, metrics.GetValue(metric)));
}
