using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Hospital.Releases;
using FedActors.Hospital.Site;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>
/// Restricts the hub's choice of hospitals and attempt kind, so that it cannot obtain two sums that differ by a single
/// vector unless the officer has approved the trusted access level. See SecureAggregation.md, "Offer".
/// </summary>
internal static class OfferRules
{
    /// <summary>Why the hospital masks no vector for this offer; null if it does.</summary>
    /// <param name="study">The study's hospitals, sorted.</param>
    public static RoundRefusal? Check(
        RoundOffer offer, RoundTask round, LastRelease last, SignedJob job, ImmutableArray<HospitalId> study)
    {
        if (CheckHospitals(offer, job, study) is { } refusal)
            return refusal;
        var min = Math.Max(round.Thresholds.MinSurvivors, Thresholds.MinHospitals);
        if (offer.Invited.Length < min)
            return Weak($"{offer.Invited.Length} hospitals are invited, and a secure sum of this job needs {min}.");
        if (round.HasFixedEncoding && !job.NeedsAll
            && offer.Participants.Length > round.Quorum.Participation.CountInvited(study.Length))
            return Weak("The aggregation has more participants than the job invites.");
        if (round.Overflows())
            return RoundRefusal.Of(
                DropReason.Refused, SumFaults.SecaggOverflow, "The sum of these vectors could overflow.");
        // With differential privacy, each attempt has a new vector and a new charge.
        return job.Outline.HasNoise ? null : CheckState(offer, round, last);
    }

    /// <summary>The rules that hold for the offer of every sum, also of one that the hospital has missed.</summary>
    /// <inheritdoc cref="Check" path="/param"/>
    public static RoundRefusal? CheckHospitals(RoundOffer offer, SignedJob job, ImmutableArray<HospitalId> study)
    {
        if (!HospitalSet.IsSortedSubset(offer.Participants, study)
            || !HospitalSet.IsSortedSubset(offer.Invited, offer.Participants))
            return RoundRefusal.Of(DropReason.NotApproved, JobFaults.OfferNotSigned,
                "The offer invites hospitals that are not in the study.");
        if (job.NeedsAll && offer.Invited.Length < study.Length)
            return RoundRefusal.Of(DropReason.NotApproved, JobFaults.SameHospitalsOnly,
                "Every sum of this job must include all hospitals of the study.");
        if (job.HasFixedHospitals && (offer.IsGuarded || offer.Invited.Length < offer.Participants.Length))
            return Weak("The job allows no dropouts.");
        return null;
    }

    private static RoundRefusal? CheckState(RoundOffer offer, RoundTask round, LastRelease last)
    {
        if (last.Round != offer.Id.Round || last.State is null || last.State == $"{round.State.Hash}")
            return null;
        return RoundRefusal.Of(DropReason.Refused, SumFaults.SecaggPlanMismatch,
            "The hospital has already answered this aggregation from a different state.");
    }

    private static RoundRefusal Weak(string what) =>
        RoundRefusal.Of(DropReason.Refused, SumFaults.SecaggWeakParameters, what);
}
