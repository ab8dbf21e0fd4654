using FedActors.Hospital.Connection;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Faults;

namespace FedActors.Node.Tests.Monitoring;

public sealed class HubContactTests
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fedactors-");

    [TearDown]
    public void Delete() => _folder.Delete(recursive: true);

    [Test]
    public void The_doctor_sees_a_lost_leader_and_its_return_as_soon_as_the_node_does()
    {
        var now = DateTimeOffset.UnixEpoch.AddYears(57);
        var ofNode = new HubContact(_folder.FullName);
        var ofDoctor = new HubContact(_folder.FullName);
        ofNode.MarkHeard(now);

        ofNode.MarkTrouble(new Fault(RuntimeFaults.HubUnreachable, "No answer.", "", ""));
        Assert.That(ofNode.FindFault(now)!.What, Does.StartWith(ofDoctor.FindFault(now)!.What));

        ofNode.MarkTrouble(null);
        Assert.That(ofNode.FindFault(now) ?? ofDoctor.FindFault(now), Is.Null);
    }
}
