using System.Runtime.Versioning;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>A hub loses its leader or a link, and its hospitals are members of the cluster.</summary>
[SupportedOSPlatform("linux")]
public sealed class MemberFailoverTests() : ClusterNodes(members: SmallFederation.Hospitals)
{
    // This test runs first because it leaves all hub nodes running, so it starts no process.
    [Test]
    [Order(1)]
    public async Task A_hospital_that_the_leader_cannot_call_is_removed_and_no_hub_node_stops()
    {
        var job = await HoldAsync("firewall");
        var leader = await job.FindLeaderAsync();
        var berlin = Federation.ClusterAddressOf("berlin");

        Network.Block(Federation.MachineOf(leader), berlin.Host, berlin.Port);

        await Federation.WhoSaysAsync(PartialFailureTests.BlockedLink, Federation.Hubs);
        Assert.That(await Federation.EndAsync("berlin"), Is.EqualTo(1));
        Network.Unblock();
        Federation.Start("berlin");
        await job.EndsAsUndisturbedAsync();
        Assert.That(Federation.Exited, Is.Empty);
    }

    [Test]
    public async Task The_waiting_client_gets_its_result_after_the_leader_is_killed_during_an_upload()
    {
        await LoseLeaderAsync(LeaderFault.Killed, JobMoment.LargeUpload);

        var identity = Federation.Office.Enrol(Protocol.Identity.Role.Operator, "operator");
        Assert.That(() => Fedactors.RunHere("cluster", "show", "--identity", identity).Output,
            Does.Contain("missing").After(1).Minutes.PollEvery(500).MilliSeconds);
        Assert.That(Federation.HeardOf("berlin"), Does.Contain("cannot reach the hub"));
        foreach (var actor in (string[])["Coordinator", "RoundSupervisor", "HospitalAgent", "SecureAggregator"])
            Assert.That(Federation.Heard, Does.Contain($"info [{actor}] "));
    }
}
