using FedActors.Hospital.Connection;
using FedActors.Infrastructure.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Tests.Monitoring;

public sealed class HubConnectivityTests
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fedactors-");

    [TearDown]
    public void Delete() => _folder.Delete(recursive: true);

    [Test]
    public void The_doctor_sees_a_lost_leader_and_its_return_as_soon_as_the_node_does()
    {
        var now = DateTimeOffset.UnixEpoch.AddYears(57);
        var ofNode = new HubConnectivity(_folder.FullName);
        var ofDoctor = new HubConnectivity(_folder.FullName);
        ofNode.RecordContact(now);

        ofNode.RecordProblem(new Fault(InfrastructureFaults.HubUnreachable, "No answer.", "", ""));
        Assert.That(ofNode.FindFault(now)!.What, Does.StartWith(ofDoctor.FindFault(now)!.What));

        ofNode.RecordProblem(null);
        Assert.That(ofNode.FindFault(now) ?? ofDoctor.FindFault(now), Is.Null);
    }
}
