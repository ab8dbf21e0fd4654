using System.Text.Json;
using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Statistics.Evaluation;

/// <summary>Where results and the records of rounds hold the figures of a test.</summary>
public static class EvaluationResults
{
    private const string Key = "metrics";

    extension(JobResult result)
    {
        /// <summary>How the final model did in the hospitals' test; null if they made none.</summary>
        public EvaluatedMetrics? Metrics => result.Find<EvaluatedMetrics>(Key, MetricsJson.Compact);

        /// <summary>Who the metrics come from.</summary>
        public EvaluatedPatients? Evaluation => result.Find<EvaluatedPatients>("evaluation");

        public JobResult WithMetrics(EvaluatedMetrics metrics) => result.With(Key, metrics, MetricsJson.Compact);

        /// <summary>The result with one more declared metric.</summary>
        /// <param name="sums">Those that <paramref name="metric"/> comes from.</param>
        public JobResult AddCustomMetric(CustomMetric metric, MetricSums sums)
        {
            var metrics = result.Metrics ?? new EvaluatedMetrics { N = result.RoundTotal(sums.Tested) };
            var rounded = metric with { Patients = result.RoundTotal(metric.Patients) };
            return result.WithMetrics(metrics with { Own = metrics.Own.Add(rounded) });
        }

        public JobResult WithEvaluation(EvaluatedPatients patients) => result.With("evaluation", patients);
    }

    /// <summary>The hospitals' own test in this round; null if they made none.</summary>
    public static Metrics? FindEvaluation(this RoundRecord round)
    {
        if (round.FindFigure(RoundFigure.ByHospitals) is not { } figure)
            return null;
        return JsonSerializer.Deserialize<Metrics>(figure.Details, MetricsJson.Compact);
    }

    /// <summary>The hospitals' tests, by the round of training that gave the model.</summary>
    public static Dictionary<int, Metrics> ListEvaluations(this IEnumerable<RoundRecord> rounds) =>
        rounds.Where(round => round.FindFigure(RoundFigure.ByHospitals) is not null)
            .ToDictionary(round => round.FindFigure(RoundFigure.ByHospitals)!.Round, round => round.FindEvaluation()!);

    /// <summary>The hospitals' own test, for the record of a round.</summary>
    /// <param name="shown">The metric that the job has chosen.</param>
    /// <param name="round">As <see cref="RoundFigure.Round"/>.</param>
    public static RoundFigure ToFigure(this Metrics metrics, Metric shown, int round) => new(
        RoundFigure.ByHospitals, round, MetricInfo.Of(shown).Name, metrics.GetValue(shown),
        JsonSerializer.Serialize(metrics, MetricsJson.Compact));
}
