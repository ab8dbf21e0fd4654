using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Approvals;

/// <summary>Where the profile of one dataset stands at a hospital.</summary>
/// <param name="Released">The newest profile; null if there is none.</param>
/// <param name="Pending">The approval that is not carried out yet; null if there is none.</param>
/// <param name="Failure">Why the last approval released nothing; otherwise null.</param>
public sealed record ProfileEntry(DatasetProfile? Released, StudyEvent.ProfileApproved? Pending, Fault? Failure)
{
    public static ProfileEntry None { get; } = new(Released: null, Pending: null, Failure: null);

    /// <summary>How often an officer has approved a profile.</summary>
    public int Approvals { get; private init; }

    internal ProfileEntry Approve(StudyEvent.ProfileApproved approval) =>
        this with { Pending = approval, Failure = null, Approvals = Approvals + 1 };

    internal ProfileEntry Finish(StudyEvent.ProfileFinished outcome) =>
        this with { Released = outcome.Profile ?? Released, Pending = null, Failure = outcome.Failure };
}
