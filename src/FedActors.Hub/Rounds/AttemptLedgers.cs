using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.Rounds;

/// <summary>Collects the heads of the privacy ledgers that hospitals show in one attempt.</summary>
internal sealed class AttemptLedgers(Roster roster)
{
    private LedgerWitness _shown = LedgerWitness.Empty;

    /// <summary>Remembers the heads that a hospital has reported, if their signatures are valid.</summary>
    public void Remember(ImmutableArray<SignedLedgerHead> heads) =>
        _shown = _shown.Remember(_shown.NewsIn(heads, roster));

    /// <summary>The newest heads of the round's hospitals.</summary>
    public ImmutableArray<SignedLedgerHead> ListHeads(RoundState round)
    {
        // The hospitals' keys carry the heads. The session has checked their signatures.
        var adverts = round.Session.OfType<AggregationEvent.KeysFixed>().SelectMany(keys => keys.Adverts);
        return _shown.Remember(adverts.Select(advert => advert.Ledger).OfType<SignedLedgerHead>()).Of(round.Cohort);
    }
}
