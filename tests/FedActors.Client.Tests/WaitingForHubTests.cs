using System.Net;
using System.Net.Sockets;
using System.Text;
using FedActors.Client.Connection;
using FedActors.Client.Signing;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Client.Tests;

/// <summary>What a person reads while her command waits for the hub.</summary>
public sealed class WaitingForHubTests
{
    [TestCase(true, "waits new")]
    [TestCase(false, "old waits new")]
    public void A_notebook_shows_only_the_attempts_that_fail_while_it_waits(bool isBrief, string shown)
    {
        var lines = new List<string>();
        var news = new JobWatchFilter(new ProgressLog(lines.Add, TimeProvider.System) { IsBrief = isBrief });
        var failure = new FailedAttempt("job", 1, 1, "FA-5001", "", []);

        news.Report(failure, "old");
        news.Report(new JobWaiting("job", Waiting: true, ""), "waits");
        news.Report(failure, "new");
        // After a lost connection, the hub tells the past again.
        news.Report(failure, "old");

        Assert.That(lines.Select(line => line.Split(' ')[^1]), Is.EqualTo(shown.Split(' ')));
    }

    [TestCase("")]
    [TestCase("HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{")]
    [TestCase("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n")]
    public async Task A_hub_that_dies_during_a_command_is_explained_in_our_own_words(string lastWords)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var hub = HubEndpoint.AtLoopback($"{listener.LocalEndpoint}");
        var command = OperatorClient.RunSingleAsync(hub, new OperatorRequest.AbortJob("job", "test"), default);

        using (var connection = await listener.AcceptSocketAsync())
        {
            await connection.ReceiveAsync(new byte[4096]);
            await connection.SendAsync(Encoding.ASCII.GetBytes(lastWords));
        }

        var fault = Assert.ThrowsAsync<FaultException>(() => command)!.Faults.Single();
        Assert.That(fault.Number, Is.EqualTo(InfrastructureFaults.EndpointUnreachable));
        Assert.That(fault.What, Does.EndWith("the connection was closed before the answer was complete."));
    }
}
