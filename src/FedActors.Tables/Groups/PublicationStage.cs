using FedActors.Core.Results;
using FedActors.Core.Steps;

namespace FedActors.Tables.Groups;

/// <summary>A part of a job that asks nothing. It only publishes what other parts have found.</summary>
public sealed class PublicationStage(AnalysisLimits limits, Func<AnalysisState, JobResult, JobResult> publish)
    : IAnalysis
{
    public AnalysisLimits Limits => limits;

    public Step? NextStep(AnalysisState state) => null;

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) => state;

    public JobResult Finish(AnalysisState state, JobResult result) => publish(state, result);
}
