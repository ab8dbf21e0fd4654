using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Policy;

/// <summary>
/// A hospital's limits on what a job may compute and publish, which apply with or without a policy file.
/// </summary>
/// <param name="Training">The limits on the settings that shape an update.</param>
public sealed record UpdateLimits(IModelLimits Training)
{
    /// <summary>The highest level of a study that the officer can approve.</summary>
    public AccessLevel MaximumAccess { get; init; } = AccessLevel.Private;

    /// <summary>A smaller <see cref="StudyPlan.MinimumCount"/> needs <see cref="AccessLevel.Trusted"/>.</summary>
    public long MinimumCount { get; init; } = StudyPlan.DefaultMinimumCount;

    /// <summary>The largest <see cref="AnalysisLimits.MaxCells"/>.</summary>
    public long MaximumCells { get; init; } = 10_000;

    /// <summary>The smallest <see cref="AnalysisLimits.PatientsPerCoefficient"/>.</summary>
    public long PatientsPerCoefficient { get; init; } = 3;

    /// <summary>The most bytes that the files of one author's unapproved jobs may occupy.</summary>
    public long MaximumUnapprovedFiles { get; init; }

    /// <summary>FA-8132 if a study with these jobs needs more than <see cref="MaximumAccess"/>; otherwise
    /// null.</summary>
    public Fault? CheckAccess(StudyPlan study, IEnumerable<StudyJob> jobs) =>
        StudyAccess.Derive(study, jobs, MinimumCount).Check(MaximumAccess);
}
