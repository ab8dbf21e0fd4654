using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Studies;

namespace FedActors.Simulation.Federation;

/// <summary>
/// A hospital takes the model that a job starts from out of its own files. A simulation takes it from another folder.
/// So the job brings the weights itself, and this class shows the analysis the job as a hospital would complete it.
/// </summary>
internal sealed class WarmStartModel(IAnalysis inner, string earlier) : ForwardingAnalysis(inner)
{
    /// <summary>The job as it is submitted.</summary>
    /// <param name="job">With the start that a hospital would add.</param>
    public static JobContext AttachWeights(JobContext job)
    {
        if (job.Start.Weights is not { } weights)
            return job;
        // No file travels within one process, so its size does not matter.
        var terms = job.Terms.Attach(new AttachedFile(AttachedFile.Start, weights, Bytes: 0));
        return job with { Terms = terms with { StartFrom = null }, Start = JobStart.None };
    }

    /// <summary>Builds the analysis of the submitted job.</summary>
    /// <inheritdoc cref="AttachWeights" path="/param"/>
    public static AnalysisFactory Continue(JobContext job, AnalysisFactory analyses)
    {
        if (job.Start.Weights is null)
            return analyses;
        return submitted =>
        {
            var completed = submitted with
            {
                Terms = submitted.Terms with { StartFrom = job.Terms.StartFrom, Files = job.Terms.Files },
                Start = job.Start with { NominalPatients = submitted.Start.NominalPatients },
            };
            return new WarmStartModel(analyses(completed), job.Terms.StartFrom!);
        };
    }

    public override JobResult Review(AnalysisState state, JobResult result, IReadOnlyList<RoundRecord> rounds)
    {
        var reviewed = base.Review(state, result, rounds);
        if (reviewed.Privacy.Epsilon is null)
            return reviewed;
        var caveat = $"Epsilon does not cover the model of '{earlier}', from which this job started.";
        return reviewed with { Privacy = reviewed.Privacy with { Caveat = caveat } };
    }
}
