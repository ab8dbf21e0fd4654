using System.Collections.Immutable;
using FedActors.Protocol.Text;

namespace FedActors.Core.Studies;

/// <summary>One feature of a study, and the access level that it needs.</summary>
/// <param name="Jobs">The names of the jobs that have the feature. Empty if only the study's keys cause it.</param>
public sealed record AccessRequirement(AccessFeature Feature, ImmutableArray<string> Jobs)
{
    private const int MaxJobsShown = 3;

    public AccessLevel Level => Feature == AccessFeature.ExactJob ? AccessLevel.Planned : AccessLevel.Trusted;

    /// <summary>What the researcher can do to avoid the feature, in a sentence.</summary>
    public string Remedy => Feature switch
    {
        AccessFeature.ExactJob => "Add noise with job.privacy.",
        AccessFeature.Exploring => "Remove explore, and plan the jobs.",
        AccessFeature.TrainingWithoutNoise => "Add noise with job.privacy, or use the exact fit of a regression.",
        AccessFeature.MissingHospitals =>
            "Without differential privacy, remove participation.minimum and participation.fraction.",
        AccessFeature.Script => "Provide the model as a PyTorch network, which contains no code.",
        AccessFeature.CustomAnalysis => "Use a built-in analysis, or a SumAnalysis with job.privacy.",
        _ => "Raise minimum-count.",
    };

    private string Name => Feature switch
    {
        AccessFeature.ExactJob => "results without differential privacy",
        AccessFeature.Exploring => "exploratory jobs without differential privacy",
        AccessFeature.TrainingWithoutNoise => "training by gradient steps without differential privacy",
        AccessFeature.MissingHospitals => "exact sums that may lack a hospital",
        AccessFeature.Script => "a researcher's script",
        AccessFeature.CustomAnalysis => "an analysis that is not part of FedActors",
        _ => "a minimum-count below the policy's",
    };

    /// <summary>The feature and its first jobs, as a part of a sentence.</summary>
    public override string ToString() => Jobs.IsEmpty ? Name : $"{Name} (job {TruncatedList.Of(Jobs, MaxJobsShown)})";
}
