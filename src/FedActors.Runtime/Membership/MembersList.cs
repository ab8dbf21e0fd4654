using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Hocon;

namespace FedActors.Runtime.Membership;

/// <summary>What the office signs in a <see cref="MembersFile"/>.</summary>
/// <param name="Federation">The federation's name.</param>
/// <param name="Version">Grows with each file that the office issues.</param>
/// <param name="Expires">After this time, no hospital releases anything. So a hub cannot withhold a revocation for
/// ever.</param>
/// <param name="Hubs">The addresses of the hub's nodes.</param>
/// <param name="Members">Sorted by name.</param>
/// <param name="UsedInvitations">The serial numbers of the invitations that the office has accepted.</param>
public sealed record MembersList(
    string Federation, int Version, DateTimeOffset Issued, DateTimeOffset Expires, ImmutableArray<HostPort> Hubs,
    ImmutableArray<Member> Members, ImmutableArray<Revocation> Revoked, ImmutableArray<string> UsedInvitations)
{
    /// <summary>Null if no member has this name.</summary>
    public Member? Find(string name) => Members.FirstOrDefault(member => member.Name == name);

    /// <summary>The hash of every field.</summary>
    public Digest Statement()
    {
        using var writer = new CanonicalWriter("FA/members/v3");
        writer.Text(Federation).Int32(Version).Int64(Issued.UtcTicks).Int64(Expires.UtcTicks);
        writer.Int32(Hubs.Length);
        foreach (var hub in Hubs)
            writer.Text(hub.Host).Int32(hub.Port);
        writer.Int32(Members.Length);
        foreach (var member in Members)
        {
            writer.Text(member.Name).Int32((int)member.Role).Text(member.Key);
            writer.Int64(member.Until.UtcTicks).Text(member.Serial).Text(member.Certificate).Text(member.Reader ?? "");
            writer.Text(member.Identity?.FullName ?? "").Text(member.Identity?.Institution ?? "");
        }
        writer.Int32(Revoked.Length);
        foreach (var revocation in Revoked)
            writer.Text(revocation.Name).Text(revocation.Key).Int64(revocation.At.UtcTicks);
        writer.Int32(UsedInvitations.Length);
        foreach (var serial in UsedInvitations)
            writer.Text(serial);
        return writer.Hash();
    }
}

/// <summary>The hub, a hospital or a person.</summary>
/// <param name="Key">The public key, 128 hex digits.</param>
/// <param name="Until">When the certificate expires.</param>
/// <param name="Serial">The certificate's serial number.</param>
/// <param name="Certificate">The newest X.509 certificate of the key, in Base64.</param>
public sealed record Member(
    string Name, Role Role, string Key, DateTimeOffset Until, string Serial, string Certificate)
{
    /// <inheritdoc cref="JoinRequest.Reader"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Reader { get; init; }

    /// <summary>Null unless an invitation has said it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RealIdentity? Identity { get; init; }
}

/// <summary>Who a member is outside the federation. The office vouches for it. Each text may be empty.</summary>
public sealed record RealIdentity(string FullName, string Institution);

/// <summary>A key that was revoked or replaced. It may be stolen, so the office never admits it again.</summary>
public sealed record Revocation(string Name, string Key, DateTimeOffset At);
