using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Releases;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Sessions;

/// <summary>The hub chooses the hospitals and the kind of an attempt. These rules limit its choice, so that it cannot
/// get two sums whose difference is a single vector. See BlindSums.md, "Offer".</summary>
public static class OfferRules
{
    // Each attempt can give the hub another sum of the same vectors. A job that is submitted again goes on with the
    // same round. So the limit allows for several submissions.
    private const int Submissions = 10;
    private const int MostAttempts = 1000;

    /// <summary>Why the hospital masks no vector for this offer; null if it does.</summary>
    /// <param name="study">The study's hospitals, sorted.</param>
    public static Objection? Check(
        Offer offer, RoundTask round, LastRelease last, SignedJob job, ImmutableArray<HospitalId> study)
    {
        if (CheckHospitals(offer, job, study) is { } objection)
            return objection;
        var least = Math.Max(round.Thresholds.MinSurvivors, Thresholds.LeastHospitals);
        if (offer.Invited.Length < least)
            return Weak($"{offer.Invited.Length} hospitals are invited, and a secure sum of this job needs {least}.");
        if (round.KeepsCode && !job.NeedsAll && offer.Cohort.Length > round.Quorum.Cohort.CountInvited(study.Length))
            return Weak("The cohort has more hospitals than the job invites.");
        if (round.Overflows())
            return Objection.Of(DropReason.Refused, SumFaults.SecaggOverflow, "The sum of these vectors could wrap.");
        // With noise, each attempt has a new vector and a new charge.
        return job.Outline.HasNoise ? null : CheckRepetition(offer, round, last, job);
    }

    /// <summary>The rules that hold for the offer of every sum, also of one that the hospital has missed.</summary>
    /// <inheritdoc cref="Check" path="/param"/>
    public static Objection? CheckHospitals(Offer offer, SignedJob job, ImmutableArray<HospitalId> study)
    {
        if (!HospitalSet.IsSortedSubset(offer.Cohort, study)
            || !HospitalSet.IsSortedSubset(offer.Invited, offer.Cohort))
            return Objection.Of(DropReason.NotApproved, JobFaults.OfferNotSigned,
                "The offer invites hospitals that are not in the study.");
        if (job.NeedsAll && offer.Invited.Length < study.Length)
            return Objection.Of(DropReason.NotApproved, JobFaults.SameHospitalsOnly,
                "Every sum of this job must hold all hospitals of the study.");
        if (job.HasFixedHospitals && (offer.IsGuarded || offer.Invited.Length < offer.Cohort.Length))
            return Weak("The job allows no dropouts.");
        return null;
    }

    private static Objection? CheckRepetition(Offer offer, RoundTask round, LastRelease last, SignedJob job)
    {
        var isRepeated = last.Round == offer.Id.Round;
        if (isRepeated && last.State is { } state && state != $"{round.State.Hash}")
            return Objection.Of(DropReason.Refused, SumFaults.SecaggPlanMismatch,
                "The hospital has answered this round for another state.");
        var attempts = job.Job.Terms.Cohort.Attempts;
        var most = Math.Min((long)Submissions * attempts, MostAttempts);
        if (isRepeated && last.Vectors >= most && !job.HasFixedHospitals)
            return Objection.Of(DropReason.Refused, HospitalFaults.TooManyAttempts,
                $"With cohort.attempts = {attempts}, this hospital answers a round at most {most} times.");

        // A hospital that has spoilt the tag can read that sum.
        if (last.RejectedRound == offer.Id.Round)
            return !offer.IsGuarded && offer.Invited.SequenceEqual(last.RejectedHospitals)
                ? null
                : Weak("This round has had a sum. It can only be repeated with the same hospitals.");
        // A hospital that withholds its upload can read the sum of a failed direct attempt, with the hub's help.
        if (!offer.IsGuarded && job.ChooseQuorum(offer.Cohort).AllowsDropouts(offer.Cohort))
            return Weak("Without noise, an attempt that may lose hospitals must be guarded.");
        return null;
    }

    private static Objection Weak(string what) =>
        Objection.Of(DropReason.Refused, SumFaults.SecaggWeakParameters, what);
}
