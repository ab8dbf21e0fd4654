using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Learning.Rounds;

/// <summary>
/// The best model that the hospitals have evaluated; the earliest of equals. It is a finding of the job. So the
/// hospitals themselves know when the training stops, and which model is its result.
/// </summary>
/// <param name="Round">The round of training that gave the model; 0 for the initial model.</param>
/// <param name="Value">The job's metric for this model; NaN if no model was evaluated.</param>
/// <param name="Worse">How many later evaluations found no better model.</param>
/// <param name="IsKept">Whether <see cref="AnalysisState.Kept"/> holds the model's weights during the training.</param>
[StatePart("model-selection")]
internal sealed record ModelSelection(int Round, double Value, int Worse, bool IsKept)
{
    public static ModelSelection None { get; } = new(0, double.NaN, 0, IsKept: false);

    /// <summary>The cases that <see cref="Value"/> is a figure of.</summary>
    public double Cases { get; init; }

    /// <summary>How many evaluations could not be compared with another one, because they had fewer cases.</summary>
    public int Incomplete { get; init; }

    /// <summary>Whether this model is the result. The initial model must have beaten a trained one.</summary>
    public bool KeepsBest => IsKept && (Round > 0 || Worse > 0);

    /// <summary>Whether the job stops because too many evaluations in a row found no better model.</summary>
    public bool ShouldStopEarly(EvaluationPlan plan) => plan.Patience > 0 && Worse >= plan.Patience;

    /// <summary>The selection after one more evaluation. Figures of different patients cannot be compared: a model
    /// would win because the hardest patients were missing. So the evaluation with more cases decides.</summary>
    /// <param name="value">NaN if the metric is undefined, for example without cases. Nothing changes then.</param>
    /// <param name="cases">The patients or records behind the value.</param>
    public ModelSelection Update(int round, double value, double cases, Metric metric, ModelChoice keep)
    {
        if (double.IsNaN(value))
            return this;
        if (cases < Cases)
            return this with { Incomplete = Incomplete + 1 };
        var isKept = keep == ModelChoice.Best;
        var latest = new ModelSelection(round, value, Worse: 0, isKept) { Cases = cases, Incomplete = Incomplete };
        if (double.IsNaN(Value))
            return latest;
        if (cases > Cases)
            return latest with { Incomplete = Incomplete + 1 + Worse };
        var isBetter = metric.IsHigherBetter ? value > Value : value < Value;
        return isBetter ? latest : this with { Worse = Worse + 1 };
    }
}
