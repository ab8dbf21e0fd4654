using System.Collections.Immutable;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Evaluation;

/// <summary>How a job's final model does on one hospital's own patients. These figures never leave that hospital.
/// </summary>
/// <param name="WeightsSha256">As in the job's result.</param>
/// <param name="IsHeldOut">False if the patients also trained the model.</param>
/// <param name="Figures">The leading metrics. A metric that these patients cannot give is left out.</param>
public sealed record LocalEvaluation(
    string WeightsSha256, int Patients, bool IsHeldOut, ImmutableArray<LocalEvaluation.MetricValue> Figures)
{
    /// <param name="Metric">The metric's name in a job.</param>
    /// <param name="Interval">With 95% confidence; null if it is not known.</param>
    public sealed record MetricValue(string Metric, double Value, Interval? Interval);

    public static LocalEvaluation Compute(string weightsSha256, Predictions rows, bool isHeldOut)
    {
        var hasOutcomes = rows.Truth.Kind != OutcomeKind.Nothing && rows.Truth.Rows > 0;
        // No leading metric depends on the threshold.
        var ofOutcomes = hasOutcomes ? Evaluator.Estimate(rows) : null;
        var metrics = Metrics.WithCustomMetrics(ofOutcomes, rows.CustomMetricSums, minPatients: 1) ?? new Metrics();
        var figures = metrics.ListLeading().Where(metric => double.IsFinite(metrics.GetValue(metric)))
            .Select(metric => new MetricValue(metric.Name, metrics.GetValue(metric), metrics.FindInterval(metric)));
        var patients = hasOutcomes ? rows.CountPatients(rows.Truth.Rows) : (int)metrics.N;
        return new LocalEvaluation(weightsSha256, patients, isHeldOut, [.. figures]);
    }
}
