using System.Collections.Immutable;

namespace FedActors.Protocol.Identity;

//  One signature for many statements
//      A hash tree over all statements. Only its root is signed. Each statement is sent with the neighbouring hashes on
//      its path to the root.
//  Source:   Merkle, "A certified digital signature", CRYPTO 1989.
//  Size:     at most ceil(log2 n) hashes for each of n statements. A single statement is its own root.
//  Why:      a pair is hashed under a label that no statement uses, so a pair cannot pass for a statement. The two
//            hashes of a pair are sorted, so a path does not need to say left or right.

/// <summary>Combines many statements into one hash to sign.</summary>
internal static class StatementTree
{
    /// <param name="statements">At least one.</param>
    /// <param name="beside">For each statement, the hashes that <see cref="Root(Digest, ImmutableArray{Digest})"/>
    /// needs.</param>
    public static Digest Root(ImmutableArray<Digest> statements, out ImmutableArray<ImmutableArray<Digest>> beside)
    {
        var ways = statements.Select(_ => ImmutableArray.CreateBuilder<Digest>()).ToArray();
        var level = statements.ToArray();
        for (var height = 0; level.Length > 1; height++)
        {
            for (var i = 0; i < ways.Length; i++)
                if ((i >> height ^ 1) is var other && other < level.Length)
                    ways[i].Add(level[other]);
            var next = new Digest[(level.Length + 1) / 2];
            for (var i = 0; i < next.Length; i++)
                next[i] = 2 * i + 1 < level.Length ? Pair(level[2 * i], level[2 * i + 1]) : level[2 * i];
            level = next;
        }
        beside = [.. ways.Select(way => way.ToImmutable())];
        return level[0];
    }

    /// <summary>The root of the tree that contains <paramref name="statement"/>.</summary>
    public static Digest Root(Digest statement, ImmutableArray<Digest> beside) => beside.Aggregate(statement, Pair);

    private static Digest Pair(Digest one, Digest other)
    {
        var sorted = one.ToBytes().AsSpan().SequenceCompareTo(other.ToBytes()) < 0;
        return new CanonicalWriter("FA/pair/v1").Digest(sorted ? one : other).Digest(sorted ? other : one).Seal();
    }
}
