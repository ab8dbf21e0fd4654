using System.Collections.Immutable;
using FedActors.Infrastructure.Faults;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Text;

namespace FedActors.Infrastructure.Membership;

/// <summary>An invitation that has not been used yet.</summary>
/// <param name="OneTimeKey">Its public key. The office keeps no copy of the private key.</param>
public sealed record OpenInvitation(string Name, Role Role, string Serial, string OneTimeKey, DateTimeOffset Until)
{
    /// <summary>Null keeps what the office knows of the member.</summary>
    public RealIdentity? Identity { get; init; }

    /// <summary>Whether the office has caught up since. It may have cancelled the invitation, and forgotten that.
    /// </summary>
    public bool IsDoubtful { get; init; }
}

/// <summary>The certificate authority's state and the rules for changing it. This type has no side effects.</summary>
/// <param name="List">The content of the next members file. Its version and dates are still those of the last file.
/// </param>
/// <param name="Invitations">At most one for each name.</param>
public sealed record OfficeState(MembersList List, ImmutableArray<OpenInvitation> Invitations)
{
    /// <summary>Why the office cannot invite this name with this role; null if it can.</summary>
    public Fault? CheckInvitation(string name, Role role)
    {
        if (List.Find(name) is { } member && member.Role != role)
            return new Fault(InfrastructureFaults.NameTaken, $"'{name}' is already a member with another role.", name,
                "Choose another name, or revoke the member first.");
        var hub = List.Members.FirstOrDefault(item => item.Role == Role.Hub);
        if (role == Role.Hub && hub is not null && hub.Name != name)
            return new Fault(InfrastructureFaults.NameTaken, $"The federation already has the hub '{hub.Name}'.", name,
                $"To give the hub a new key, invite '{hub.Name}' again. All nodes of a hub share one identity.");
        return null;
    }

    /// <summary>Adds an invitation. It cancels an earlier invitation of this name.</summary>
    public OfficeState Invite(OpenInvitation invitation)
    {
        var state = CancelInvitation(invitation.Name);
        return state with { Invitations = state.Invitations.Add(invitation) };
    }

    /// <summary>Whether the office has already granted this request.</summary>
    public bool HasGranted(JoinRequest request)
    {
        if (List.Find(request.Name) is not { } member || member.Key != request.Key)
            return false;
        return List.UsedInvitations.Contains(request.Serial);
    }

    /// <summary>Why the office refuses a request; null if it may grant it.</summary>
    public Fault? CheckRequest(JoinRequest request, Digest fingerprint, DateTimeOffset now)
    {
        var name = UntrustedText.Sanitize(request.Name);
        if (List.Revoked.Any(revocation => revocation.Key == request.Key))
            return new Fault(InfrastructureFaults.CertificateRevoked, $"The key of '{name}' is revoked.", name,
                "The member must move its identity folder aside and join with a new invitation.");
        if (List.UsedInvitations.Contains(request.Serial))
            return new Fault(InfrastructureFaults.InvitationUsedTwice,
                $"The invitation for '{name}' was already used for another key.", name,
                "Ask the member for its code. If the admitted key is not the member's, revoke it and invite again.");
        if (FindInvitation(request) is not { } invitation)
            return new Fault(
                InfrastructureFaults.InvitationUnusable, $"The office has no open invitation for '{name}'.", name,
                "A newer invitation or a revocation may have cancelled it. If the office was restored from a copy, "
                    + "invite the member again. If it never invited this name, somebody has forged the request.");
        if (!request.IsSigned(fingerprint, Certificates.ParseKey(invitation.OneTimeKey)))
            return CreateForgeryFault(name);
        if (invitation.IsDoubtful)
            return new Fault(InfrastructureFaults.InvitationUnusable,
                $"The invitation for '{name}' is older than the office's catch-up, and may have been cancelled.", name,
                "Invite it again, if it should still join.");
        if (now > invitation.Until)
            return new Fault(InfrastructureFaults.InvitationUnusable,
                Invariant($"The invitation for '{name}' expired on {invitation.Until.UtcDateTime:u}."), name,
                "Invite it again.");
        if (List.Members.Any(member => member.Key == request.Key && member.Name != request.Name))
            return new Fault(InfrastructureFaults.NameTaken,
                $"Another member already has the same key as '{name}'.", name,
                "Each member must join with its own identity folder.");
        return CheckInvitation(invitation.Name, invitation.Role);
    }

