using System.Runtime.Versioning;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>A hub loses its leader, and its hospitals are members of the cluster.</summary>
[SupportedOSPlatform("linux")]
public sealed class MemberFailoverTests() : ClusterNodes(members: SmallFederation.Hospitals)
{
    [Test]
    public async Task The_waiting_client_gets_its_result_after_the_leader_is_killed_during_an_upload()
    {
        await LoseLeaderAsync(LeaderFault.Killed, JobMoment.LargeUpload);

        var identity = Federation.Office.Enrol(Protocol.Identity.Role.Operator, "operator");
        Assert.That(() => Fedactors.RunHere("cluster", "show", "--identity", identity).Output,
            Does.Contain("missing").After(1).Minutes.PollEvery(500).MilliSeconds);
        Assert.That(Federation.HeardOf("berlin"), Does.Contain("cannot reach its hub"));
        foreach (var actor in (string[])["Coordinator", "RoundSupervisor", "HospitalAgent", "SecureAggregator"])
            Assert.That(Federation.Heard, Does.Contain($"info [{actor}] "));
    }
}
