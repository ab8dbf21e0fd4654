using System.Globalization;
using System.Text;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using static FedActors.Infrastructure.Commands.OperatorRequest;

namespace FedActors.Hub.Api;

/// <summary>The hub's side of <c>members list|waiting|pull|push</c> and <c>audit list</c>.</summary>
internal static class MemberCommands
{
    public static Task<HubReply> ListAsync(OperatorHub hub, ListMembers request, CancellationToken cancellationToken) =>
        Task.FromResult<HubReply>(MembersText.Describe(Require(hub.Identity).Members));

    public static async Task<HubReply> ListApplicantsAsync(OperatorHub hub)
    {
        var requests = await CommandGuard.UseDatabaseAsync(hub, Require(hub.Requests).List);
        return new ApplicantListing([.. requests.Select(request => request.Name)]);
    }

    public static async Task<HubReply> PullAsync(
        OperatorHub hub, PullRequests request, CancellationToken cancellationToken)
    {
        var requests = await CommandGuard.UseDatabaseAsync(hub, Require(hub.Requests).List);
        return new RequestListing(requests);
    }

    public static Task<HubReply> PushAsync(OperatorHub hub, PushMembers request, CancellationToken cancellationToken)
    {
        var identity = Require(hub.Identity);
        var isNew = identity.Accept(Encoding.UTF8.GetBytes(request.File), MembersFile.DefaultName);
        return Task.FromResult<HubReply>(new MembersPushed(identity.Roster.Version, isNew));
    }

    public static async Task<HubReply> ListTrailAsync(
        OperatorHub hub, ListTrail request, CancellationToken cancellationToken)
    {
        var trail = Require(hub.Trail);
        var since = ParseDay(request.Since);
        var entries = await CommandGuard.UseDatabaseAsync(hub, () => trail.List(since, request.Person?.Trim()));
        return new TrailListing(entries);
    }

    private static DateTimeOffset ParseDay(string? text)
    {
        if (text is null)
            return DateTimeOffset.MinValue;
        if (DateTimeOffset.TryParseExact(
            text, "yyyy-MM-dd", CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var day))
            return day;
        throw new FaultException(new Fault(
            InputFaults.Usage, $"'{UntrustedText.Sanitize(text)}' is not a valid date.", "--since",
            "Write, for example, 2027-01-31."));
    }

    private static T Require<T>(T? service) where T : class => service ?? throw new FaultException(
        new Fault(InfrastructureFaults.NodeNotLeading, "This node cannot answer for the hub.", "",
            "Run the command at a node with the role coordinator. 'cluster show' lists the nodes."));
}
