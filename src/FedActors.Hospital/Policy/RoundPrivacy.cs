using System.Collections.Immutable;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Steps;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Policy;

/// <summary>A hospital's privacy ledger and noise for a differentially private job.</summary>
/// <param name="Limit">The policy's budget for all jobs together.</param>
/// <param name="Clock">Dates the ledger's records.</param>
/// <param name="OwnKey">Verifies the heads that the hospital signed.</param>
public sealed record RoundPrivacy(
    IStoredLedger Ledger, PrivacyBudget Limit, NoiseSource Noise, TimeProvider Clock, SigningPublicKey OwnKey)
{
    /// <inheritdoc cref="ChargeRequest.RunsOnce"/>
    public bool RunsOnce { get; init; }

    /// <summary>Compares the ledger with its heads that the hub holds. If the records do not lead to one of them, every
    /// charge stops.</summary>
    public PrivacyRefusal? CheckWitnessedHeads(ImmutableArray<SignedLedgerHead> heads, HospitalId hospital)
    {
        foreach (var head in heads.Where(head => head.Hospital == hospital))
        {
            if (Ledger.Witness(head, OwnKey, Clock.GetUtcNow()) is LedgerDecision.Denied disputed)
                return disputed.Reason;
        }
        // Otherwise the witnesses would leave the job, and the hospital with the old ledger would stay.
        return Ledger.Refusal;
    }

    /// <summary>Why the ledger would refuse this charge now; null if it would accept. Charges nothing.</summary>
    public PrivacyRefusal? CheckCharge(ChargeRequest request)
    {
        if (Ledger.Refusal is { } unusable)
            return unusable;
        var decision = Ledger.Ledger.Charge(Bound(request), Limit, Clock.GetUtcNow());
        return (decision as LedgerDecision.Denied)?.Reason;
    }

    /// <summary>Stores the charge, if the ledger accepts it.</summary>
    public LedgerDecision Charge(ChargeRequest request) => Ledger.Charge(Bound(request), Limit, Clock.GetUtcNow());

    private ChargeRequest Bound(ChargeRequest request) => request with { RunsOnce = RunsOnce };
}
