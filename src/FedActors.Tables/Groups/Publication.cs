using FedActors.Core.Results;
using FedActors.Core.Steps;

namespace FedActors.Tables.Groups;

/// <summary>A part of a job that asks nothing. It only publishes what other parts have found.</summary>
public sealed class Publication(Disclosure limits, Func<State, JobResult, JobResult> publish) : IAnalysis
{
    public Disclosure Limits => limits;

    public Step? NextStep(State state) => null;

    public State Update(State state, OpenSum sum) => state;

    public JobResult Finish(State state, JobResult result) => publish(state, result);
}
