using System.Text.Json;
using FedActors.Core.Results;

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

        public JobResult WithMetrics(EvaluatedMetrics metrics, MetricCells cells) =>
            result.With(Key, metrics, MetricsJson.Compact).NameCells(Key, path => cells.Find(path[0]));

        /// <summary>The result with one more declared metric.</summary>
        /// <param name="sums">Those that <paramref name="metric"/> comes from.</param>
        public JobResult AddOwnMetric(OwnMetric metric, MetricSums sums)
        {
            if (result.Metrics is null)
                result = result.WithMetrics(new EvaluatedMetrics { N = sums.Tested }, MetricCells.None);
            var metrics = result.Metrics!;
            return result.With(Key, metrics with { Own = metrics.Own.Add(metric) }, MetricsJson.Compact)
                .NameCells(Key, NameOwnMetric(metrics.Own.Length, sums));
        }

        /// <summary>The result with this figure among its metrics, which it must have.</summary>
        public JobResult AddAurocWithinHospitals(double auroc, Cells cells) =>
            result.With(Key, result.Metrics! with { AurocWithinHospitals = auroc }, MetricsJson.Compact)
                .NameCells(Key, path => path is ["aurocWithinHospitals"] ? cells : null);

        public JobResult WithEvaluation(EvaluatedPatients patients) =>
            result.With("evaluation", patients).NameCells("evaluation", _ => Cells.Of(patients.Patients));
    }

    /// <summary>What the record of a round may show of its metrics. They pass the same gate as a result.</summary>
    /// <param name="own">The sums of the declared metrics.</param>
    public static Metrics Suppress(Metrics metrics, MetricCells cells, IReadOnlyList<MetricSums> own, int minimum)
    {
        var draft = new JobResult("", "", []) { MinimumCount = minimum }
            .With(Key, metrics, MetricsJson.Compact).NameCells(Key, path => cells.Find(path[0]));
        foreach (var (place, metric) in metrics.Own.Index())
            draft = draft.NameCells(Key, NameOwnMetric(place, own.Single(sums => sums.Metric == metric.Metric)));
        var shown = CellSuppression.Apply(draft);
        return shown.Hidden is null ? metrics : shown.Find<Metrics>(Key, MetricsJson.Compact)!;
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

    // Beside all tested patients, those with a value tell how many have none.
    private static Func<string[], Cells?> NameOwnMetric(int place, MetricSums sums)
    {
        var name = sums.Metric.Name;
        var hasValue = new Dimension($"(has {name})", ["FALSE", "TRUE"]);
        var table = new CrossTable([hasValue], [sums.Tested - sums.Patients, sums.Patients], CrossTable.HeldOut);
        return path => path switch
        {
            ["own", var other, ..] when other != $"{place}" => null,
            ["own", _, "metric", ..] => Cells.None,
            ["own", _, "patients"] => table.Select([null]),
            ["own", ..] => Cells.Of(sums.Patients),
            [var key, ..] when key == name || key == $"{name}Interval" => Cells.Of(sums.Patients),
            _ => null,
        };
    }
}
