using System.Collections.Immutable;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Protocol.SecureSum;

/// <summary>A hospital's decision about a message of the coordinator.</summary>
public abstract record MaskingDecision
{
    /// <summary>The message is accepted.</summary>
    /// <param name="Journal">The event to journal before anything is sent; none if a stored answer is repeated.</param>
    /// <param name="Send">The messages for the coordinator, in this order.</param>
    public sealed record Accepted(ImmutableArray<MaskingEvent> Journal, ImmutableArray<FromHospital> Send)
        : MaskingDecision;

    /// <summary>The message is refused. The session does not change, unless <paramref name="Ends"/> is true.</summary>
    /// <param name="Why">Code, culprit and sentence.</param>
    /// <param name="Ends">Whether the session is over for this hospital. Its secrets are wiped, and it gives no new
    /// answers.</param>
    /// <param name="Send">The message that tells the coordinator; null if the refused message could come from
    /// anyone.</param>
    public sealed record Rejected(Refusal Why, bool Ends, Withdrawal? Send) : MaskingDecision;
}

/// <summary>What a hospital knows about a round, independently of the coordinator.</summary>
/// <param name="Model">SHA-256 of the model bytes that it received.</param>
/// <param name="Task">Hash of the plan it approved.</param>
/// <param name="PreviousSum">Hash of the sum from which it computed this model; null if there was none (first round, or
/// absent).</param>
/// <param name="Ledger">The head of its privacy ledger, which the other hospitals remember; null in a job without
/// noise.</param>
public sealed record LocalView(
    Identity.Digest Model, Identity.Digest Task, Identity.Digest? PreviousSum, SignedLedgerHead? Ledger = null);

/// <summary>The phase of a session at a hospital.</summary>
public enum MaskingPhase
{
    /// <summary>There is no session yet.</summary>
    Idle = 0,

    /// <summary>The keys were sent.</summary>
    Advertised = 1,

    /// <summary>The sealed shares were sent.</summary>
    Shared = 2,

    /// <summary>The update is masked.</summary>
    Masked = 3,

    /// <summary>The survivor set is signed.</summary>
    Signed = 4,

    /// <summary>The shares for unmasking were released.</summary>
    Released = 5,

    /// <summary>The session is over because of a result, an abort or a refusal.</summary>
    Ended = 6,
}
