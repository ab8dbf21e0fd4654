using FedActors.Core.Privacy;
using FedActors.Core.Steps;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Policy;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Agent;

/// <summary>The phase of a hospital in its current round.</summary>
public enum ParticipationPhase
{
    Idle = 0,
    Training = 1,

    /// <summary>The encoded update is ready. The hospital sends it as often as the hub asks.</summary>
    Ready = 2,

    /// <summary>The hospital told the hub that no update will come.</summary>
    Declined = 3,
}

/// <summary>
/// What a hospital knows about itself when an offer comes. It includes no number of patients and no patient's values,
/// because a refusal must not reveal them.
/// </summary>
/// <param name="Round">The round that the hospital has derived from the offer; null if it could not.</param>
/// <param name="Policy">The data officer's rules. Null if there are none; the hospital then takes part in no job with
/// noise.</param>
/// <param name="Misfit">Why no round follows from the offer; null if one does, or if the state did not arrive.</param>
/// <param name="Masked">The last round and attempt of the job for which the hospital masked an update, from its
/// journal.</param>
/// <param name="PatientId">The column that says which patient a row belongs to; null if each row is a patient.</param>
public readonly record struct HospitalFacts(
    RoundTask? Round, HospitalPolicy? Policy = null, Fault? Misfit = null, string? PatientId = null,
    (long Round, int Attempt) Masked = default)
{
    /// <summary>For a hospital without a policy: which sums without noise it takes part in.</summary>
    public WithoutNoise WithoutNoise { get; init; } = WithoutNoise.AnyHospitals;

    /// <summary>Whether a simulation adds the hospital's vector without masks. Such a sum needs no third hospital.
    /// </summary>
    public bool IsUnmasked { get; init; }

    /// <summary>Why the hospital's studies do not allow the offer; null if they do.</summary>
    public StudyProtocol.Answer? Unapproved { get; init; }

    /// <summary>For a hospital without a policy: limits on the settings that shape an update. Null means no
    /// limits.</summary>
    public UpdateLimits? Updates { get; init; }
}

