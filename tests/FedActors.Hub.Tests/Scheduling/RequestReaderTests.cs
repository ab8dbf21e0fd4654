using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Tests.Scheduling;

public sealed class RequestReaderTests
{
    [Test]
    public void The_scheduler_does_not_read_again_what_a_command_has_read([Values] bool isFaulty)
    {
        var readings = 0;
        var reader = new RequestReader(Create);
        var compiled = OneCount.Compile(new CohortRules());
        var plan = MadeUpStudy.Plan([new HospitalId("a")]) with { Jobs = [compiled] };
        var study = new SignedStudy(default, plan, "ada", default);
        var job = new SignedJob(study.Hash, compiled, "ada", default);

        for (var turn = 0; turn < 2; turn++)
        {
            // One hospital is too few for the planned job.
            Assert.That(() => reader.Check(study), Throws.TypeOf<FaultException>());
            Assert.That(() => reader.Read(study, job, "job"), isFaulty ? Throws.Exception : Throws.Nothing);
        }

        Assert.That(readings, Is.EqualTo(2));

        IAnalysis Create(JobContext _)
        {
            readings++;
            if (isFaulty)
                throw new FaultException(new Fault(InputFaults.UnknownKey, "A test.", "job", ""));
            return new OneCount();
        }
    }
}
