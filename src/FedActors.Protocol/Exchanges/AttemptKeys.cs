using System.Buffers.Binary;
using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Exchanges;

/// <summary>
/// The client's masking step in secure aggregation. It holds one hospital's keys for one attempt at a round, including
/// a pairwise mask seed for every other hospital. The keys mask a single vector and are then erased. Not thread-safe.
/// </summary>
public sealed class AttemptKeys : IDisposable
{
    private readonly Dictionary<HospitalId, SecretKey> _seeds = [];
    private readonly Dictionary<HospitalId, SecretKey> _envelopeKeys = [];
    private readonly SecretKey _nonceKey;

    internal AttemptKeys(
        HospitalId self, RoundOffer offer, SumCipher cipher, IEnumerable<KeyValuePair<HospitalId, SecretKey>> links,
        SecretKey nonceKey)
    {
        Self = self;
        Offer = offer;
        Seal = cipher;
        _nonceKey = SecretKey.Copy(nonceKey.Span);
        foreach (var (other, link) in links)
        {
            _seeds[other] = link.Derive(new CanonicalWriter("FA/seed/v1").Digest(cipher.View));
            if (offer.IsGuarded)
                _envelopeKeys[other] = link.Derive(new CanonicalWriter("FA/box/v1").Digest(cipher.View));
        }
    }

    internal HospitalId Self { get; }

    internal RoundOffer Offer { get; }

    internal SumCipher Seal { get; }

    /// <summary>Masks the vector for an attempt without dropout recovery. It needs no self mask.</summary>
    /// <param name="vector">The encoded update. It is masked in place, and the upload keeps it.</param>
    /// <param name="note">As <see cref="Contribution.Note"/>.</param>
    /// <exception cref="InvalidOperationException">The attempt is guarded.</exception>
    public RoundProtocol.Upload MaskDirectly(byte[] vector, SignedLedgerHead? note)
    {
        // With dropout recovery, the hub could reconstruct the pairwise masks. The vector would then have no mask.
        if (Offer.IsGuarded)
            throw new InvalidOperationException("A guarded attempt needs an own mask.");
        return Mask(vector, note, Offer.Invited, ownSeed: null);
    }

    /// <summary>Erases the secrets.</summary>
    public void Dispose()
    {
        _nonceKey.Dispose();
        foreach (var key in _seeds.Values.Concat(_envelopeKeys.Values))
            key.Dispose();
    }

    /// <summary>A name without any secret.</summary>
    public override string ToString() => "keys of an attempt";

    internal SecretKey GetSeed(HospitalId other) => _seeds[other];

    /// <summary>The key of the envelope that one of the two hospitals deals to the other.</summary>
    internal SecretKey DeriveEnvelopeKey(HospitalId other, HospitalId dealer) =>
        _envelopeKeys[other].Derive(new CanonicalWriter("FA/envelope-key/v1").Hospital(dealer));

    /// <summary>Tags the vector, adds the one-time pad and the masks, and erases the keys.</summary>
    /// <param name="together">The hospitals that mask together, sorted.</param>
    internal RoundProtocol.Upload Mask(
        byte[] vector, SignedLedgerHead? note, ImmutableArray<HospitalId> together, SecretKey? ownSeed)
    {
        var shape = Seal.Shape;
        ArgumentOutOfRangeException.ThrowIfNotEqual(vector.Length, shape.Bytes);
        LinearTag.Clamp(vector, shape.WordBits, Offer.Invited.Length);
        var tag = Seal.ComputeTag(vector);
        var contribution = new Contribution(Self, DeriveNonce(tag), note);
        var groupHash = Masks.HashHospitals(together);

        using var masks = new Masks();
        masks.Add(Seal.DerivePad(contribution));
        foreach (var other in together.Where(other => other != Self))
            masks.AddPair(_seeds[other], Self, other, groupHash);
        if (ownSeed is not null)
            masks.Add(Masks.DeriveSelfMaskKey(ownSeed, groupHash));
        Dispose();
        var maskedTag = masks.Apply(tag, vector, shape.WordBits);
        var masked = SealedVector.Of(shape.WordBits, maskedTag, vector);
        return new RoundProtocol.Upload(Offer.Id, Seal.View, contribution, masked);
    }

    // A random nonce could repeat after a memory snapshot. This one differs whenever the vector differs.
    private ByteString DeriveNonce(UInt128 tag)
    {
        Span<byte> bytes = stackalloc byte[SealedVector.TagSize];
        BinaryPrimitives.WriteUInt128LittleEndian(bytes, tag);
        using var nonce = _nonceKey.Derive(new CanonicalWriter("FA/nonce/v1").Digest(Seal.View).Bytes(bytes));
        return new ByteString(nonce.Span[..Contribution.NonceSize]);
    }
}
