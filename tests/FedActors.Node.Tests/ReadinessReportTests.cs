using FedActors.Hospital.Faults;
using FedActors.Node.Monitoring;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Tests;

public sealed class ReadinessReportTests
{
    [Test]
    public void The_hub_learns_neither_a_hospitals_incidents_nor_the_text_of_its_other_faults()
    {
        FaultNumber[] numbers = [HospitalFaults.FitSteered, HospitalFaults.IncidentOpen, FileFaults.JournalFailed];

        var told = NodeHealth.RedactForHub([.. numbers.Select(code => new Fault(code, "secret", "secret", "secret"))]);

        Assert.That(told.Select(fault => fault.Number), Is.EqualTo([FileFaults.JournalFailed]));
        Assert.That($"{told[0]}", Does.Not.Contain("secret"));
    }
}
