using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Identity;

namespace FedActors.Infrastructure.Membership;

/// <summary>The signed content of a <see cref="MembersFile"/>.</summary>
/// <param name="Federation">The federation's name.</param>
/// <param name="Version">Grows with each file that the office issues.</param>
/// <param name="Expires">The federation's only expiry. After this time, no hospital releases anything. So a hub cannot
/// withhold a revocation for ever.</param>
/// <param name="Hubs">The addresses of the hub's nodes.</param>
/// <param name="HubsSince">When the office chose these addresses.</param>
/// <param name="Members">Sorted by name.</param>
/// <param name="Revoked">Every key that the office has ever revoked or replaced.</param>
/// <param name="UsedInvitations">The serial numbers of the invitations that the office has accepted.</param>
/// <param name="CancelledInvitations">The serial numbers of the invitations that the office has cancelled.</param>
/// <param name="Predecessors">The ids of all earlier files, so that a member may skip versions.</param>
public sealed record MembersList(
    string Federation, int Version, DateTimeOffset Issued, DateTimeOffset Expires, ImmutableArray<HostPort> Hubs,
    DateTimeOffset HubsSince, ImmutableArray<Member> Members, ImmutableArray<Revocation> Revoked,
    ImmutableArray<string> UsedInvitations, ImmutableArray<string> CancelledInvitations,
    ImmutableArray<string> Predecessors)
{
    // Only the office can sign a file, so 128 bits are enough. Each later file repeats them.
    private const int IdDigits = 32;

    /// <summary>Null if no member has this name.</summary>
    public Member? Find(string name) => Members.FirstOrDefault(member => member.Name == name);

    /// <summary>Whether the invitation with this serial number is used or cancelled.</summary>
    public bool HasClosed(string serial) => UsedInvitations.Contains(serial) || CancelledInvitations.Contains(serial);

    /// <summary>The keys in <see cref="Revoked"/>.</summary>
    public HashSet<string> ListRevokedKeys() => [.. Revoked.Select(revocation => revocation.Key)];

    /// <summary>The revoked or replaced keys that this name has had in this role.</summary>
    public IEnumerable<string> ListFormerKeys(string name, Role role) =>
        Revoked.Where(revoked => revoked.Name == name && revoked.Role == role).Select(revoked => revoked.Key);

    /// <summary>The id by which later files name this one. All versions must compute the same id, so never add a field
    /// here.</summary>
    public string ComputeId()
    {
        using var writer = new CanonicalWriter("FA/members/v4");
        writer.Text(Federation).Int32(Version).Int64(Issued.UtcTicks).Int64(Expires.UtcTicks);
        writer.Int64(HubsSince.UtcTicks).Int32(Hubs.Length);
        foreach (var hub in Hubs)
            writer.Text(hub.Host).Int32(hub.Port);
        writer.Int32(Members.Length);
        foreach (var member in Members)
        {
            writer.Text(member.Name).Int32((int)member.Role).Text(member.Key);
            writer.Text(member.Invitation).Int64(member.Since.UtcTicks);
            writer.Text(member.Certificate).Text(member.Reader ?? "");
            writer.Text(member.Identity?.FullName ?? "").Text(member.Identity?.Institution ?? "");
        }
        writer.Int32(Revoked.Length);
        foreach (var revocation in Revoked)
            writer.Text(revocation.Name).Text(revocation.Key).Int64(revocation.At.UtcTicks);
        WriteTexts(writer, UsedInvitations);
        WriteTexts(writer, CancelledInvitations);
        WriteTexts(writer, Predecessors);
        return $"{writer.Hash()}"[..IdDigits];
    }

    private static void WriteTexts(CanonicalWriter writer, ImmutableArray<string> texts)
    {
        writer.Int32(texts.Length);
        foreach (var text in texts)
            writer.Text(text);
    }
}

/// <summary>A federation member: the hub, a hospital or a user.</summary>
/// <param name="Key">The public key, 128 hex digits.</param>
/// <param name="Invitation">The serial number of the invitation with which the key has joined.</param>
/// <param name="Since">When the office admitted the key.</param>
/// <param name="Certificate">The key's X.509 certificate, in Base64. Each file has a new one, which expires with the
/// file. It is empty until the office signs a file.</param>
public sealed record Member(
    string Name, Role Role, string Key, string Invitation, DateTimeOffset Since, string Certificate)
{
    /// <inheritdoc cref="JoinRequest.Reader"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Reader { get; init; }

    /// <summary>Null unless an invitation has said it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RealIdentity? Identity { get; init; }
}

/// <summary>A member's real-world identity, as vouched for by the office. Any field may be empty.</summary>
public sealed record RealIdentity(string FullName, string Institution);

/// <summary>A key that was revoked or replaced. It may have been stolen, so the office never admits it again.</summary>
public sealed record Revocation(string Name, string Key, DateTimeOffset At)
{
    /// <summary>The role that the key had. Null if version 3.0 has revoked it. Such a key counts in no role, because
    /// this version reads nothing that it signed while it was valid.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Role? Role { get; init; }

    /// <summary>Ends the key of a member.</summary>
    public static Revocation Of(Member member, DateTimeOffset now) =>
        new(member.Name, member.Key, now) { Role = member.Role };
}
