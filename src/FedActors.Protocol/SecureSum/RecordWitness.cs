using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Protocol.SecureSum;

/// <summary>
/// Stores the hospitals' <see cref="RecordHead"/>s so that a rollback of their logs can be detected. The hub and every
/// hospital keep a witness. After a rollback, a log can outgrow the one that was lost, so a head replaces only a head
/// from the same run (one start of the node), and the witness keeps the highest heads of a few runs. Immutable.
/// </summary>
public sealed class RecordWitness
{
    /// <summary>A witness remembers this many runs of one hospital.</summary>
    public const int MaxRuns = 4;

    /// <summary>The most heads in one message: those of one hospital, and of all that it watches.</summary>
    public const int MaxHeads = MaxRuns * (LedgerWitness.MaxWatched + 1);

    private readonly ImmutableSortedDictionary<HospitalId, ImmutableList<RecordHead>> _heads;

    private RecordWitness(ImmutableSortedDictionary<HospitalId, ImmutableList<RecordHead>> heads) => _heads = heads;

    /// <summary>A witness without any heads.</summary>
    public static RecordWitness Empty { get; } =
        new(ImmutableSortedDictionary<HospitalId, ImmutableList<RecordHead>>.Empty);

    /// <summary>The heads of one hospital, the highest first.</summary>
    public ImmutableList<RecordHead> GetHeads(HospitalId hospital) => _heads.GetValueOrDefault(hospital, []);

    /// <summary>All heads, sorted by hospital.</summary>
    public ImmutableArray<RecordHead> ListAll() => [.. _heads.Values.SelectMany(heads => heads)];

    /// <summary>Selects the heads that this witness lacks, and that their hospitals have signed.</summary>
    public ImmutableArray<RecordHead> SelectNewVerifiedHeads(IEnumerable<RecordHead> heads, Roster roster) =>
    [
        .. heads.Take(MaxHeads).Where(Lacks)
            .Where(head => roster.KeyOf(head.Hospital) is { } key && head.IsSignedBy(key)),
    ];

    /// <summary>Adds heads whose signatures were already checked.</summary>
    public RecordWitness Remember(params IEnumerable<RecordHead> heads) =>
        heads.Aggregate(this, (witness, head) => witness.Lacks(head) ? witness.With(head) : witness);

    /// <summary>Whether <see cref="Remember"/> would keep this head.</summary>
    public bool Lacks(RecordHead head)
    {
        var knownHeads = GetHeads(head.Hospital).FindAll(other => other.Key == head.Key);
        if (knownHeads.Exists(head.HasSameEnds))
            return false;
        if (knownHeads.Find(other => other.Run == head.Run) is { } earlier)
            return head.IsAfter(earlier);
        return knownHeads.Count < MaxRuns || head.IsAfter(knownHeads[^1]);
    }

    private RecordWitness With(RecordHead head)
    {
        var others = GetHeads(head.Hospital).Where(other => other.Key == head.Key && other.Run != head.Run);
        var highest = others.Append(head).OrderByDescending(recordHead => recordHead.Rank()).Take(MaxRuns);
        return new RecordWitness(_heads.SetItem(head.Hospital, [.. highest]));
    }
}
