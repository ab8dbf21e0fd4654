using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Faults;

namespace FedActors.Runtime.Membership;

/// <summary>An invitation that nobody has used yet.</summary>
/// <param name="OneTimeKey">Its public key. The office keeps no copy of the private key.</param>
public sealed record OpenInvitation(string Name, Role Role, string Serial, string OneTimeKey, DateTimeOffset Until)
{
    /// <summary>Null keeps what the office knows of the member.</summary>
    public RealIdentity? Identity { get; init; }
}

/// <summary>What the office knows, and its rules. The type is pure.</summary>
/// <param name="List">The content of the next members file.</param>
/// <param name="Invitations">At most one for each name.</param>
public sealed record OfficeState(MembersList List, ImmutableArray<OpenInvitation> Invitations)
{
    /// <summary>Why the office cannot invite this name with this role; null if it can.</summary>
    public Fault? CheckInvitation(string name, Role role)
    {
        if (List.Find(name) is { } member && member.Role != role)
            return new Fault(RuntimeFaults.NameTaken, $"'{name}' is already a member with another role.", name,
                "Choose another name, or revoke the member first.");
        var hub = List.Members.FirstOrDefault(one => one.Role == Role.Hub);
        if (role == Role.Hub && hub is not null && hub.Name != name)
            return new Fault(RuntimeFaults.NameTaken, $"The federation already has the hub '{hub.Name}'.", name,
                $"To give the hub a new key, invite '{hub.Name}' again. All nodes of a hub share one identity.");
        return null;
    }

    /// <summary>Adds an invitation. It cancels an earlier invitation of this name.</summary>
    public OfficeState Invite(OpenInvitation invitation) =>
        this with { Invitations = Invitations.RemoveAll(one => one.Name == invitation.Name).Add(invitation) };

    /// <summary>Whether the office has already granted this request.</summary>
    public bool HasGranted(JoinRequest request)
    {
        if (List.Find(request.Name) is not { } member || member.Key != request.Key)
            return false;
        if (request.InvitationSignature is null)
            return member.Serial != request.Serial;
        return List.UsedInvitations.Contains(request.Serial);
    }

    /// <summary>Why the office refuses a request; null if it may grant it.</summary>
    public Fault? CheckRequest(JoinRequest request, Digest fingerprint, DateTimeOffset now)
    {
        var name = PeerText.Safe(request.Name);
        if (List.Revoked.Any(revocation => revocation.Key == request.Key))
            return new Fault(RuntimeFaults.CertificateRevoked, $"The key of '{name}' is revoked.", name,
                "The member must move its identity folder away, and join with a new invitation.");
        if (request.InvitationSignature is null)
        {
            var isMember = List.Find(request.Name)?.Key == request.Key;
            return isMember && request.IsSigned(fingerprint, oneTimeKey: null) ? null : Forged(name);
        }
        if (List.UsedInvitations.Contains(request.Serial))
            return new Fault(RuntimeFaults.InvitationUsedTwice,
                $"The invitation of '{name}' was already used for another key.", name,
                "Ask the member for its code. If the admitted key is not the member's, revoke it and invite again.");
        if (FindInvitation(request) is not { } invitation)
            return new Fault(RuntimeFaults.InvitationUnusable, $"The office has no open invitation for '{name}'.", name,
                "A newer invitation or a revocation may have cancelled it. If the office never invited this name, "
                    + "somebody has forged the request.");
        if (!request.IsSigned(fingerprint, Certificates.ParseKey(invitation.OneTimeKey)))
            return Forged(name);
        if (now > invitation.Until)
            return new Fault(RuntimeFaults.InvitationUnusable,
                $"The invitation of '{name}' expired on {invitation.Until.UtcDateTime:u}.", name, "Invite it again.");
        if (List.Members.Any(member => member.Key == request.Key && member.Name != request.Name))
            return new Fault(RuntimeFaults.NameTaken, $"Another member already has the key of '{name}'.", name,
                "Each member must join with its own identity folder.");
        return CheckInvitation(invitation.Name, invitation.Role);
    }

    /// <summary>The role that a request gets. It must have passed <see cref="CheckRequest"/>.</summary>
    public Role FindRole(JoinRequest request) => FindInvitation(request)?.Role ?? List.Find(request.Name)!.Role;

    /// <summary>Grants a request that has passed <see cref="CheckRequest"/>. A former key is revoked.</summary>
    public OfficeState Admit(JoinRequest request, Member member, DateTimeOffset now)
    {
        var state = this;
        member = member with { Identity = FindInvitation(request)?.Identity ?? List.Find(member.Name)?.Identity };
        if (List.Find(member.Name) is { } former && former.Key != member.Key)
            state = Revoke(member.Name, now);
        var members = state.List.Members.RemoveAll(one => one.Name == member.Name).Add(member);
        var list = state.List with { Members = [.. members.OrderBy(one => one.Name, StringComparer.Ordinal)] };
        if (FindInvitation(request) is not { } used)
            return state with { List = list };
        list = list with { UsedInvitations = list.UsedInvitations.Add(used.Serial) };
        return new OfficeState(list, Invitations.Remove(used));
    }

    /// <summary>Why the office cannot revoke this name; null if it can.</summary>
    public Fault? CheckRevocation(string name)
    {
        if (List.Find(name) is { Role: Role.Hub })
            return new Fault(RuntimeFaults.UnknownMember, "The hub cannot be revoked, only replaced.", name,
                "Invite the hub again, and admit its new key. This revokes the old key.");
        if (List.Find(name) is null && Invitations.All(invitation => invitation.Name != name))
            return new Fault(RuntimeFaults.UnknownMember, $"'{name}' is neither a member nor invited.", name,
                $"The members are: {string.Join(", ", List.Members.Select(member => member.Name))}.");
        return null;
    }

    /// <summary>Removes a member, and cancels its open invitation.</summary>
    public OfficeState Revoke(string name, DateTimeOffset now)
    {
        var invitations = Invitations.RemoveAll(invitation => invitation.Name == name);
        if (List.Find(name) is not { } member)
            return this with { Invitations = invitations };
        var list = List with
        {
            Members = List.Members.Remove(member),
            Revoked = List.Revoked.Add(new Revocation(name, member.Key, now)),
        };
        return new OfficeState(list, invitations);
    }

    private OpenInvitation? FindInvitation(JoinRequest request)
    {
        if (request.InvitationSignature is null)
            return null;
        return Invitations.FirstOrDefault(one => one.Serial == request.Serial && one.Name == request.Name);
    }

    private static Fault Forged(string name) => new(RuntimeFaults.RequestMalformed,
        $"The request of '{name}' has neither the signature of an invitation nor that of a member.", name,
        "Somebody has forged or changed the request. Ask the hub's operator where it comes from.");
}
