using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Evaluation.Comparison;

/// <summary>One metric of two predictions for the same patients. The interval and the p-value are those of the paired
/// difference.</summary>
/// <param name="Metric"><c>auroc</c>, <c>c-index</c>, or <c>mse</c> for the mean squared error.</param>
/// <param name="Difference"><paramref name="Model"/> less <paramref name="ComparedWith"/>.</param>
public sealed record ComparisonRow(
    string Metric, double Model, double ComparedWith, double Difference, double Low, double High, double P)
{
    public static TableSchema<ComparisonRow> Table { get; } = new("model-comparison");

    /// <summary>Adds the table to a result with the first prediction's metrics.</summary>
    /// <param name="error">The standard error of the difference.</param>
    internal static JobResult AddTo(JobResult result, double difference, double error)
    {
        var (metric, value) = FindMetric(result.Metrics!);
        var (low, high) = Interval.Wald(difference, error);
        // Two predictions with the same order have neither a difference nor an error.
        var p = error > 0 ? Significance.Describe(metric, difference, error).P!.Value : double.NaN;
        var row = new ComparisonRow(metric, value, value - difference, difference, low, high, difference == 0 ? 1 : p);
        return result.Add(Table.Write([row]));
    }

    private static (string Name, double Value) FindMetric(EvaluatedMetrics metrics) => metrics switch
    {
        { Auroc: { } auroc } => ("auroc", auroc),
        { CIndex: { } concordance } => ("c-index", concordance),
        _ => ("mse", metrics.Rmse!.Value * metrics.Rmse.Value),
    };
}
