using FedActors.Core.Evaluation;
using FedActors.Core.Jobs;

namespace FedActors.Core.Rounds;

/// <summary>
/// Decides which of a job's models is the result, and when the job stops early. Depends only on the committed rounds,
/// so a restarted job ends like an undisturbed one. The record of round r holds the hospitals' evaluation of the model
/// of round r - 1. Round 0 is the initial model.
/// </summary>
public static class ModelSelection
{
    /// <summary>The round with the best evaluated model; the earliest of equals. Null if no model was
    /// evaluated.</summary>
    /// <param name="rounds">Committed rounds, in order.</param>
    public static int? Best(IReadOnlyList<RoundRecord> rounds, Metric metric) => Evaluated(rounds, metric)
        .OrderBy(model => MetricInfo.Of(metric).IsHigherBetter ? -model.Value : model.Value)
        .Select(model => (int?)model.Round).FirstOrDefault();

    /// <summary>Whether the job stops because too many evaluations in a row found no better model.</summary>
    public static bool IsExhausted(IReadOnlyList<RoundRecord> rounds, EvaluationPlan plan) =>
        plan.Patience > 0 && Best(rounds, plan.Metric) is { } best
        && Evaluated(rounds, plan.Metric).Count(evaluated => evaluated.Round > best) >= plan.Patience;

    /// <summary>The round whose model is the job's result, after <paramref name="rounds"/>. The initial model is the
    /// result only if it was better than a trained model.</summary>
    public static int Kept(IReadOnlyList<RoundRecord> rounds, EvaluationPlan plan) =>
        plan.Keep == KeptModel.Best && Evaluated(rounds, plan.Metric).Any(evaluated => evaluated.Round > 0)
            ? Best(rounds, plan.Metric)!.Value
            : rounds.Count;

    /// <summary>
    /// The rounds whose models must be kept after one more commit: the newest model and, if hospitals evaluate, the
    /// best model by each metric. A finished job may be continued with another metric.
    /// </summary>
    public static IEnumerable<int> Needed(IReadOnlyList<RoundRecord> rounds, JobPlan plan)
    {
        if (!plan.HospitalsEvaluate)
            return [rounds.Count];
        var evaluated = rounds.Where(record => record.ByHospitals is not null).ToArray();
        return Enum.GetValues<Metric>().Select(metric => Best(evaluated, metric)).OfType<int>().Append(rounds.Count)
            .Distinct();
    }

    // Skips evaluations without this metric, for example if one class is absent.
    private static IEnumerable<(int Round, double Value)> Evaluated(IReadOnlyList<RoundRecord> rounds, Metric metric) =>
        from record in rounds
        let value = record.ByHospitals?.Of(metric) ?? double.NaN
        where !double.IsNaN(value)
        select (record.Id.Round - 1, value);
}
