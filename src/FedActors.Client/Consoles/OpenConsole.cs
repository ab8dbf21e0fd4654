using FedActors.Consoles;

namespace FedActors.Client.Consoles;

/// <summary>The federation's console while this program serves it.</summary>
internal sealed class OpenConsole(HubLine hub, ConsoleServer server, LoginLinks links) : IAsyncDisposable
{
    private static readonly TimeSpan Session = TimeSpan.FromHours(8);

    /// <param name="hub">The console disposes it.</param>
    /// <param name="port">On loopback; 0 for a free one.</param>
    public static async Task<OpenConsole> StartAsync(HubLine hub, int port, Terminal terminal)
    {
        var links = new LoginLinks(Directory.CreateTempSubdirectory("fedactors-console-").FullName, terminal.Clock);
        var door = new LinkDoor(port, links.Redeem, Session);
        var server = await ConsoleServer.StartAsync(new FederationConsole(hub, terminal), door, terminal.Clock);
        links.Announce(server.Address);
        return new OpenConsole(hub, server, links);
    }

    /// <summary>Calls <paramref name="printLinks"/> now, and after each Enter. Returns after Ctrl+C.</summary>
    public static async Task ServeAsync(Action printLinks, CancellationToken cancel)
    {
        printLinks();
        var keys = new Thread(() =>
        {
            while (Console.In.ReadLine() is not null && !cancel.IsCancellationRequested)
                printLinks();
        });
        keys.IsBackground = true;
        if (!Console.IsInputRedirected)
            keys.Start();
        await Task.Delay(Timeout.Infinite, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public Uri IssueLink() => links.Issue(hub.Person)!;

    public async ValueTask DisposeAsync()
    {
        await server.DisposeAsync();
        links.Announce(null);
        hub.Dispose();
    }
}
