//  Secure aggregation with dropout recovery (a guarded attempt), at a hospital
//      The hospital splits two secrets into Shamir shares for the invited hospitals. The own seed removes its self mask
//      if it survives. The escrow key removes its pairwise masks if it drops out. The others release shares of exactly
//      one of the two.
//  Source:   Bonawitz et al., CCS 2017. The escrow replaces their key agreement in each round.
//  Proof:    SecureAggregation.md, "Guarded attempt"; Thresholds.md

using System.Collections.Immutable;
using System.Numerics.Tensors;
using System.Security.Cryptography;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Protocol.Exchanges;

/// <summary>
/// The client side of secure aggregation with dropout recovery. The constructor deals the secret shares, and the three
/// <c>Answer</c> methods handle the later phases: uploading the masked vector, signing the survivor list and releasing
/// shares. A repeated request receives the same answer. A method that refuses a request throws
/// <see cref="FaultException"/>, after which the attempt is over and must be disposed. Not thread-safe.
/// </summary>
public sealed class GuardedAttempt : IDisposable
{
    /// <summary>The bytes of two encrypted shares.</summary>
    public const int EnvelopeSize = 2 * ShareSize + Cipher.Overhead;

    private const int ShareSize = ShamirSecretSharing.Size;

    private readonly AttemptKeys _keys;
    private readonly SecretKey _ownSeed;
    private readonly SignedLedgerHead? _note;

    // For each dealer: the share of its own seed, and then the share of its escrow key.
    private readonly Dictionary<HospitalId, SecretBuffer> _shares = [];
    private byte[] _vector;
    private Inbox? _inbox;
    private Upload? _upload;
    private ImmutableArray<HospitalId> _survivors = [];

    /// <param name="keys">The attempt owns them.</param>
    /// <inheritdoc cref="AttemptKeys.MaskDirectly" path="/param"/>
    public GuardedAttempt(AttemptKeys keys, byte[] vector, SignedLedgerHead? note, IRandomSource random)
    {
        _keys = keys;
        _vector = vector;
        _note = note;
        _ownSeed = SecretKey.Generate(random);
        using var escrowKey = SecretKey.Generate(random);
        var (envelopes, escrows) = SplitSecrets(escrowKey, random);
        var dealer = new Dealer(keys.Self, _ownSeed.ComputeKeyId(), escrowKey.ComputeKeyId(), escrows);
        Deal = new Deal(Id, dealer, View, envelopes);
    }

    /// <summary>The first message: the encrypted shares, and the commitments to the two secrets.</summary>
    public Deal Deal { get; }

    /// <summary>The job, round and attempt.</summary>
    public RoundId Id => _keys.Offer.Id;

    private Digest View => _keys.Seal.View;

    private Thresholds Thresholds => _keys.Seal.Shape.Thresholds;

    /// <summary>The digest that a hospital signs in the consistency check.</summary>
    public static Digest ComputeConsistencyHash(
        Digest view, ImmutableArray<HospitalId> dealers, ImmutableArray<HospitalId> survivors) =>
        new CanonicalWriter("FA/consistency/v1").Digest(view).Hospitals(dealers).Hospitals(survivors).ToDigest();

    /// <summary>Opens the envelopes of all dealers, and masks the vector with these hospitals.</summary>
    public Upload Answer(Inbox inbox)
    {
        if (_inbox is not null)
            return AnswerAgain(inbox);
        RequireEnough(inbox.Dealers, _keys.Offer.Invited);
        var others = inbox.Dealers.Remove(_keys.Self);
        if (inbox.Envelopes.Length != others.Length)
            throw SumFaults.Refuse(SumFaults.SecaggMalformed, "The inbox must have one envelope from each dealer.");
        foreach (var (dealer, envelope) in others.Zip(inbox.Envelopes))
            _shares[dealer] = OpenEnvelope(dealer, envelope);

        _inbox = inbox;
        _upload = _keys.Mask(_vector, _note, inbox.Dealers, _ownSeed);
        _vector = [];
        _ownSeed.Dispose();
        return _upload;
    }

    /// <summary>Signs the survivors. An attempt signs only one such set.</summary>
    public Consistency Answer(Survivors survivors, SigningKey key)
    {
        if (_inbox is null)
            throw SumFaults.Refuse(SumFaults.SecaggViewMismatch, "The hub listed the survivors before this upload.");
        RequireEnough(survivors.Hospitals, _inbox.Dealers);
        if (!_survivors.IsEmpty && !_survivors.SequenceEqual(survivors.Hospitals))
            throw SumFaults.Refuse(SumFaults.SecaggEquivocation, "The hub sent two lists of survivors.");
        _survivors = survivors.Hospitals;
        var sets = ComputeConsistencyHash(View, _inbox.Dealers, _survivors);
        return new Consistency(Id, _keys.Self, key.Sign(sets));
    }

