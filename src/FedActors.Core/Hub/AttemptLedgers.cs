using System.Collections.Immutable;
using FedActors.Core.Identity;
using FedActors.Core.Machines;
using FedActors.Core.Privacy;
using FedActors.Core.Rounds;
using FedActors.Core.SecureAggregation;

namespace FedActors.Core.Hub;

/// <summary>Collects the heads of the privacy ledgers that hospitals show in one attempt, and passes them on.</summary>
internal sealed class AttemptLedgers(HubContext hub, ReactionBuilder effects)
{
    private LedgerWitness _shown = LedgerWitness.Empty;

    /// <summary>Remembers the heads that came with plain updates, if their signatures are valid.</summary>
    public void Remember(ImmutableArray<SignedLedgerHead> heads)
    {
        if (hub.Identity is { Roster: var roster })
            _shown = _shown.Remember(_shown.NewsIn(heads, roster));
    }

    /// <summary>The newest heads of the round's hospitals.</summary>
    public ImmutableArray<SignedLedgerHead> ListHeads(RoundState round)
    {
        // In a secure session, the hospitals' keys carry the heads. The session has checked their signatures.
        var adverts = round.Session.OfType<AggregationEvent.KeysFixed>().SelectMany(keys => keys.Adverts);
        return _shown.Remember(adverts.Select(advert => advert.Ledger).OfType<SignedLedgerHead>()).Of(round.Cohort);
    }

    /// <summary>Sends each hospital the receipt, with the heads of the ledgers that this hospital watches.</summary>
    public void SendReceipts(
        RoundProtocol.RoundClosed receipt, ImmutableArray<HospitalId> cohort, ImmutableArray<SignedLedgerHead> heads)
    {
        var byHospital = heads.ToLookup(head => head.Hospital);
        foreach (var hospital in cohort)
        {
            if (!heads.IsEmpty)
            {
                var watched = LedgerWitness.Watched(hospital, hub.Identity!.Roster.Hospitals);
                receipt = receipt with { Ledgers = [.. watched.SelectMany(other => byHospital[other])] };
            }
            effects.Tell(hospital, receipt);
        }
    }
}