    /// <summary>Grants a request that has passed <see cref="CheckRequest"/>. A former key is revoked.</summary>
    public OfficeState Admit(JoinRequest request, DateTimeOffset now)
    {
        var invitation = FindInvitation(request)!;
        var formerMember = List.Find(request.Name);
        var member = new Member(request.Name, invitation.Role, request.Key, invitation.Serial, now, Certificate: "")
        {
            Reader = request.Reader,
            Identity = invitation.Identity ?? formerMember?.Identity,
        };
        var list = formerMember is null || formerMember.Key == member.Key ? List : RevokeKey(formerMember, now);
        var members = list.Members.RemoveAll(item => item.Name == member.Name).Add(member);
        list = list with
        {
            Members = [.. members.OrderBy(item => item.Name, StringComparer.Ordinal)],
            UsedInvitations = list.UsedInvitations.Add(invitation.Serial),
        };
        return new OfficeState(list, Invitations.Remove(invitation));
    }

    /// <summary>Why the office cannot revoke this name; null if it can.</summary>
    public Fault? CheckRevocation(string name)
    {
        if (List.Find(name) is { Role: Role.Hub })
            return new Fault(InfrastructureFaults.UnknownMember, "The hub cannot be revoked, only replaced.", name,
                "Invite the hub again, and admit its new key. This revokes the old key.");
        if (List.Find(name) is null && Invitations.All(invitation => invitation.Name != name))
            return new Fault(InfrastructureFaults.UnknownMember, $"'{name}' is neither a member nor invited.", name,
                $"The members are: {string.Join(", ", List.Members.Select(member => member.Name))}.");
        return null;
    }

    /// <summary>Removes a member, and cancels its open invitation.</summary>
    public OfficeState Revoke(string name, DateTimeOffset now)
    {
        var list = List.Find(name) is { } member ? RevokeKey(member, now) : List;
        return new OfficeState(list, Invitations).CancelInvitation(name);
    }

    /// <summary>Whether the office has signed this file, or has caught up with it.</summary>
    public bool Knows(MembersList signedList) => List.Predecessors.Contains(signedList.ComputeId());

    /// <summary>Takes over what a genuine file says, and this copy of the office has missed.</summary>
    public OfficeState CatchUp(MembersList signedList, DateTimeOffset now)
    {
        if (Knows(signedList))
            return this;
        var open = Invitations.Where(invitation => !signedList.HasClosed(invitation.Serial));
        var doubtful = open.Select(invitation => invitation with { IsDoubtful = true });
        return new OfficeState(MembersHistory.Merge(List, signedList, now), [.. doubtful]);
    }

    /// <summary>Records that the office has signed this file. Each later file names it.</summary>
    public OfficeState Record(MembersList signedList) =>
        this with { List = signedList with { Predecessors = signedList.Predecessors.Add(signedList.ComputeId()) } };

    private MembersList RevokeKey(Member member, DateTimeOffset now) => List with
    {
        Members = List.Members.Remove(member),
        Revoked = List.Revoked.Add(Revocation.Of(member, now)),
    };

    private OfficeState CancelInvitation(string name)
    {
        if (Invitations.FirstOrDefault(invitation => invitation.Name == name) is not { } open)
            return this;
        var list = List with { CancelledInvitations = List.CancelledInvitations.Add(open.Serial) };
        return new OfficeState(list, Invitations.Remove(open));
    }

    private OpenInvitation? FindInvitation(JoinRequest request) =>
        Invitations.FirstOrDefault(
            invitation => invitation.Serial == request.Serial && invitation.Name == request.Name);

    private static Fault CreateForgeryFault(string name) => new(InfrastructureFaults.RequestMalformed,
        $"The request from '{name}' lacks the signature of its key or of its invitation.", name,
        "Somebody forged or changed the request. Ask the hub's operator where it came from.");
}
