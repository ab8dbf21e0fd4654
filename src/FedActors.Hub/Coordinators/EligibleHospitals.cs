using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Coordinators;

/// <summary>
/// Determines which hospitals a job may invite. The scheduler and the coordinator both use it, because they must agree
/// on when a round can start.
/// </summary>
/// <param name="Members">The job's hospitals that are members now, sorted.</param>
/// <param name="Absence">Why a hospital cannot take part now; null if it can.</param>
internal sealed record EligibleHospitals(
    ImmutableArray<HospitalId> Members, JobApprovals Approvals, ImmutableHashSet<HospitalId> Suspended,
    Func<HospitalId, string?> Absence)
{
    /// <summary>Whether the round is the first of a job that <see cref="ParticipationRules.StartsWithAll"/>.</summary>
    public bool AwaitsAll { get; init; }

    /// <summary>The participants of a round.</summary>
    /// <param name="draw">As <see cref="RoundOffer.Draw"/>.</param>
    /// <param name="first">The hospitals of an exact job's first sum; empty before that sum.</param>
    public Invitation Invite(SignedJob job, int draw, ImmutableArray<HospitalId> first)
    {
        if (job.NeedsAll)
            return Invitation.InviteStudy(Approvals.Hospitals, Absence);
        if (AwaitsAll && Invitation.AwaitAll(Members, Absence) is { } blocked)
            return blocked;
        var quorum = draw == 0 ? job.Quorum.InvitingAll() : job.Quorum;
        if (job.Outline.IsExact)
            return first.IsEmpty ? InviteWilling(quorum) : Invitation.InviteAll(quorum, first, Absence);
        return Invitation.Invite(quorum, new HospitalSampler(job.Terms.Seed, draw), Members, Absence);
    }

    // An exact job takes all hospitals that are not suspended and have not refused.
    private Invitation InviteWilling(Quorum quorum)
    {
        var willing = Members.RemoveAll(Suspended.Contains).RemoveRange(Approvals.Refusing);
        // If these are too few, the other message names the hospitals that are missing.
        return Invitation.Invite(quorum, HospitalSampler.None, willing, _ => null) is Invitation.Complete
            ? Invitation.InviteAll(quorum, willing, Absence)
            : Invitation.InviteAll(quorum, Members, Absence);
    }
}
