using FedActors.Core.Privacy.Ledgers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Site;

/// <summary>Why a hospital is withdrawing from an attempt.</summary>
/// <param name="Detail">Whole sentences. They hold no patient's value.</param>
/// <param name="Number">The number of the fault that the detail describes; null if it has none.</param>
public sealed record RoundRefusal(DropReason Reason, string Detail, FaultNumber? Number = null)
{
    /// <inheritdoc cref="RoundProtocol.Declined.Subject"/>
    public int Subject { get; init; }

    /// <inheritdoc cref="RoundProtocol.Declined.Ledger"/>
    public SignedLedgerHead? Ledger { get; init; }

    /// <summary>The refusal with its number in front of its sentences.</summary>
    public static RoundRefusal Of(DropReason reason, FaultNumber number, string what) =>
        new(reason, $"{number.Code()}: {what}", number);

    public static RoundRefusal Of(PrivacyRefusal refusal) =>
        new(DropReason.PrivacyRefused, $"{refusal}", refusal.Number);

    public static RoundRefusal Of(Fault fault) => new(DropReason.Refused, $"{fault}", fault.Number);

    public static RoundRefusal Unapproved(StudyProtocol.RequestVerdict answer)
    {
        var reason = answer.Verdict == Verdict.Pending ? DropReason.ApprovalPending : DropReason.NotApproved;
        return new RoundRefusal(reason, $"{answer}", answer.Number);
    }

    public RoundProtocol.Declined ToMessage(RoundId id, HospitalId hospital) =>
        new(id, hospital, Reason, Detail) { Number = Number, Subject = Subject, Ledger = Ledger };
}

/// <summary>Aborts the handling of a hub message with a <see cref="Site.RoundRefusal"/>.</summary>
public sealed class RoundRefusedException(RoundRefusal roundRefusal) : Exception(roundRefusal.Detail)
{
    /// <inheritdoc cref="RoundRefusal.Of(DropReason, FaultNumber, string)"/>
    public RoundRefusedException(DropReason reason, FaultNumber number, string what)
        : this(RoundRefusal.Of(reason, number, what))
    {
    }

    public RoundRefusal Refusal => roundRefusal;
}
