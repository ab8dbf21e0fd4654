using FedActors.Reports.Serving;
using FedActors.Runtime.Membership;

namespace FedActors.Client.Consoles;

/// <summary>The federation's console while this program serves it.</summary>
public sealed class OpenConsole(HubLine hub, ConsoleServer server, LoginLinks links) : IAsyncDisposable
{
    private static readonly TimeSpan Session = TimeSpan.FromHours(8);

    /// <param name="hub">The console disposes it.</param>
    /// <param name="port">On loopback; 0 for a free one.</param>
    public static async Task<OpenConsole> StartAsync(HubLine hub, int port, TimeProvider clock)
    {
        var links = new LoginLinks(Directory.CreateTempSubdirectory("fedactors-console-").FullName, clock);
        var door = new LinkDoor(port, links.Redeem, Session);
        var server = await ConsoleServer.StartAsync(new FederationConsole(hub, clock), door, clock);
        links.Announce(server.Address);
        return new OpenConsole(hub, server, links);
    }

    public Uri IssueLink() => links.Issue(hub.Person)!;

    public async ValueTask DisposeAsync()
    {
        await server.DisposeAsync();
        links.Announce(null);
        hub.Dispose();
    }
}
