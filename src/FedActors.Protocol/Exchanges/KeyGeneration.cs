//  The links of a key generation
//      Each pair of members has a hash chain. The link of a serial gives the pair's seed for one attempt, and is then
//      wiped. So no mask covers two vectors, and no write to a disk is needed to ensure that.
//  Secrets:  only in memory. A restarted hospital needs a new key generation.
//  Proof:    SecureAggregation.md, "Single vectors"

using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Exchanges;

/// <summary>
/// The key material that a hospital has agreed with the other members in one key exchange. Not thread-safe.
/// </summary>
public sealed class KeyGeneration : IDisposable
{
    /// <summary>An offer may skip this many serials. Each costs a hash for each member.</summary>
    public const int MaxSkipped = 1 << 16;

    private readonly HospitalId _self;
    private readonly Dictionary<HospitalId, SecretKey> _links;
    private readonly SecretKey _nonceKey;
    private readonly Digest _memberKeys;

    internal KeyGeneration(
        Digest id, Digest keyId, ImmutableArray<KeyAnnouncement> announcements, Dictionary<HospitalId, SecretKey> links,
        Signer self)
    {
        Id = id;
        KeyId = keyId;
        Announcements = announcements;
        Members = [.. announcements.Select(announcement => announcement.Hospital)];
        _self = self.Hospital;
        _links = links;
        _nonceKey = SecretKey.Generate(self.Random);
        _memberKeys = self.Roster.HashKeys(Members);
    }

    /// <summary>The hash of all key announcements. Hospitals that saw different key announcements get different
    /// names.</summary>
    public Digest Id { get; }

    /// <summary>The id of the job key that this key generation has added.</summary>
    public Digest KeyId { get; }

    /// <summary>Sorted by hospital.</summary>
    public ImmutableArray<KeyAnnouncement> Announcements { get; }

    /// <summary>Sorted.</summary>
    public ImmutableArray<HospitalId> Members { get; }

    /// <summary>The serial of the last attempt; 0 before the first.</summary>
    public long LastSerial { get; private set; }

    /// <summary>Whether no member is revoked or has a new key. Otherwise the key generation must be disposed.</summary>
    public bool HasSameMembers(Roster roster) => roster.HashKeys(Members) == _memberKeys;

    /// <summary>Checks that this key generation has unused links for an offer.</summary>
    /// <exception cref="FaultException">It has none.</exception>
    public void RequireUnusedLinks(RoundOffer offer)
    {
        if (offer.Generation != Id || offer.KeyId != KeyId)
            throw SumFaults.Refuse(SumFaults.SecaggSecretsLost, "The offer belongs to another key generation.");
        if (offer.Serial <= LastSerial || offer.Serial - LastSerial > MaxSkipped)
            throw SumFaults.Refuse(SumFaults.SecaggStaleRound, "The offer's serial is used, or too far ahead.");
        if (!HospitalSet.IsSortedSubset(offer.Invited, Members) || !HospitalSet.Contains(offer.Invited, _self))
            throw SumFaults.Refuse(
                SumFaults.SecaggNotInvited, "The offer invites different hospitals from those in the key generation.");
    }

    /// <summary>Derives the keys of an attempt, and wipes its links and all before them.</summary>
    /// <param name="cipher">For this hospital's own view of the offer.</param>
    /// <inheritdoc cref="RequireUnusedLinks" path="/exception"/>
    public AttemptKeys Use(RoundOffer offer, SumCipher cipher)
    {
        RequireUnusedLinks(offer);
        while (LastSerial < offer.Serial - 1)
            Advance();
        var links = _links.Where(link => HospitalSet.Contains(offer.Invited, link.Key));
        var keys = new AttemptKeys(_self, offer, cipher, links, _nonceKey);
        Advance();
        return keys;
    }

    /// <summary>Erases the secrets.</summary>
    public void Dispose()
    {
        _nonceKey.Dispose();
        foreach (var link in _links.Values)
            link.Dispose();
    }

    /// <summary>A name without any secret.</summary>
    public override string ToString() => $"key generation {Id}";

    private void Advance()
    {
        foreach (var member in Members.Where(member => member != _self))
        {
            using var used = _links[member];
            _links[member] = used.Derive(new CanonicalWriter("FA/next/v1"));
        }
        LastSerial++;
    }
}
