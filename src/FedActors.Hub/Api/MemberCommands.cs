using System.Globalization;
using System.Text;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Api;
using FedActors.Runtime.Commands;
using FedActors.Runtime.Faults;
using FedActors.Runtime.Membership;
using static FedActors.Runtime.Commands.OperatorRequest;

namespace FedActors.Hub.Api;

/// <summary>The hub's side of <c>members list|pull|push</c> and <c>audit list</c>.</summary>
internal static class MemberCommands
{
    public static Task<OperatorReply> ListAsync(OperatorHub hub, ListMembers request, CancellationToken cancel) =>
        Task.FromResult(MembersText.Describe(Require(hub.Identity).Members));

    public static async Task<OperatorReply> PullAsync(OperatorHub hub, PullRequests request, CancellationToken cancel)
    {
        var requests = await CommandGuard.UseDatabaseAsync(hub, Require(hub.Requests).List);
        var rows = requests.Select(one => new[] { one.Name });
        var text = requests.IsEmpty ? "No request waits for the office." : TerminalTable.Of(["NAME"], rows);
        return new OperatorReply(new RequestListing(requests), text);
    }

    public static Task<OperatorReply> PushAsync(OperatorHub hub, PushMembers request, CancellationToken cancel)
    {
        var identity = Require(hub.Identity);
        var isNew = identity.Accept(Encoding.UTF8.GetBytes(request.File), MembersFile.UsualName);
        var version = identity.Roster.Version;
        var text = isNew
            ? $"The hub now uses the members file of version {version}. The members fetch it by themselves."
            : $"The hub already uses the members file of version {version}. Nothing was changed.";
        return Task.FromResult(new OperatorReply(new MembersPushed(version, isNew), text));
    }

    public static async Task<OperatorReply> ListTrailAsync(OperatorHub hub, ListTrail request, CancellationToken cancel)
    {
        var trail = Require(hub.Trail);
        var since = ParseDay(request.Since);
        var entries = await CommandGuard.UseDatabaseAsync(hub, () => trail.List(since, request.Person));
        var rows = entries.Select(entry =>
            new[] { $"{entry.At:u}", entry.Person, entry.Role, entry.Command, entry.Outcome, entry.Object });
        var text = TerminalTable.Of(["TIME", "PERSON", "ROLE", "COMMAND", "OUTCOME", "OBJECT"], rows);
        return new OperatorReply(new TrailListing(entries), text);
    }

    private static DateTimeOffset ParseDay(string? text)
    {
        if (text is null)
            return DateTimeOffset.MinValue;
        if (DateTimeOffset.TryParseExact(
            text, "yyyy-MM-dd", CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var day))
            return day;
        throw new FaultException(new Fault(
            InputFaults.Usage, $"'{PeerText.Safe(text)}' is not a day.", "--since", "Write, for example, 2027-01-31."));
    }

    private static T Require<T>(T? service) where T : class => service ?? throw new FaultException(
        new Fault(RuntimeFaults.NodeNotLeading, "This node cannot answer for the hub.", "",
            "Run the command at a node with the role coordinator. 'cluster show' lists the nodes."));
}
