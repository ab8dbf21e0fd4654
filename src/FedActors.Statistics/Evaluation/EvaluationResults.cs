using System.Text.Json;
using FedActors.Core.Results;

namespace FedActors.Statistics.Evaluation;

/// <summary>Where results and the records of rounds hold the figures of a test.</summary>
public static class EvaluationResults
{
    extension(JobResult result)
    {
        /// <summary>How the final model did in the hospitals' test; null if they made none.</summary>
        public EvaluatedMetrics? Metrics => result.Find<EvaluatedMetrics>("metrics", MetricsJson.Compact);

        /// <summary>Who the metrics come from.</summary>
        public EvaluatedPatients? Evaluation => result.Find<EvaluatedPatients>("evaluation");

        public JobResult WithMetrics(EvaluatedMetrics metrics) =>
            result.With("metrics", metrics, MetricsJson.Compact).NameCells("metrics", Cells.None); // TEMPORARY

        public JobResult WithEvaluation(EvaluatedPatients patients) =>
            result.With("evaluation", patients).NameCells("evaluation", Cells.None); // TEMPORARY
    }

    /// <summary>The hospitals' own test of the model that the round started from; null if they made none.</summary>
    public static Metrics? FindEvaluation(this RoundRecord round)
    {
        if (round.FindFigure(RoundFigure.ByHospitals) is not { } figure)
            return null;
        return JsonSerializer.Deserialize<Metrics>(figure.Details, MetricsJson.Compact);
    }

    /// <summary>The hospitals' own test, for the record of a round.</summary>
    /// <param name="shown">The metric that the job has chosen.</param>
    public static RoundFigure ToFigure(this Metrics metrics, Metric shown) => new(
        RoundFigure.ByHospitals, MetricInfo.Of(shown).Name, metrics.Of(shown),
        JsonSerializer.Serialize(metrics, MetricsJson.Compact));
}
