using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Text;

namespace FedActors.Protocol.Messages;

/// <summary>
/// A hospital that is missing from a round's sum, with the phase in which it dropped out and the reason.
/// </summary>
public sealed record Dropout(HospitalId Hospital, RoundPhase Phase, DropReason Reason, string Detail)
{
    /// <inheritdoc cref="RoundProtocol.Declined.Number"/>
    public FaultNumber? Number { get; init; }

    public static Dropout Of(RoundProtocol.Declined declined, RoundPhase phase) =>
        new(declined.Hospital, phase, declined.Reason,
            UntrustedText.Sanitize(declined.Detail))
        { Number = declined.Number };

    /// <param name="why">The reason, such as "suspended". Null means offline.</param>
    public static Dropout NotAsked(HospitalId hospital, RoundPhase phase, string? why) =>
        new(hospital, phase, DropReason.Silent, $"It was not invited ({why ?? "offline"}).");

    /// <summary>Says only that the hospital is not in the sum.</summary>
    public static Dropout WithoutReason(HospitalId hospital) => new(hospital, RoundPhase.Commit, DropReason.Silent, "");

    /// <summary>Says what happened. The hub's own observation of a silent hospital needs no introduction.</summary>
    public string Describe() =>
        Reason == DropReason.Silent && Detail.Length > 0
            ? Detail
            : $"{RoundDescriptions.Describe(Reason).What} {Detail}".TrimEnd();

    /// <summary>Whether the hospital's own rules or data do not allow the job, or it cannot follow the job.</summary>
    public bool IsRefusal => LacksApproval
        || Reason is DropReason.Refused or DropReason.PrivacyRefused or DropReason.WeightAboveCap
            or DropReason.CannotCatchUp or DropReason.ReserveSpent;

    /// <summary>Whether the hospital has lost the job's keys, which exist only in its memory.</summary>
    public bool WasRestarted => Reason == DropReason.NeedsKeys && Number == SumFaults.SecaggSecretsLost;

    /// <summary>Whether the job has no approval at the hospital now.</summary>
    public bool LacksApproval => Reason is DropReason.NotApproved or DropReason.ApprovalPending;

    /// <summary>Whether officer, policy or ledger refused. Only a person at the hospital can change that answer, so
    /// later rounds do not ask. Data, programs and pending approvals are checked again in each round.</summary>
    public bool IsLasting => Reason switch
    {
        DropReason.Refused or DropReason.ApprovalPending => false,
        DropReason.NotApproved =>
            Number is { } number
                && number.IsAnyOf(StudyFaults.ApprovalRefused, StudyFaults.StudyEnded, StudyFaults.JobRunsOnce),
        _ => IsRefusal && Number != StudyFaults.LedgerUnavailable,
    };
}
