using FedActors.Core.Results;
using FedActors.Core.Steps;

namespace FedActors.Statistics.NoisySums;

/// <summary>A part of a job that runs only if earlier sums call for it.</summary>
/// <param name="isNeeded">Its answer must not change once the job has reached this part.</param>
internal sealed class OptionalStage(IAnalysis stage, Func<AnalysisState, bool> isNeeded) : IAnalysis
{
    public AnalysisLimits Limits => stage.Limits;

    public MaxVectorLengths MaxVectorLengths => stage.MaxVectorLengths;

    public static IEnumerable<IAnalysis> Wrap(IEnumerable<IAnalysis> stages, Func<AnalysisState, bool> isNeeded) =>
        stages.Select(stage => new OptionalStage(stage, isNeeded));

    public AnalysisState Start(AnalysisState before) => isNeeded(before) ? stage.Start(before) : before;

    public Step? NextStep(AnalysisState state) => isNeeded(state) ? stage.NextStep(state) : null;

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) => stage.Update(state, sum);

    public JobResult Finish(AnalysisState state, JobResult result) =>
        isNeeded(state) ? stage.Finish(state, result) : result;
}
