using System.Collections.Immutable;

namespace FedActors.Infrastructure.Membership;

/// <summary>
/// Orders members files, and merges the two branches of a fork, which arises when the office continues from an old copy
/// of its folder. This type has no side effects.
/// </summary>
internal static class MembersHistory
{
    /// <summary>Decides whether a member that has <paramref name="known"/> may accept another file. It may accept only
    /// a later one. So a key whose end it has seen never returns.</summary>
    public static MembersFileRelation Compare(MembersList known, MembersList offered)
    {
        var knownId = known.ComputeId();
        var offeredId = offered.ComputeId();
        if (offeredId == knownId)
            return MembersFileRelation.Same;
        if (known.Predecessors.Contains(offeredId))
            return MembersFileRelation.Earlier;
        if (!offered.Predecessors.Contains(knownId) || offered.Version <= known.Version)
            return MembersFileRelation.Fork;
        return AccountsForEachKey(known, offered) ? MembersFileRelation.Later : MembersFileRelation.Fork;
    }

    /// <summary>
    /// The content of a file that continues both branches. It keeps the revocations of both, and the members of both.
    /// If the branches disagree about a member, its key is revoked: nobody can tell which decision still holds.
    /// </summary>
    /// <param name="own">What the office has. Its predecessors include the last file that it has signed.</param>
    /// <param name="signed">A file that the office does not know.</param>
    public static MembersList Merge(MembersList own, MembersList signed, DateTimeOffset now)
    {
        ImmutableArray<Revocation> revoked = [.. signed.Revoked.Union(own.Revoked)];
        var revokedKeys = revoked.Select(revocation => revocation.Key).ToHashSet();
        var listed = signed.Members.Concat(own.Members).DistinctBy(Identify)
            .Where(member => !revokedKeys.Contains(member.Key)).ToList();
        var disputed = FindOverruled(own, signed).Concat(FindOverruled(signed, own)).ToHashSet();
        disputed.UnionWith(FindRivals([.. listed.Where(member => !disputed.Contains(member.Key))]));
        var ended = listed.Where(member => disputed.Contains(member.Key)).ToList();
        var lastMove = own.HubsSince > signed.HubsSince ? own : signed;
        return own with
        {
            Version = Math.Max(own.Version, signed.Version),
            Hubs = lastMove.Hubs,
            HubsSince = lastMove.HubsSince,
            Members = [.. listed.Except(ended).OrderBy(member => member.Name, StringComparer.Ordinal)],
            Revoked = revoked.AddRange(ended.Select(member => Revocation.Of(member, now))),
            UsedInvitations = [.. signed.UsedInvitations.Union(own.UsedInvitations)],
            CancelledInvitations = [.. signed.CancelledInvitations.Union(own.CancelledInvitations)],
            Predecessors = [.. signed.Predecessors.Append(signed.ComputeId()).Union(own.Predecessors)],
        };
    }

    // A key that vanished without a revocation could return in a later file.
    private static bool AccountsForEachKey(MembersList known, MembersList offered)
    {
        var revoked = offered.ListRevokedKeys();
        if (!revoked.IsSupersetOf(known.ListRevokedKeys()))
            return false;
        var listed = offered.Members.Select(Identify).ToHashSet();
        return known.Members.All(member => revoked.Contains(member.Key) || listed.Contains(Identify(member)));
    }

    // The keys that one branch has admitted in ignorance of the other's decision about their name or their invitation.
    private static IEnumerable<string> FindOverruled(MembersList branch, MembersList other)
    {
        var shared = other.Members.Select(Identify).ToHashSet();
        var endedNames = other.Revoked.Except(branch.Revoked).Select(revocation => revocation.Name).ToHashSet();
        return branch.Members.Where(member => !shared.Contains(Identify(member)))
            .Where(member => endedNames.Contains(member.Name) || HasSpentInvitation(other, member))
            .Select(member => member.Key);
    }

    // An invitation works once, so the first key keeps it.
    private static bool HasSpentInvitation(MembersList other, Member member)
    {
        if (!other.HasClosed(member.Invitation))
            return false;
        return !other.Members.Any(rival => rival.Invitation == member.Invitation && rival.Since > member.Since);
    }

    // The keys of members that share a name or a key.
    private static IEnumerable<string> FindRivals(List<Member> members)
    {
        var groups = members.GroupBy(member => member.Name).Concat(members.GroupBy(member => member.Key));
        return groups.Where(group => group.Count() > 1).SelectMany(group => group).Select(member => member.Key);
    }

    private static string Identify(Member member) => $"{member.Name} {member.Role} {member.Key}";
}
