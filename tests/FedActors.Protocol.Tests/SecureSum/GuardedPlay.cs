using System.Collections.Immutable;
using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Protocol.Tests.SecureSum;

/// <summary>A guarded attempt in which all invited hospitals have dealt. Each method is one question of the hub.
/// </summary>
internal sealed class GuardedPlay
{
    private readonly Consortium _consortium;

    public GuardedPlay(Consortium consortium, Func<HospitalId, long[]>? values = null)
    {
        _consortium = consortium;
        Offer = consortium.MakeOffer(isGuarded: true);
        Attempts = Offer.Invited.ToDictionary(id => id, id => consortium.Guard(id, Offer, values?.Invoke(id)));
    }

    public RoundOffer Offer { get; }

    public Dictionary<HospitalId, GuardedAttempt> Attempts { get; }

    public Inbox PackInbox(HospitalId holder, ImmutableArray<HospitalId> dealers)
    {
        var position = Offer.Invited.IndexOf(holder);
        var envelopes = dealers.Remove(holder).Select(dealer => Attempts[dealer].Deal.Envelopes[position]);
        return new Inbox(Offer.Id, dealers, [.. envelopes]);
    }

    public Upload Upload(HospitalId id, ImmutableArray<HospitalId> dealers) =>
        Attempts[id].Answer(PackInbox(id, dealers));

    public Consistency Sign(HospitalId id, ImmutableArray<HospitalId> survivors) =>
        Attempts[id].Answer(new Survivors(Offer.Id, survivors), _consortium.Signers[id].Key);

    public UnmaskResponse Release(HospitalId id, IEnumerable<Consistency> signatures) =>
        Attempts[id].Answer(new UnmaskRequest(Offer.Id, [.. signatures]), _consortium.Roster);

    /// <summary>Plays the rest of the attempt.</summary>
    /// <param name="left">How many hospitals have dealt, and then upload, sign, and release shares.</param>
    /// <param name="change">Changes the released shares.</param>
    public SealedSum Finish(int[] left, Func<UnmaskResponse, UnmaskResponse>? change = null)
    {
        var dealers = Offer.Invited[..left[0]];
        var survivors = dealers[..left[1]];
        var uploads = survivors.Select(id => Upload(id, dealers)).ToList();
        var signatures = survivors[..left[2]].Select(id => Sign(id, survivors)).ToList();
        var responses = survivors[..left[3]].Select(id => Release(id, signatures)).Select(change ?? (same => same));
        var masks = new UnmaskingKeys(
            Offer.Invited, [.. dealers.Select(id => Attempts[id].Deal.Dealer)], survivors,
            _consortium.Shape.Thresholds.Quorum, [.. responses]);
        return _consortium.Add(Offer, uploads, masks);
    }
}
