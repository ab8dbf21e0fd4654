using System.Collections.Immutable;

namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>members list</c>: the hub's members file, without its keys.</summary>
public sealed record MemberListing(
    string Federation, string Fingerprint, int Version, DateTimeOffset Expires, ImmutableArray<string> Hubs,
    ImmutableArray<MemberListing.ListedMember> Members,
        ImmutableArray<MemberListing.ListedRevocation> Revoked) : HubReply
{
    /// <param name="Until">When the member's certificate expires: together with the file.</param>
    /// <param name="Key">The first digits of the key's hash; empty for the hub.</param>
    public sealed record ListedMember(string Name, string Role, DateTimeOffset Until, string Key);

    public sealed record ListedRevocation(string Name, DateTimeOffset At);
}
