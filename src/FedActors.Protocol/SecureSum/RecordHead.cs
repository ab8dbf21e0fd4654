using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.SecureSum;

/// <summary>The current end of a hash chain. The default value represents an empty chain.</summary>
/// <param name="Link">That of the last entry. Each entry has a salt, so a link confirms no guess.</param>
public readonly record struct ChainHead(long Entries, Digest Link)
{
    /// <summary>The end of the chain with these links.</summary>
    public static ChainHead Of(ImmutableList<Digest> links) => links.IsEmpty ? default : new(links.Count, links[^1]);

    /// <summary>Whether the chain with these links once ended here. A fork of the same length did not.</summary>
    public bool IsIn(ImmutableList<Digest> links) =>
        Entries <= 0 || Entries <= links.Count && links[(int)Entries - 1] == Link;
}

/// <summary>
/// The signed heads of a hospital's study log and release record. Witnesses store them so that the hospital can detect
/// when its disk has been rolled back. See docs/deploy/backup.md.
/// </summary>
/// <param name="Run">Random, and new for each start of the node. Within one run, a later head covers an earlier one.
/// </param>
/// <param name="Generation">Grows with each restore. So the heads after a restore rank above the lost ones.</param>
public sealed record RecordHead(
    HospitalId Hospital, Digest Run, long Generation, DateTimeOffset At, ChainHead StudyLog, ChainHead Releases)
{
    /// <summary>The most studies in <see cref="Left"/>.</summary>
    public const int MaxLeft = 16;

    /// <summary>The number of the officers' decisions in the study log.</summary>
    public long Decisions { get; init; }

    /// <summary>When the node last noticed another policy or another list of opt-outs.</summary>
    public DateTimeOffset RulesAt { get; init; }

    /// <summary>The studies that the hospital has refused or left most recently, by the hash of their first version.
    /// </summary>
    public ImmutableArray<Digest> Left { get; init; } = [];

    /// <summary>The hash of the signing key. The heads of a new key replace those of the former one.</summary>
    public Digest Key { get; init; }

    /// <summary>The hospital's signature of all other fields.</summary>
    public Signature Signature { get; init; }

    /// <summary>Signs the head with the hospital's key.</summary>
    public RecordHead SignedBy(SigningKey key)
    {
        var named = this with { Key = key.Public.Hash };
        return named with { Signature = key.Sign(named.ComputeHash()) };
    }

    /// <summary>Whether this head has a possible size and was signed with <paramref name="key"/>.</summary>
    public bool IsSignedBy(SigningPublicKey key) =>
        Left.Length <= MaxLeft && Key == key.Hash && key.Verify(ComputeHash(), Signature);

    /// <summary>Orders the heads of one hospital. Only the hospital can tell whether a higher one covers a lower one.
    /// </summary>
    public (long Generation, long StudyLog, long Releases) Rank() => (Generation, StudyLog.Entries, Releases.Entries);

    /// <summary>Whether this head ranks above the other one.</summary>
    public bool IsAfter(RecordHead other) => Rank().CompareTo(other.Rank()) > 0;

    /// <summary>Whether both chains end at the same entries.</summary>
    public bool HasSameEnds(RecordHead other) => StudyLog == other.StudyLog && Releases == other.Releases;

    internal Digest ComputeHash()
    {
        var writer = new CanonicalWriter("FA/record-head/v1").Hospital(Hospital).Digest(Key).Digest(Run);
        writer.Int64(Generation).Int64(At.UtcTicks).Int64(StudyLog.Entries).Digest(StudyLog.Link);
        writer.Int64(Releases.Entries).Digest(Releases.Link).Int64(Decisions).Int64(RulesAt.UtcTicks);
        writer.Int32(Left.Length);
        foreach (var study in Left)
            writer.Digest(study);
        return writer.ToDigest();
    }
}
