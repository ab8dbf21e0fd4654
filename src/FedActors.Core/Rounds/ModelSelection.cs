using FedActors.Core.Jobs;

namespace FedActors.Core.Rounds;

/// <summary>
/// The best model that the hospitals have evaluated; the earliest of equals. It is a finding of the job. So the
/// hospitals themselves know when the training stops, and which model is its result.
/// </summary>
/// <param name="Round">The round of training that gave the model; 0 for the initial model.</param>
/// <param name="Value">The job's metric for this model; NaN if no model was evaluated.</param>
/// <param name="Worse">How many later evaluations found no better model.</param>
/// <param name="IsKept">Whether <see cref="Studies.State.Kept"/> holds the model's weights during the training.</param>
public sealed record ModelSelection(int Round, double Value, int Worse, bool IsKept)
{
    public static ModelSelection None { get; } = new(0, double.NaN, 0, IsKept: false);

    /// <summary>Whether this model is the result. The initial model must have beaten a trained one.</summary>
    public bool KeepsBest => IsKept && (Round > 0 || Worse > 0);

    /// <summary>Whether the job stops because too many evaluations in a row found no better model.</summary>
    public bool IsExhausted(EvaluationPlan plan) => plan.Patience > 0 && Worse >= plan.Patience;

    /// <summary>The selection after one more evaluation.</summary>
    /// <param name="value">NaN if the metric is undefined, for example without cases. Nothing changes then.</param>
    public ModelSelection After(int round, double value, EvaluationPlan plan)
    {
        if (double.IsNaN(value))
            return this;
        var isBetter = plan.Metric.IsHigherBetter ? value > Value : value < Value;
        if (!isBetter && !double.IsNaN(Value))
            return this with { Worse = Worse + 1 };
        return new ModelSelection(round, value, Worse: 0, IsKept: plan.Keep == KeptModel.Best);
    }
}
