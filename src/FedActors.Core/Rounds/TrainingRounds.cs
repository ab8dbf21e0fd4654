using FedActors.Core.Aggregation;
using FedActors.Core.Evaluation;
using FedActors.Core.Jobs;
using FedActors.Core.Studies;

namespace FedActors.Core.Rounds;

/// <summary>
/// Federated training as an analysis. In each round the hospitals train the model, and the job's strategy turns their
/// mean update into the next model. If the job keeps the best model, the last round puts that model back.
/// </summary>
/// <param name="planIn">The job with its inputs decided. It returns the same object for the same findings.</param>
public sealed class TrainingRounds(JobPlan job, Func<State, JobPlan> planIn) : IAnalysis
{
    public Disclosure Limits { get; } = new(job.LastRound);

    /// <summary>Only the training, for a job that leaves nothing open.</summary>
    public static IAnalysis Alone(JobPlan job) => new TrainingRounds(job, _ => job);

    public State Start(State before)
    {
        var plan = planIn(before);
        var layout = plan.Model.Layout;
        var strategy = AggregationStrategies.Create(plan, layout);
        // A large model has no room for a copy.
        if (!before.Weights.IsEmpty && strategy.FirstState(layout.Length).Length == 0)
            return before;
        var start = before.Weights.IsEmpty ? layout.Start(plan.Seed).AsSpan() : before.Weights.As(layout).Parameters;
        return before with { Weights = NextGlobalModel.First(strategy, start, layout.Element) };
    }

    public Step? NextStep(State state) =>
        IsOver(state, state.Sums) ? null : new TrainingStep(planIn(state), state.Sums + 1);

    public State Fold(State state, OpenSum sum)
    {
        var plan = planIn(state);
        var layout = plan.Model.Layout;
        var model = state.Weights.As(layout);
        var strategy = AggregationStrategies.Create(plan, layout);
        var next = NextGlobalModel.Of(strategy, model, sum.Decoded, isOfPrograms: plan.Model.Kind == ModelKind.External);
        // The hospitals have evaluated the model that the round started from.
        if (plan.Evaluation.Selects
            && FederatedEvaluation.Of(plan, sum.Decoded.Counts.AsSpan(), sum.Code) is { } metrics)
        {
            var selection = state.Find<ModelSelection>() ?? ModelSelection.None;
            state = state.With(selection.After(state.Sums, metrics.Of(plan.Evaluation.Metric), plan.Evaluation));
        }
        var best = state.Find<ModelSelection>() ?? ModelSelection.None;
        if (best.IsKept && best.Round == state.Sums)
            state = state.KeepWeights();
        if (IsOver(state, state.Sums + 1))
        {
            if (best.KeepsBest)
                next = state.Kept.As(layout);
            state = state.DropKept();
        }
        // With noise, hospitals do not report their loss.
        var loss = plan.Privacy.Mode == PrivacyMode.Off ? sum.Decoded.Mean[^1] : double.NaN;
        return state with { Weights = next, Loss = loss };
    }

    public JobResult Finish(State state, JobResult result) => result with
    {
        ModelSha256 = $"{state.Weights.Hash}",
        KeptRound = state.Find<ModelSelection>() is { KeepsBest: true } best ? best.Round : null,
    };

    private bool IsOver(State state, int rounds) =>
        rounds >= job.LastRound || state.Find<ModelSelection>()?.IsExhausted(job.Evaluation) == true;
}
