using Akka.Actor;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hub.Scheduling;
using FedActors.Node.Hosting;

namespace FedActors.Node.Tests;

/// <summary>Patients of a running hospital opt out after its officer has approved the study.</summary>
[Category("Slow")]
public sealed class OptOutTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    [Test]
    public async Task No_job_that_begins_afterwards_reads_them()
    {
        await using var federation = new SmallFederation();
        var hub = await federation.StartHub("");
        foreach (var hospital in SmallFederation.Hospitals)
            await federation.StartAsync(WriteHospital(federation, hospital));
        var list = federation.Office.PathOf("paris", "opted-out.txt");

        await File.WriteAllTextAsync(list, "p1\n");
        await SubmitAsync("first");
        await AwaitEndAsync();
        await File.WriteAllTextAsync(list, "p1\np2\n");
        await SubmitAsync("second");
        Assert.That(() => ReadReason(hub), Does.Contain("paris").And.Contain("data officer").After(60_000, 50));
        var reason = ReadReason(hub);
        var paris = HospitalNode.Read(federation.Office.PathOf("paris", "node.conf"));
        new DataOfficer(paris, "officer", TimeProvider.System).Decisions.Renew("study", acceptsDifference: true);
        new DataOfficer(paris, "officer", TimeProvider.System).Decisions.Approve("study");
        await AwaitEndAsync();

        Assert.That(CountPatients("first"), Is.EqualTo(89));
        Assert.That(reason, Does.Not.Contain("opt"));
        Assert.That(CountPatients("second"), Is.EqualTo(88));

        Task SubmitAsync(string job) =>
            federation.Study.SubmitAsync(federation.WriteJob(job, "analysis = describe, patients = 0"));

        Task AwaitEndAsync() => hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), Timeout);

        double CountPatients(string job) => federation.ReadResult(job)!.Patients!.Used;
    }

    private static string ReadReason(NodeHost hub) =>
        hub.Operators!.GetJobAsync("study.second", default).Result.Scheduled.Reason;

    private static string WriteHospital(SmallFederation federation, string hospital)
    {
        var rows = Enumerable.Range(0, 30).Select(number => $"p{number},{number % 10},{number % 2 == 0}");
        File.WriteAllLines(federation.Office.PathOf(hospital, "p.csv"), rows.Prepend("patient,x,y"));
        File.WriteAllText(federation.Office.PathOf(hospital, "opted-out.txt"), "");
        return federation.Office.NodeFile(hospital, $$"""
            hospital {
              maximum-access = trusted, opted-out = opted-out.txt
              datasets.ward { query = "FROM 'p.csv'", {{SmallFederation.Dictionary}} }
            }
            """);
    }
}
