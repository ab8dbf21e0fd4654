using FedActors.Core.Results;
using FedActors.Tables.Faults;

namespace FedActors.Statistics.Evaluation.Measures;

/// <summary>Warns of metrics that show a fault of the model, with or without differential privacy.</summary>
public static class MetricWarnings
{
    public static JobResult WarnOfReversedRanks(JobResult result)
    {
        var metrics = result.Metrics;
        var aurocInterval = metrics?.AurocInterval ?? metrics?.MacroAurocInterval;
        if ((aurocInterval ?? metrics?.CIndexInterval) is not { High: < 0.5 })
            return result;
        var name = aurocInterval is null ? "C-index" : "AUROC";
        return result.Warn(AnalysisFaults.ModelDoubtful, $"The whole interval of the {name} is below 0.5, so the "
            + "predictions rank the patients worse than chance. Check which value of the outcome is the event, the "
            + "sign of the prediction, and the coding of the inputs.");
    }

    /// <summary>Warns if all risks are too high or too low. The AUROC does not show that.</summary>
    /// <param name="noise">The standard deviation that noise adds to their difference; 0 for exact sums.</param>
    /// <param name="ofClass">Follows the words "mean predicted risk".</param>
    /// <param name="loss">The name of the job's own loss; null if it has none.</param>
    public static JobResult WarnOfBias(JobResult result, EvaluatedMetrics metrics, double patients, double noise = 0,
        string ofClass = "", string? loss = null)
    {
        if (metrics is not { PredictedRisk: { } predicted, ObservedRisk: { } observed })
            return result;
        var probability = Math.Sqrt(predicted * (1 - predicted) / patients);
        var tolerated = Math.Max(4 * probability, observed / 10);
        if (noise > 0)
            tolerated = Math.Max(tolerated, observed / 10 + 2.5 * Math.Sqrt(probability * probability + noise * noise));
        if (Math.Abs(predicted - observed) <= tolerated)
            return result;
        var remedy = noise > 0
            ? "If this job trained the model, include more patients or raise privacy.epsilon. Otherwise recalibrate it."
            : "Train for more rounds.";
        if (loss is not null)
            remedy = $"The job's own loss, {loss}, can shift them. For calibrated risks, train with the default loss.";
        return result.Warn(AnalysisFaults.ModelDoubtful,
            Invariant($"The mean predicted risk{ofClass} is {100 * predicted:0.0}%, but the observed risk is ")
            + Invariant($"{100 * observed:0.0}%. Do not use the probabilities. {remedy}"));
    }
}
