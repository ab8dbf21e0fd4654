using System.Collections.Immutable;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.SecureSum;

//  Mask graph
//      Which hospitals share a mask, and who holds shares of whose secrets. Every party computes the graph itself.
//  Source:   complete graph: Bonawitz et al., CCS 2017; Harary k-regular graph on a random ring: Bell et al., CCS 2020.
//  Ring:     hospitals sorted by SHA-256 of (beacon, id); the beacon hashes a random value of every member of U1.
//  Proof:    MaskGraph.md

/// <summary>The neighbours among the members of U1. The rank of a member is its index in U1, which is sorted by
/// id.</summary>
public sealed class MaskGraph
{
    private readonly ImmutableArray<HospitalId> _members;
    // Ranks in the order of the ring. Both ends repeat half a neighbourhood, so every neighbourhood is contiguous.
    private readonly int[] _around;
    private readonly int[] _places;                                             // the place of each rank on the ring
    private readonly int _degree;

    /// <param name="members">U1, sorted.</param>
    /// <param name="beacons">The random value that each member advertised.</param>
    public MaskGraph(GraphSpec spec, Digest session, ImmutableArray<HospitalId> members, ImmutableArray<Digest> beacons)
    {
        _members = members;
        _degree = spec.Degree;
        Threshold = spec.Threshold;
        var ring = spec.IsComplete ? [] : Ring(session, members, beacons);
        _around = spec.IsComplete ? [] : [.. ring[^(_degree / 2)..], .. ring, .. ring[..(_degree / 2)]];
        _places = new int[ring.Length];
        for (var place = 0; place < ring.Length; place++)
            _places[ring[place]] = place;
    }

    /// <summary>The number of shares that recover a secret.</summary>
    public int Threshold { get; }

    /// <summary>Whether all pairs are neighbours.</summary>
    public bool IsComplete => _degree == 0;

    /// <summary>The number of shares of each secret.</summary>
    public int HolderCount => IsComplete ? _members.Length : _degree;

    /// <summary>The hospitals that share a mask with <paramref name="hospital"/>, sorted, without itself.</summary>
    public ImmutableArray<HospitalId> Neighbours(HospitalId hospital) =>
        [.. NeighbourRanks(Rank(hospital)).Select(rank => _members[rank])];

    /// <summary>
    /// The holders of shares of <paramref name="hospital"/>'s secrets, sorted. The holder at index i has position i +
    /// 1. In the complete graph, the hospital itself is a holder. Otherwise, three hospitals could not reach a
    /// threshold of three.
    /// </summary>
    public ImmutableArray<HospitalId> Holders(HospitalId hospital) => IsComplete ? _members : Neighbours(hospital);

    /// <summary>
    /// The position, from 1, of <paramref name="holder"/> among the holders of <paramref name="owner"/>'s secrets.
    /// </summary>
    public int Position(HospitalId owner, HospitalId holder) => Position(Rank(owner), Rank(holder));

    /// <summary>Whether two hospitals share a mask.</summary>
    public bool AreNeighbours(HospitalId one, HospitalId other)
    {
        if (one == other || IsComplete)
            return one != other;
        var apart = Math.Abs(_places[Rank(one)] - _places[Rank(other)]);
        return Math.Min(apart, _places.Length - apart) <= _degree / 2;
    }

    internal int Rank(HospitalId hospital) => _members.BinarySearch(hospital);

    internal int Position(int owner, int holder) => (IsComplete ? holder : SmallerNeighbours(owner, holder)) + 1;

    /// <summary>Ranks of the neighbours, ascending.</summary>
    internal int[] NeighbourRanks(int rank)
    {
        var neighbours = new int[IsComplete ? _members.Length - 1 : _degree];
        if (IsComplete)
        {
            for (var i = 0; i < neighbours.Length; i++)
                neighbours[i] = i < rank ? i : i + 1;
            return neighbours;
        }
        var around = Around(rank);
        around[..(_degree / 2)].CopyTo(neighbours);
        around[(_degree / 2 + 1)..].CopyTo(neighbours.AsSpan(_degree / 2));
        Array.Sort(neighbours);
        return neighbours;
    }

    /// <summary>
    /// The index of the envelope for <paramref name="holder"/> among the envelopes of <paramref name="dealer"/>.
    /// </summary>
    internal int EnvelopeIndex(int dealer, int holder) =>
        IsComplete ? holder - (holder > dealer ? 1 : 0) : SmallerNeighbours(dealer, holder);

    private int SmallerNeighbours(int owner, int rank)
    {
        var smaller = owner < rank ? -1 : 0;                                    // a hospital is not its own neighbour
        foreach (var other in Around(owner))
            smaller += other < rank ? 1 : 0;
        return smaller;
    }

    /// <summary>The neighbourhood: half of the neighbours, the hospital itself, and the other half.</summary>
    private ReadOnlySpan<int> Around(int rank) => _around.AsSpan(_places[rank], _degree + 1);

    private static int[] Ring(Digest session, ImmutableArray<HospitalId> members, ImmutableArray<Digest> beacons)
    {
        using var writer = new CanonicalWriter("FA/beacon/v1");
        writer.Digest(session).Int32(members.Length);
        for (var i = 0; i < members.Length; i++)
            writer.Hospital(members[i]).Digest(beacons[i]);
        var beacon = writer.Hash();
        var keys = members.Select(member =>
        {
            using var place = new CanonicalWriter("FA/position/v1");
            return place.Digest(beacon).Hospital(member).Hash().ToBytes();
        }).ToArray();
        var ring = Enumerable.Range(0, members.Length).ToArray();
        Array.Sort(keys, ring, Comparer<byte[]>.Create((a, b) => a.AsSpan().SequenceCompareTo(b)));
        return ring;
    }
}
