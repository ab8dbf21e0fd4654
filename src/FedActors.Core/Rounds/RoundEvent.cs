using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.SecureAggregation;

namespace FedActors.Core.Rounds;

/// <summary>An event in a round's journal. New kinds may be added; existing kinds never change.</summary>
public abstract record RoundEvent(DateTimeOffset At)
{
    /// <summary>
    /// The cohort is invited to train from <paramref name="Model"/>. Updates count until <paramref name="Deadline"/>.
    /// </summary>
    public sealed record Opened(
        DateTimeOffset At, RoundId Id, Digest PlanHash, Digest Model, ImmutableArray<HospitalId> Cohort,
        DateTimeOffset Deadline) : RoundEvent(At);

    /// <summary>U1: the session has exactly these keys. The hub may now send them to the hospitals.</summary>
    public sealed record KeysFixed(DateTimeOffset At, AggregationEvent.KeysFixed Keys) : RoundEvent(At);

    /// <summary>U2: exactly these hospitals shared their secrets.</summary>
    public sealed record SharesFixed(DateTimeOffset At, AggregationEvent.SharesFixed Shares) : RoundEvent(At);

    /// <summary>U3: the accumulator holds exactly these updates. Its bytes are durable under
    /// <paramref name="Accumulator"/>. The attempt cannot open a sum over another set.</summary>
    public sealed record SurvivorSetFixed(
        DateTimeOffset At, ImmutableArray<HospitalId> Survivors, ImmutableArray<Dropout> Dropped, Digest Accumulator,
        long BytesUp) : RoundEvent(At);

    /// <summary>The attempt ended without a sum.</summary>
    public sealed record Aborted(DateTimeOffset At, FaultNumber Number, string Reason, ImmutableArray<Dropout> Dropped)
        : RoundEvent(At);
}

/// <summary>A hospital that is not in a round's sum, with the phase and the reason.</summary>
public sealed record Dropout(HospitalId Hospital, RoundPhase Phase, DropReason Reason, string Detail)
{
    /// <inheritdoc cref="RoundProtocol.Declined.Number"/>
    public FaultNumber? Number { get; init; }

    /// <summary>Says only that the hospital is not in the sum.</summary>
    public static Dropout WithoutReason(HospitalId hospital) => new(hospital, RoundPhase.Commit, DropReason.Silent, "");

    /// <summary>Whether the hospital's own rules or data do not allow the job.</summary>
    public bool IsRefusal =>
        Reason is DropReason.Refused or DropReason.PrivacyRefused or DropReason.WeightAboveCap
            or DropReason.NotApproved;

    /// <summary>Whether officer, policy or ledger refused. Only a person at the hospital can change that answer, so
    /// later rounds do not ask. Data, programs and pending approvals are checked again in each round.</summary>
    public bool IsLasting => Reason switch
    {
        DropReason.Refused => Number == FaultNumber.SecureSumsRequired,
        DropReason.NotApproved =>
            Number is FaultNumber.ApprovalRefused or FaultNumber.StudyEnded or FaultNumber.JobRunsOnce,
        _ => IsRefusal && Number != FaultNumber.LedgerUnavailable,
    };
}
