using System.Collections.Immutable;

namespace FedActors.Node.Roles;

/// <summary>A member of the cluster, as one node sees it.</summary>
/// <param name="MayLead">Whether it is a seed node of the hub.</param>
/// <param name="IsUp">False while it is still joining.</param>
/// <param name="SilentFor">How long this node has missed its heartbeats; zero while they arrive.</param>
internal sealed record ObservedMember(bool MayLead, bool IsUp, TimeSpan SilentFor)
{
    public bool IsSilent => SilentFor > TimeSpan.Zero;
}

/// <summary>
/// Decides which members a node removes from the cluster. It is Akka's keep-majority strategy, except that a node goes
/// only by the heartbeats that it misses itself, and only seed nodes remove others. Akka's resolver would remove both
/// ends of a broken link, so one hospital's firewall could stop the hub.
/// </summary>
/// <remarks>A wrong decision costs only time: the term in the database keeps two leaders from both writing.</remarks>
internal static class DowningPolicy
{
    // Longer than two nodes can differ in noticing a broken link, plus the time that gossip needs.
    private static readonly TimeSpan HeadStart = TimeSpan.FromSeconds(3);

    /// <summary>The indices of the members to remove now, which may be the node itself.</summary>
    /// <param name="members">All members, from the oldest to the youngest.</param>
    /// <param name="self">The index of the deciding node.</param>
    /// <param name="stableAfter">How long a member must have been silent.</param>
    public static ImmutableArray<int> Decide(ImmutableArray<ObservedMember> members, int self, TimeSpan stableAfter)
    {
        var voters = members.Where(IsVoter).ToList();
        var silentVoters = voters.FindAll(voter => voter.IsSilent);
        // If only the link between two seed nodes is broken, both have a majority. The older one then decides first.
        var yields = members.Take(self).Any(older => IsVoter(older) && older.IsSilent);
        var patience = yields ? stableAfter + HeadStart : stableAfter;
        if (silentVoters.Exists(voter => voter.SilentFor < patience))
            return [];
        if (silentVoters.Count > 0 && !HasMajority(voters.Count, silentVoters.Count, hearsOldest: !voters[0].IsSilent))
            return [self];
        if (!members[self].MayLead)
            return [];
        return [.. Enumerable.Range(0, members.Length).Where(index => members[index].SilentFor >= stableAfter)];
    }

    private static bool IsVoter(ObservedMember member) => member is { MayLead: true, IsUp: true };

    // In a tie, the side with the leader survives.
    private static bool HasMajority(int voters, int silent, bool hearsOldest) =>
        2 * silent < voters || (2 * silent == voters && hearsOldest);
}