/// <summary>A hospital's part in a job. It decides how the hospital answers an offer. It is a value type because
/// thousands of simulated hospitals change it three times per round.</summary>
public readonly record struct ParticipationState
{
    // A hospital limits the attempts at a round, because each attempt can give the hub another sum of the same updates.
    // Attempt numbers keep counting when a job is submitted again. So the limit allows for several submissions.
    private const int Submissions = 10;
    private const int MostAttempts = 1000;

    private ParticipationState(HospitalId hospital) => Hospital = hospital;

    public static ParticipationState Create(HospitalId hospital) => new(hospital);

    public HospitalId Hospital { get; }

    public ParticipationPhase Phase { get; private init; } = ParticipationPhase.Idle;

    /// <summary>The current round, or the last one.</summary>
    public RoundId? Round { get; private init; }

    /// <summary>Decides what to do about an offer.</summary>
    public OfferAnswer Answer(RoundProtocol.RoundOffered offer, HospitalFacts facts)
    {
        if (((long)offer.Id.Round, offer.Id.Attempt).CompareTo(facts.Masked) < 0)
            return new OfferAnswer.Behind($"It masked for round {facts.Masked.Round} of this job already.");
        if (Round is not null && Round.Job == offer.Id.Job)
        {
            var order = (offer.Id.Round, offer.Id.Attempt).CompareTo((Round.Round, Round.Attempt));
            if (order < 0)
                return new OfferAnswer.Behind($"It took part in round {Round.Round} of this job already.");
            if (order == 0 && Phase != ParticipationPhase.Idle)
                return new OfferAnswer.Known(Phase);
        }
        if (!HospitalSet.Holds(offer.Cohort, Hospital))
            return new OfferAnswer.NotInvited($"{offer.Id} does not invite {Hospital}.");
        return RefuseOffer(offer) ?? RefuseRound(offer, facts) ?? (OfferAnswer)OfferAnswer.Train.Instance;
    }

    private static OfferAnswer.Decline? RefuseOffer(RoundProtocol.RoundOffered offer)
    {
        // Otherwise one job could have two participations, and each could train on another model.
        var terms = offer.Job.Terms;
        if (offer.Id.Job != terms.FullName)
            return Refuse(SumFaults.SecaggPlanMismatch, "The round belongs to another job than the offer names.");

        var most = Math.Min((long)Submissions * terms.Cohort.Attempts, MostAttempts);
        if (offer.Id.Attempt > most)
            return Refuse(HospitalFaults.TooManyAttempts,
                $"This is attempt {offer.Id.Attempt} at the round. With cohort.attempts = "
                    + $"{terms.Cohort.Attempts}, this hospital takes part in at most {most}.");
        return null;
    }

    private static OfferAnswer.Decline? RefuseRound(RoundProtocol.RoundOffered offer, HospitalFacts facts)
    {
        if (facts.Unapproved is { } answer)
            return OfferAnswer.Decline.Unapproved(answer);
        if (facts.Misfit is { } misfit)
            return new OfferAnswer.Decline(DropReason.Refused, misfit.ToString(), misfit.Number);
        if (facts.Round is not { } round)
            return new OfferAnswer.Decline(DropReason.ModelUnavailable, $"The model {offer.Model} did not arrive.");

        if (RefuseByPolicy(round, facts) is { } refusal)
            return new OfferAnswer.Decline(DropReason.PrivacyRefused, refusal.ToString(), refusal.Number);
        if (RefuseFewHospitals(round, facts) is { } tooFew)
            return Refuse(tooFew.Number, $"{tooFew.What} {tooFew.Fix}", DropReason.PrivacyRefused);

        var invited = round.Cohort.Length;
        var least = round.Quorum.CountLeast(invited);
        if (!facts.IsUnmasked)
            least = Math.Max(least, Thresholds.LeastHospitals);
        if (invited < least)
            return Refuse(SumFaults.SecaggWeakParameters,
                $"{invited} hospitals are invited, and a secure sum of this job needs {least}.");

        var cap = round.Step.WeightCap;
        if (facts.Policy is { } policy && PolicyRules.CheckWeight(policy, cap).Refusal is not null)
            return Refuse(InputFaults.ValueOutOfRange,
                $"Its nominal-patients are more than job.secure-aggregation.weight-cap = {cap} allows.",
                DropReason.WeightAboveCap);
        if (round.Step.FindFault() is { } fault)
            return Refuse(fault.Number, fault.What);
        return null;
    }

    private static OfferAnswer.Decline Refuse(
        FaultNumber number, string what, DropReason reason = DropReason.Refused) =>
        new(reason, $"{number.Code()}: {what}", number);

    // The count is a total, so this refusal reveals nothing about this hospital. A simulation has no limits.
    private static Fault? RefuseFewHospitals(RoundTask round, HospitalFacts facts)
    {
        if (facts is { Policy: null, Updates: null })
            return null;
        var minimum = facts.Policy?.MinimumCohort ?? RemainingHospitals.UsualMinimum;
        return round.State.Find<RemainingHospitals>()?.Check(minimum);
    }

    private static PrivacyRefusal? RefuseByPolicy(RoundTask round, HospitalFacts facts)
    {
        var limits = facts.Policy is null ? facts.Updates : facts.Policy.Updates;
        if (PolicyRules.Refuse(round, facts.Policy, limits) is { } refusal)
            return refusal;

        var job = round.Run.Job;
        if (!job.HasNoise && facts is { Policy: null, WithoutNoise: WithoutNoise.Refuse })
            return new PrivacyRefusal.NoiseMissing();
        if (job.HasNoise && job.Privacy.PatientId is { } asked && asked != facts.PatientId)
            return new PrivacyRefusal.UnitMismatch(asked, facts.PatientId);
        return null;
    }

    /// <summary>Training for the round has begun.</summary>
    public ParticipationState Begin(RoundId round) => this with { Round = round, Phase = ParticipationPhase.Training };

    /// <summary>The update is encoded.</summary>
    public ParticipationState Ready() => this with { Phase = ParticipationPhase.Ready };

    /// <summary>No update will come in this attempt.</summary>
    public ParticipationState Decline(RoundId round) =>
        this with { Round = round, Phase = ParticipationPhase.Declined };

    /// <summary>The attempt is over, and its update is gone.</summary>
    public ParticipationState Close() => this with { Phase = ParticipationPhase.Idle };
}

/// <summary>A hospital's answer to an offer.</summary>
public abstract record OfferAnswer
{
    private OfferAnswer() { }

    public sealed record Train : OfferAnswer
    {
        public static Train Instance { get; } = new();
    }

    /// <param name="Number">The number of the fault that the detail describes; null if it has none.</param>
    public sealed record Decline(DropReason Reason, string Detail, FaultNumber? Number = null) : OfferAnswer
    {
        public static Decline Unapproved(StudyProtocol.Answer answer) =>
            new(DropReason.NotApproved, $"{answer}", answer.Number);
    }

    /// <summary>The hospital knows this offer: it continues, or it repeats its answer.</summary>
    public sealed record Known(ParticipationPhase Phase) : OfferAnswer;

    /// <summary>
    /// The offer is for an earlier round than this hospital's last one. Either the offer is late, and nobody waits for
    /// an answer. Or the hub's journal is older than this hospital's memory, and the hub must learn of this.
    /// </summary>
    public sealed record Behind(string Reason) : OfferAnswer;

    /// <summary>The offer does not invite this hospital. It sends no answer.</summary>
    public sealed record NotInvited(string Reason) : OfferAnswer;
}
