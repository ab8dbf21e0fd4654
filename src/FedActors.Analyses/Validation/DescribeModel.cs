using FedActors.Core.Jobs;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Validation;

/// <summary>Asks nothing. Puts the model's inputs and target into the result, so that it can be applied.</summary>
/// <param name="planIn">The job with its inputs decided.</param>
public sealed class DescribeModel(Func<State, JobPlan> planIn) : IAnalysis
{
    public Disclosure Limits { get; } = new(MostRounds: 0);

    public Step? NextStep(State state) => null;

    public State Fold(State state, OpenSum sum) => state;

    public JobResult Finish(State state, JobResult result) => result.WithModel(planIn(state));
}
