using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;

namespace FedActors.Simulation.Federation;

/// <summary>Behaves like another analysis. A simulation adds to its records and its result, never to its questions.
/// </summary>
internal abstract class ForwardingAnalysis(IAnalysis inner) : IAnalysis
{
    public Disclosure Limits => inner.Limits;

    public VectorLengths Longest => inner.Longest;

    public IJobModel? Model => inner.Model;

    public IHeir? Heir => inner.Heir;

    public IEnumerable<Fault> FindFaults(int hospitals) => inner.FindFaults(hospitals);

    public State Start(State before) => inner.Start(before);

    public Step? NextStep(State state) => inner.NextStep(state);

    public virtual State Update(State state, OpenSum sum) => inner.Update(state, sum);

    public JobResult Finish(State state, JobResult result) => inner.Finish(state, result);

    public virtual JobResult Review(State state, JobResult result, IReadOnlyList<RoundRecord> rounds) =>
        inner.Review(state, result, rounds);
}
