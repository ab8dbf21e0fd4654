using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;

namespace FedActors.TestKit;

/// <summary>Ends a job after a number of sums. Until then, it has the states of the given analysis.</summary>
public sealed class StoppedAnalysis(IAnalysis analysis, int sums) : IAnalysis
{
    public Disclosure Limits => analysis.Limits;

    public IJobModel? Model => analysis.Model;

    public State Start(State before) => analysis.Start(before);

    public Step? NextStep(State state)
    {
        if (state.Sums == sums)
            throw new FaultException(new Fault(JobFaults.JobFailed, "The test stops the job.", "", ""));
        return analysis.NextStep(state);
    }

    public State Fold(State state, OpenSum sum) => analysis.Fold(state, sum);

    public JobResult Finish(State state, JobResult result) => analysis.Finish(state, result);
}
