using System.Collections.Immutable;
using System.Runtime.InteropServices;
using FedActors.Protocol.Identity;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Protocol.SecureSum;

//  Unmasking
//      Recovers the seed of every survivor and the mask key of every dropout, and removes their masks from the sum.
//  Source:   Bonawitz et al., CCS 2017, round 4; wrong shares: Gao (2003),
//            then sets of holders that leave one or two out.
//  Cost:     one mask per survivor, one per pair of a lost hospital and a surviving neighbour.
//  Errors:   every secret is checked against its owner's published commitment before it changes the sum.

/// <summary>The last step of the hub. The recovered secrets exist only during one call.</summary>
internal sealed class Unmasking(
    RoundSpec spec, Digest session, MaskGraph graph, MaskContext context,
    ImmutableArray<Advertise> adverts, ImmutableArray<HospitalId> u2, ImmutableArray<HospitalId> u3)
    : IDisposable
{
    private const int Size = KeySchedule.KeySize;

    private readonly Dictionary<HospitalId, Advertise> _adverts = adverts.ToDictionary(advert => advert.Hospital);
    private readonly Dictionary<HospitalId, int> _faults = [];
    private readonly SortedSet<HospitalId> _dealers = [];
    private readonly SecretBuffer _shares = new(u3.Length * Size);              // all shares of one secret
    private readonly List<Held> _held = new(u3.Length);
    private ShareCombiner? _combiner;
    private ushort[] _combined = [];

    /// <summary>
    /// Holders whose released shares were wrong, and dealers whose shares disagree with more holders than may be
    /// corrupt.
    /// </summary>
    public ImmutableArray<HospitalId> Suspects => [.. _faults.Keys.Union(_dealers).Order()];

    /// <summary>
    /// Removes the masks from <paramref name="sum"/>. If a secret cannot be recovered, the sum does not change.
    /// </summary>
    public Refusal? Open(IReadOnlyDictionary<HospitalId, UnmaskResponse> responses, Span<byte> sum)
    {
        var holders = responses.Values.OrderBy(response => response.Hospital)
            .Select(response => new Holder(response, graph.Rank(response.Hospital))).ToArray();
        var lost = u2.Where(owner => !HospitalSet.Holds(u3, owner)).ToImmutableArray();
        var pairs = lost.Sum(owner => u3.Count(survivor => graph.AreNeighbours(owner, survivor)));
        using var keys = new SecretBuffer((u3.Length + pairs) * Size);
        var subtract = new bool[u3.Length + pairs];
        var count = 0;
        using var secret = new SecretBuffer(Size);
        var peers = new Dictionary<HospitalId, PeerKey>();
        try
        {
            foreach (var owner in u2)
            {
                var isLost = HospitalSet.Holds(lost, owner);
                if (Recover(owner, Released(holders, owner), secret, isLost ? IsMaskKey : IsSeed) is { } refusal)
                    return refusal;
                if (isLost)
                {
                    if (AddPairs(owner, secret, peers, keys, subtract, ref count) is { } badKey)
                        return badKey;
                    continue;
                }
                subtract[count] = true;
                KeySchedule.Self(session, secret.Span, owner, context, keys[(count * Size)..(++count * Size)]);
            }
        }
        finally
        {
            foreach (var peer in peers.Values)
                peer.Dispose();
        }
        MaskStream.Apply(sum, spec.Ring.WordBits, keys.Span, subtract);
        return null;
    }

    public void Dispose() => _shares.Dispose();

    /// <summary>
    /// The released shares of the secret of <paramref name="owner"/>, valid until the next call. Call this with
    /// ascending owners: each holder's shares are sorted by owner and read only once.
    /// </summary>
    private List<Held> Released(Holder[] holders, HospitalId owner)
    {
        _held.Clear();
        var rank = graph.Rank(owner);
        foreach (var holder in holders)
        {
            if (holder.Next < holder.Shares.Length && holder.Shares[holder.Next].Owner == owner)
                _held.Add(new Held(
                    holder.Hospital, (ushort)graph.Position(rank, holder.Rank), holder.Shares[holder.Next++].Share));
        }
        return _held;
    }

    /// <summary>The keys of the masks that a dropout would have cancelled.</summary>
    private Refusal? AddPairs(
        HospitalId owner, SecretBuffer scalar, Dictionary<HospitalId, PeerKey> peers,
        SecretBuffer keys, bool[] subtract, ref int count)
    {
        using var scratch = new SecretBuffer(2 * Size);
        var raw = scratch[..Size];
        var extracted = scratch[Size..];
        using var key = EphemeralKey.FromScalar(scalar.Span)!;
        foreach (var survivor in u3)
        {
            if (!graph.AreNeighbours(owner, survivor))
                continue;
            if (!peers.TryGetValue(survivor, out var peer))
            {
                if (!P256Point.TryParse(_adverts[survivor].MaskKey.Span, out var point)
                    || (peer = PeerKey.Import(point)) is null)
                    return Refusal.By(AbortCode.BadKey, survivor, $"the platform refuses a key of {survivor}");
                peers.Add(survivor, peer);
            }
            key.Agree(peer, raw);
            KeySchedule.Extract(session, raw, extracted);
            // removes the mask that the survivor added
            subtract[count] = survivor < owner;
            KeySchedule.Pair(extracted, survivor, owner, context, keys[(count * Size)..(++count * Size)]);
        }
        return null;
    }

    /// <summary>Recovers and checks the secret of <paramref name="owner"/>. Returns null if that succeeds.</summary>
    private Refusal? Recover(
        HospitalId owner, List<Held> held, SecretBuffer secret, Func<HospitalId, SecretBuffer, bool> isRight)
    {
        var threshold = graph.Threshold;
        if (held.Count < threshold)
            return Refusal.By(AbortCode.ShareUnrecoverable, owner,
                $"{held.Count} shares of a secret of {owner} came back, {threshold} are needed");
        if (_faults.Count > 0)
            held.Sort((a, b) => (Faults(a), a.Holder).CompareTo((Faults(b), b.Holder)));
        Combine(CollectionsMarshal.AsSpan(held)[..threshold], secret);
        if (isRight(owner, secret))
            return null;
        if (Correct(owner, held, secret, isRight) is { } wrong)
        {
            foreach (var holder in wrong)
                _faults[holder] = _faults.GetValueOrDefault(holder) + 1;
            if (wrong.Count > spec.Thresholds.Corrupt)
                _dealers.Add(owner);
            return null;
        }
        return Refusal.By(AbortCode.ShareUnrecoverable, owner,
            $"a secret of {owner} does not come out of {held.Count} shares: {owner} dealt wrong ones, or more than "
            + $"{ShareDecoder.Radius(held.Count, threshold)} hospitals released wrong ones");

        int Faults(Held share) => _faults.GetValueOrDefault(share.Holder);
    }

    /// <summary>The holders whose shares were wrong; null if the secret could not be recovered.</summary>
    private List<HospitalId>? Correct(
        HospitalId owner, List<Held> held, SecretBuffer secret, Func<HospitalId, SecretBuffer, bool> isRight)
    {
        var threshold = graph.Threshold;
        if (ShareDecoder.Radius(held.Count, threshold) > 0)
        {
            using var all = new SecretBuffer(held.Count * Size);
            for (var i = 0; i < held.Count; i++)
                held[i].Share.Span.CopyTo(all[(i * Size)..]);
            var wrong = new bool[held.Count];
            ushort[] positions = [.. held.Select(share => share.Position)];
            if (ShareDecoder.TryDecode(positions, all.Span, threshold, secret.Span, wrong)
                && isRight(owner, secret))
                return [.. held.Where((_, i) => wrong[i]).Select(share => share.Holder)];
        }
        // The commitment shows whether a secret is right. So up to m - t wrong shares can be left out by trial, as long
        // as that is cheap.
        var spare = held.Count - threshold;
        for (var first = 0; spare is 1 or 2 && first < held.Count; first++)
            for (var second = spare == 1 ? first : first + 1; second < (spare == 1 ? first + 1 : held.Count); second++)
            {
                Combine([.. held.Where((_, i) => i != first && i != second)], secret);
                if (isRight(owner, secret))
                    return [.. new[] { first, second }.Distinct().Select(i => held[i].Holder)];
            }
        return null;
    }

    private void Combine(ReadOnlySpan<Held> held, SecretBuffer secret)
    {
        var shares = _shares[..(held.Length * Size)];
        var positions = new ushort[held.Length];
        for (var i = 0; i < held.Length; i++)
        {
            positions[i] = held[i].Position;
            held[i].Share.Span.CopyTo(shares[(i * Size)..]);
        }
        if (_combiner is null || !_combined.AsSpan().SequenceEqual(positions))
            _combiner = new ShareCombiner(_combined = positions);
        _combiner.Combine(shares, secret.Span);
    }

    private bool IsSeed(HospitalId owner, SecretBuffer seed) =>
        KeySchedule.SeedCommitment(session, owner, seed.Span) == _adverts[owner].SeedCommitment;

    private bool IsMaskKey(HospitalId owner, SecretBuffer scalar)
    {
        using var key = EphemeralKey.FromScalar(scalar.Span);
        return key is not null && key.Public.Span.SequenceEqual(_adverts[owner].MaskKey.Span);
    }

    private readonly record struct Held(HospitalId Holder, ushort Position, ByteString Share);

    /// <param name="response">The message with this holder's released shares.</param>
    /// <param name="rank">The holder's rank.</param>
    private sealed class Holder(UnmaskResponse response, int rank)
    {
        public HospitalId Hospital => response.Hospital;

        public int Rank => rank;

        public ImmutableArray<ReleasedShare> Shares => response.Shares;

        /// <summary>The next unread share.</summary>
        public int Next { get; set; }
    }
}
