using FedActors.Analyses.Describe;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Training;
using FedActors.Core.Settings;

namespace FedActors.Client.JobFiles;

/// <summary>The columns that a job lists in its keys <c>inputs</c>, <c>target</c> and <c>by</c>. They are known before
/// the job has a dictionary.</summary>
public static class WantedColumns
{
    /// <summary>Null if the job's analysis finds its columns elsewhere, as in a formula.</summary>
    public static Preparation? Find(JobContext job) => job.Settings.Analysis switch
    {
        TrainKind.Key => new TrainKind().ReadSettings(job).ToPreparation(),
        DescribeKind.Key => new DescribeKind().ReadSettings(job).ToPreparation(),
        _ => null,
    };
}
