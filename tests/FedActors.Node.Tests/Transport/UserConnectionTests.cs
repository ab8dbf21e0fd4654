using System.Net.NetworkInformation;
using FedActors.Client.Connection;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Node.Tests.Transport;

/// <summary>The connection that a notebook's program keeps from one command to the next.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
public sealed class UserConnectionTests : IAsyncDisposable
{
    private readonly SmallFederation _federation = new();
    private readonly UserConnection _kept = new();

    private Office Office => _federation.Office;

    public ValueTask DisposeAsync()
    {
        _kept.Dispose();
        return _federation.DisposeAsync();
    }

    [Test]
    public async Task Commands_share_a_connection_until_the_person_or_the_members_file_changes()
    {
        var olga = Office.Enrol(Role.Operator, "olga");
        Office.Local.Publish("researcher-1");
        await _federation.StartHub("");

        await AskAsync(olga, new OperatorRequest.ListHospitals());
        var first = ListPorts();
        await AskAsync(olga, new OperatorRequest.PullRequests());
        Assert.That(ListPorts(), Has.Count.EqualTo(1).And.EqualTo(first));

        var refusal = await FailAsync(Office.Researcher, new OperatorRequest.PullRequests());
        Assert.That(refusal, Is.EqualTo(InfrastructureFaults.RoleRefused));
        var second = ListPorts().Except(first).ToList();

        Office.Local.Publish("researcher-1");
        await AskAsync(Office.Researcher, new OperatorRequest.ListHospitals());
        Assert.That(ListPorts, Has.Count.EqualTo(1).And.Not.EqualTo(second).After(30_000, 20));
    }

    // A pool that may grow opened a second connection in about one of twenty tries.
    [Test]
    public async Task A_second_request_opens_no_second_connection()
    {
        await _federation.StartHub("");

        for (var left = 40; left > 0; left--)
        {
            _kept.Dispose();
            var before = ListPorts();
            await AskAsync(Office.Researcher, new OperatorRequest.ListHospitals());
            Assert.That(ListPorts().Except(before).Count(), Is.AtMost(1));
        }
    }

    [Test]
    public async Task A_command_reaches_a_restarted_hub()
    {
        await _federation.StartHub("");
        await AskAsync(Office.Researcher, new OperatorRequest.ListHospitals());

        await _federation.StopAsync("hub");
        await _federation.StartHub("");

        await Assert.ThatAsync(() => AskAsync(Office.Researcher, new OperatorRequest.ListHospitals()), Throws.Nothing);
    }

    // The old hub keeps running, and plays an attacker who stole the hub's key.
    [Test]
    public async Task A_kept_connection_serves_no_command_after_the_key_of_its_hub_was_replaced()
    {
        await _federation.StartHub("");
        await AskAsync(Office.Researcher, new OperatorRequest.ListHospitals());

        Office.ReplaceKey("hub", "new-hub");
        Office.Local.Publish("researcher-1");

        var refusal = await FailAsync(Office.Researcher, new OperatorRequest.ListHospitals());
        Assert.That(refusal, Is.EqualTo(InfrastructureFaults.EndpointUnreachable));
    }

    [Test]
    public async Task A_person_learns_the_new_key_of_the_hub_from_the_hub()
    {
        Office.ReplaceKey("hub", "hub");
        Office.Local.Publish("hub");
        await _federation.StartHub("");

        await Assert.ThatAsync(() => AskAsync(Office.Researcher, new OperatorRequest.ListHospitals()), Throws.Nothing);
    }

    private async Task AskAsync(string identity, OperatorRequest request)
    {
        using var hub = await HubEndpoint.ConnectAsync(
            new IdentityFolder(identity), ProxyOptions.OfSystem, _kept, OpenStudy.Silent, default);
        await OperatorClient.AskAsync<HubReply>(hub, request, default);
    }

    // Null if the command succeeds.
    private async Task<FaultNumber?> FailAsync(string identity, OperatorRequest request)
    {
        try
        {
            await AskAsync(identity, request);
            return null;
        }
        catch (FaultException e)
        {
            return e.Faults[0].Number;
        }
    }

    // The local port of each open connection to the hub.
    private List<int> ListPorts() =>
    [
        .. IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpConnections()
            .Where(one => one.RemoteEndPoint.Port == Office.Port && one.State == TcpState.Established)
            .Select(one => one.LocalEndPoint.Port).Distinct(),
    ];
}