    /// <summary>Releases shares, if a quorum of the survivors has signed the same sets as this hospital.</summary>
    public UnmaskResponse Answer(UnmaskRequest request, Roster roster)
    {
        if (_survivors.IsEmpty)
            throw SumFaults.Refuse(SumFaults.SecaggViewMismatch,
                "The hub asked for shares before listing the survivors.");
        var dealers = _inbox!.Dealers;
        var sets = ComputeConsistencyHash(View, dealers, _survivors);
        var signers = request.Signatures.Where(signed => HospitalSet.Contains(_survivors, signed.Hospital))
            .DistinctBy(signed => signed.Hospital)
            .Count(signed => roster.KeyOf(signed.Hospital)?.Verify(sets, signed.Signature) == true);
        if (signers < Thresholds.Quorum)
            throw SumFaults.Refuse(SumFaults.SecaggNotEnoughSignatures,
                $"{signers} survivors have signed the same sets, but {Thresholds.Quorum} must.");
        return new UnmaskResponse(Id, _keys.Self, [.. dealers.Select(ChooseShare)]);
    }

    /// <summary>Erases the secrets.</summary>
    public void Dispose()
    {
        _keys.Dispose();
        _ownSeed.Dispose();
        CryptographicOperations.ZeroMemory(_vector);
        foreach (var shares in _shares.Values)
            shares.Dispose();
    }

    /// <summary>A name without any secret.</summary>
    public override string ToString() => $"guarded attempt {Id}";

    /// <summary>Encrypts a pairwise seed under the escrow key, or decrypts it: both are the same XOR.</summary>
    internal static SecretKey ToggleEscrow(ReadOnlySpan<byte> value, SecretKey escrowKey, HospitalId other)
    {
        using var pad = escrowKey.Derive(new CanonicalWriter("FA/escrow/v1").Hospital(other));
        using var toggled = new SecretBuffer(SecretKey.Size);
        TensorPrimitives.Xor(value, pad.Span, toggled.Span);
        return SecretKey.Copy(toggled.Span);
    }

    // For each other hospital: an envelope with its two shares, and the pairwise seed encrypted under the escrow key.
    private (ImmutableArray<ByteString> Envelopes, ImmutableArray<ByteString> Escrows) SplitSecrets(
        SecretKey escrowKey, IRandomSource random)
    {
        var holders = _keys.Offer.Invited;
        using var seedShares = new SecretBuffer(holders.Length * ShareSize);
        using var escrowShares = new SecretBuffer(holders.Length * ShareSize);
        ShamirSecretSharing.Split(_ownSeed.Span, Thresholds.Quorum, random, seedShares.Span);
        ShamirSecretSharing.Split(escrowKey.Span, Thresholds.Quorum, random, escrowShares.Span);
        var envelopes = new ByteString[holders.Length];
        var escrows = new ByteString[holders.Length];
        foreach (var (index, holder) in holders.Index())
        {
            var both = new SecretBuffer(2 * ShareSize);
            seedShares.Span.Slice(index * ShareSize, ShareSize).CopyTo(both[..ShareSize]);
            escrowShares.Span.Slice(index * ShareSize, ShareSize).CopyTo(both[ShareSize..]);
            if (holder == _keys.Self)
            {
                _shares[holder] = both;
                continue;
            }

            using var key = _keys.DeriveEnvelopeKey(holder, dealer: _keys.Self);
            using var escrow = ToggleEscrow(_keys.GetSeed(holder).Span, escrowKey, holder);
            envelopes[index] = Cipher.Encrypt(key, both.Span, random);
            escrows[index] = new ByteString(escrow.Span);
            both.Dispose();
        }
        return ([.. envelopes], [.. escrows]);
    }

    // Two uploads of one vector with other hospitals would differ by single masks.
    private Upload AnswerAgain(Inbox inbox)
    {
        if (!inbox.Dealers.SequenceEqual(_inbox!.Dealers) || !inbox.Envelopes.SequenceEqual(_inbox.Envelopes))
            throw SumFaults.Refuse(SumFaults.SecaggEquivocation, "The hub sent two inboxes.");
        return _upload!;
    }

    private void RequireEnough(ImmutableArray<HospitalId> part, ImmutableArray<HospitalId> whole)
    {
        if (!HospitalSet.IsSortedSubset(part, whole) || !HospitalSet.Contains(part, _keys.Self))
            throw SumFaults.Refuse(
                SumFaults.SecaggViewMismatch, "The hub's list of hospitals does not fit the attempt.");
        if (part.Length < Thresholds.MinSurvivors)
            throw SumFaults.Refuse(
                SumFaults.SecaggTooFew, $"{part.Length} hospitals are left, but {Thresholds.MinSurvivors} are needed.");
    }

    private SecretBuffer OpenEnvelope(HospitalId dealer, ByteString envelope)
    {
        using var key = _keys.DeriveEnvelopeKey(dealer, dealer);
        if (Cipher.Decrypt(key, envelope) is { Length: 2 * ShareSize } shares)
            return shares;
        throw SumFaults.Refuse(SumFaults.SecaggBadShare, $"The envelope of {dealer} cannot be opened.");
    }

    // Never both shares: together, the two secrets would remove all masks from the dealer's vector.
    private ByteString ChooseShare(HospitalId dealer)
    {
        var both = _shares[dealer];
        var hasSurvived = HospitalSet.Contains(_survivors, dealer);
        return new ByteString(hasSurvived ? both[..ShareSize] : both[ShareSize..]);
    }
}
