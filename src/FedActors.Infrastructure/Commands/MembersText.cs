using System.Collections.Immutable;
using System.Globalization;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Keys;

namespace FedActors.Infrastructure.Commands;

/// <summary>Formats a federation's members for display.</summary>
public static class MembersText
{
    public static MemberListing Describe(MembersFile file)
    {
        var list = file.List;
        var members = list.Members.Select(member =>
            new MemberListing.ListedMember(
                member.Name, EnumNames.Of(member.Role), list.Expires, NameKey(file.Roster, member.Name)));
        return new MemberListing(
            list.Federation, $"{file.Roster.Federation}", list.Version, list.Expires,
            [.. list.Hubs.Select(address => $"{address}")], [.. members],
            [.. list.Revoked.Select(item => new MemberListing.ListedRevocation(item.Name, item.At))]);
    }

    internal static IEnumerable<string> ListLines(MemberListing list) =>
    [
        $"{list.Federation}: members file version {list.Version}, valid until {Day(list.Expires)}",
        $"Fingerprint: {list.Fingerprint}",
        TerminalTable.Of(
            ["MEMBER", "ROLE", "KEY"], list.Members.Select(member => new[] { member.Name, member.Role, member.Key })),
        .. list.Revoked.Select(revocation => $"A key of {revocation.Name} was revoked on {Day(revocation.At)}."),
    ];

    internal static string ListApplicants(ImmutableArray<string> names) => names.IsEmpty
        ? "No join requests are pending."
        : TerminalTable.Of(["NAME"], names.Select(name => new[] { name }));

    internal static string Write(MembersPushed pushed) => pushed.New
        ? $"The hub now uses version {pushed.Version} of the members file. Members will fetch it automatically."
        : $"The hub already uses version {pushed.Version} of the members file. Nothing was changed.";

    // An officer's page shows the same digits of a new key.
    private static string NameKey(Roster roster, string name)
    {
        var hospital = roster.Hospitals.Where(id => $"{id}" == name).Select(roster.KeyOf).FirstOrDefault();
        return (roster.FindPerson(name)?.Key ?? hospital) is { } key ? $"{key.Hash}"[..16] : "";
    }

    private static string Day(DateTimeOffset at) => at.UtcDateTime.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
}
