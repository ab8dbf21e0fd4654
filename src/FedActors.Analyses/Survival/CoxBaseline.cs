using FedActors.Analyses.Describe;
using FedActors.Analyses.Training;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Survival;

/// <summary>One sum after the fit of a Cox model gives its <see cref="Baseline"/>, which predicts risks.</summary>
/// <param name="planIn">The job with its inputs decided.</param>
public sealed class CoxBaseline(Func<State, JobPlan> planIn) : IAnalysis
{
    public Disclosure Limits { get; } = new(MostRounds: 1)
    {
        Sums = ["counts of events and sums of times at risk, in intervals of time"],
    };

    public Step? NextStep(State state) =>
        state.Sums > 0 ? null : new SumStep("baseline", planIn(state), new Questionnaire([Ask(state)]));

    public State Fold(State state, OpenSum sum) =>
        state.With(Ask(state).Read(sum.Totals.AsSpan(), planIn(state).MinimumCount));

    public JobResult Finish(State state, JobResult result) =>
        result.AddToModel("baseline", state.Find<Baseline>()!.ToJson());

    private BaselineQuestion Ask(State state)
    {
        var plan = planIn(state);
        var weights = state.Weights.As(plan.Model.Layout).Parameters;
        return new BaselineQuestion(Preparation.Of(plan.Model), [.. weights]) { Wanted = plan.Evaluation.Horizon };
    }
}
