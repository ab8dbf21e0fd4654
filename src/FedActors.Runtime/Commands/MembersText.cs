using System.Globalization;
using FedActors.Protocol.Keys;
using FedActors.Runtime.Api;
using FedActors.Runtime.Hocon;
using FedActors.Runtime.Membership;

namespace FedActors.Runtime.Commands;

/// <summary>The answer to <c>members list</c>. A person's program writes it from her own members file.</summary>
public static class MembersText
{
    public static OperatorReply Describe(MembersFile file)
    {
        var list = file.List;
        var document = new MemberListing(
            list.Federation, $"{file.Roster.Federation}", list.Version, list.Expires,
            [.. list.Hubs.Select(address => $"{address}")],
            [.. list.Members.Select(one => new MemberListing.ListedMember(one.Name, Names.Of(one.Role), list.Expires))],
            [.. list.Revoked.Select(one => new MemberListing.ListedRevocation(one.Name, one.At))]);
        var rows = list.Members.Select(member =>
            new[] { member.Name, Names.Of(member.Role), NameKey(file.Roster, member.Name) });
        List<string> lines =
        [
            $"{list.Federation}: members file of version {list.Version}, valid until {Day(list.Expires)}",
            $"Fingerprint: {file.Roster.Federation}",
            TerminalTable.Of(["MEMBER", "ROLE", "KEY"], rows),
            .. list.Revoked.Select(revocation => $"A key of {revocation.Name} was revoked on {Day(revocation.At)}."),
        ];
        return new OperatorReply(document, string.Join('\n', lines));
    }

    // An officer's page shows the same digits of a new key.
    private static string NameKey(Roster roster, string name)
    {
        var hospital = roster.Hospitals.Where(one => $"{one}" == name).Select(roster.KeyOf).FirstOrDefault();
        return (roster.FindPerson(name)?.Key ?? hospital) is { } key ? $"{key.Hash}"[..16] : "";
    }

    private static string Day(DateTimeOffset at) => at.UtcDateTime.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
}
