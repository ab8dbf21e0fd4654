using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;

namespace FedActors.Simulation.Federation;

/// <summary>Behaves like another analysis. A simulation adds to its records and its result, never to its questions.
/// </summary>
internal abstract class ForwardingAnalysis(IAnalysis inner) : IAnalysis
{
    public AnalysisLimits Limits => inner.Limits;

    public MaxVectorLengths MaxVectorLengths => inner.MaxVectorLengths;

    public IJobModel? Model => inner.Model;

    public IWarmStart? WarmStart => inner.WarmStart;

    public IEnumerable<Fault> FindFaults(int hospitals) => inner.FindFaults(hospitals);

    public AnalysisState Start(AnalysisState before) => inner.Start(before);

    public Step? NextStep(AnalysisState state) => inner.NextStep(state);

    public virtual AnalysisState Update(AnalysisState state, DecryptedSum sum) => inner.Update(state, sum);

    public AnalysisState EndEarly(AnalysisState state) => inner.EndEarly(state);

    public JobResult Finish(AnalysisState state, JobResult result) => inner.Finish(state, result);

    public virtual JobResult Review(AnalysisState state, JobResult result, IReadOnlyList<RoundRecord> rounds) =>
        inner.Review(state, result, rounds);
}
