using System.Globalization;
using FedActors.Hospital.Admin.Consoles;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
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

    private string LastPortFile => Path.Combine(node.Data, "console-port");

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        var options = node.Hospital!.Console;
        var links = LoginLinks.ForNode(node.Data, clock);
        await TryAsync(async () =>
        {
            links.Announce(null);
            if (options.Port is not { } port)
                return;
            var server = await OpenLoopbackAsync(
                port, chosen => new OneTimeLinkLogin(chosen, links.Redeem, options.LoginLifetime));
            links.Announce(server.Address);
            PrivateFile.WriteAllText(LastPortFile, Invariant($"{server.Address.Port}"));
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

    // An automatic port stays the same while it is free. A page that was open during a restart then gets an answer.
    private async Task<ConsoleServer> OpenLoopbackAsync(int port, Func<int, ConsoleLogin> createLogin)
    {
        var lastPort = port == 0 && File.Exists(LastPortFile) ? await File.ReadAllTextAsync(LastPortFile) : null;
        if (!ushort.TryParse(lastPort, CultureInfo.InvariantCulture, out var preferred))
            return await OpenAsync(createLogin(port));
        try
        {
            return await OpenAsync(createLogin(preferred));
        }
        catch (FaultException)
        {
            return await OpenAsync(createLogin(port));
        }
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
