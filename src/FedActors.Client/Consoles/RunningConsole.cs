using FedActors.Infrastructure.Membership;
using FedActors.Tables.Patients;
using FedActors.Web.Server;

namespace FedActors.Client.Consoles;

/// <summary>The federation's console while this program serves it.</summary>
public sealed class RunningConsole(ConsoleUser user, ConsoleServer server, LoginLinks links) : IAsyncDisposable
{
    private static readonly TimeSpan LoginLifetime = TimeSpan.FromHours(8);

    /// <param name="port">On loopback; 0 for a free one.</param>
    /// <param name="data">Describes the patients in reports. Only a demo knows them.</param>
    public static async Task<RunningConsole> StartAsync(
        ConsoleUser user, int port, TimeProvider clock, DataDescription? data = null)
    {
        var links = new LoginLinks(Directory.CreateTempSubdirectory("fedactors-console-").FullName, clock);
        var login = new OneTimeLinkLogin(port, links.Redeem, LoginLifetime);
        var server = await ConsoleServer.StartAsync(new FederationConsole(user, clock, data), login, clock);
        links.Announce(server.Address);
        return new RunningConsole(user, server, links);
    }

    public Uri IssueLink() => links.Issue(user.Name)!;

    public async ValueTask DisposeAsync()
    {
        await server.DisposeAsync();
        links.Announce(null);
        user.Hub.Dispose();
    }
}
