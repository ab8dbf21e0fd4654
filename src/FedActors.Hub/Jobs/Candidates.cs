using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Protocol.Identity;

namespace FedActors.Hub.Jobs;

/// <summary>The hospitals that a job may invite. The scheduler and the coordinator must agree on when a round can
/// begin. So both ask here.</summary>
/// <param name="Members">The job's hospitals that are members now, sorted.</param>
/// <param name="Absence">Why a hospital cannot take part now; null if it can.</param>
internal sealed record Candidates(
    ImmutableArray<HospitalId> Members, Consent Consent, ImmutableHashSet<HospitalId> Suspended,
    Func<HospitalId, string?> Absence)
{
    /// <summary>For a job that tolerates absent hospitals.</summary>
    public Invitation Invite(Quorum quorum, Lottery lottery)
    {
        if (Consent.NeedsAll)
            return Invitation.InviteStudy(Consent.Hospitals, Absence);
        return Invitation.Invite(quorum, lottery, Members, Absence);
    }

    /// <summary>For an exact job. It takes all hospitals that are not suspended and have not refused.</summary>
    /// <param name="first">The hospitals of the job's first sum; empty before that sum.</param>
    public Invitation InviteAll(Quorum quorum, ImmutableArray<HospitalId> first)
    {
        if (Consent.NeedsAll && (first.IsEmpty || first.SequenceEqual(Consent.Hospitals)))
            return Invitation.InviteStudy(Consent.Hospitals, Absence);
        if (!first.IsEmpty)
            return Invitation.InviteAll(quorum, first, Absence);
        var willing = Members.RemoveAll(Suspended.Contains).RemoveRange(Consent.Refusing);
        // If these are too few, the other message names the hospitals that are missing.
        return Invitation.Invite(quorum, Lottery.None, willing, _ => null) is Invitation.Ready
            ? Invitation.InviteAll(quorum, willing, Absence)
            : Invitation.InviteAll(quorum, Members, Absence);
    }
}
