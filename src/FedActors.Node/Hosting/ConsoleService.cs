using FedActors.Hospital.Admin.Consoles;
using FedActors.Infrastructure.Membership;
using FedActors.Node.Configuration;
using FedActors.Node.Logins;
using FedActors.Protocol.Faults;
using FedActors.Web.Server;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FedActors.Node.Hosting;

/// <summary>Serves a hospital's console while its node runs. The node also works if a door cannot open.</summary>
internal sealed class ConsoleService(
    NodeOptions node, HospitalConsole console, TimeProvider clock, ILogger<ConsoleService> log)
    : IHostedService, IAsyncDisposable
{
    private readonly List<ConsoleServer> _servers = [];

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        var options = node.Hospital!.Console;
        var links = LoginLinks.ForNode(node.Data, clock);
        await TryAsync(async () =>
        {
            links.Announce(null);
            if (options.Port is { } port)
                links.Announce(
                    (await OpenAsync(new OneTimeLinkLogin(port, links.Redeem, options.LoginLifetime))).Address);
        });
        if (options.Intranet is not { } intranet)
            return;
        await TryAsync(async () =>
        {
            await OpenAsync(new OidcLogin(intranet, options.LoginLifetime, log));
            log.LogInformation("The console is listening for data officers at https://{Address}/", intranet.Address);
        });
    }

    public Task StopAsync(CancellationToken cancellationToken) => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers)
            await server.DisposeAsync();
        _servers.Clear();
    }

    private async Task<ConsoleServer> OpenAsync(ConsoleLogin login)
    {
        _servers.Add(await ConsoleServer.StartAsync(console, login, clock));
        return _servers[^1];
    }

    private async Task TryAsync(Func<Task> open)
    {
        try
        {
            await open();
        }
        catch (Exception e) when (e is FaultException or IOException or UnauthorizedAccessException)
        {
            log.LogError("One of this node's consoles is unavailable: {Reason}", e.Message);
        }
    }
}
