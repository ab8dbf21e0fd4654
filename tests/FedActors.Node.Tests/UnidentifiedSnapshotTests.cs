using Akka.Actor;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Records;
using FedActors.Hub.Scheduling;
using FedActors.Node.Diagnostics;
using FedActors.Node.Hosting;
using FedActors.Protocol.Faults;
using FedActors.Runners.Patients;

namespace FedActors.Node.Tests;

/// <summary>A study was approved on a snapshot that does not say which rows belong to one patient.</summary>
[Category("Slow")]
public sealed class UnidentifiedSnapshotTests
{
    private const string Declared = "one-row-per-patient = true";
    private const string WithoutIds = "query = \"SELECT * EXCLUDE (nr) FROM 'p.csv'\"";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    [Test]
    public async Task New_jobs_wait_until_the_operator_adds_the_line_that_the_doctor_prints()
    {
        await using var federation = new SmallFederation();
        var hub = await SubmitAsync(federation);
        var file = WriteHospital(federation, "paris", WithoutIds);
        var findings = await new Doctor(TimeProvider.System, LoadedDatasets.Load).ExamineAsync(file);
        var approvals = ReadStudy(file).Approvals.Count();

        Assert.That(ReadStudy(file).Jobs.Single().Begun, Is.Null);
        Assert.That(string.Join('\n', findings), Does.Contain("new jobs wait").And.Contain(Declared));
        Assert.That(() => Renew(file), Throws.InstanceOf<FaultException>().With.Message.Contains("FA-2042"));
        WriteHospital(federation, "paris", $"{WithoutIds}, {Declared}");
        await AwaitEndAsync(hub);

        Assert.That(federation.ReadResult("table")!.Patients!.Used, Is.EqualTo(90));
        Assert.That(ReadStudy(file).Approvals.Count(), Is.EqualTo(approvals));
    }

    [Test]
    public async Task A_declaration_beside_another_query_needs_a_renewal()
    {
        await using var federation = new SmallFederation();
        var hub = await SubmitAsync(federation);
        const string WithIds = "query = \"SELECT nr AS patient, x, y FROM 'p.csv'\"";

        var file = WriteHospital(federation, "paris", $"{WithIds}, {Declared}");
        var node = HospitalNode.Read(file);
        var fault = UnidentifiedSnapshot.Find(node, ReadStudy(file), () => node.Settings.Datasets);
        Renew(file);
        federation.Study.ApproveAgain(file);
        await AwaitEndAsync(hub);

        Assert.That(fault!.Fix, Does.Contain("study renew"));
        Assert.That(federation.ReadResult("table")!.Patients!.Used, Is.EqualTo(90));
    }

    [Test]
    public async Task A_declaration_that_the_rows_contradict_starts_no_job()
    {
        await using var federation = new SmallFederation();
        await SubmitAsync(federation, keys: Declared, laterHeader: "nr,x,y,patient_id");

        var study = ReadStudy(federation.Office.PathOf("paris", "node.conf"));
        Assert.That(study.Jobs.Single().Begun, Is.Null);
    }

    // Returns once the job waits for Paris.
    private static async Task<NodeHost> SubmitAsync(
        SmallFederation federation, string keys = "", string laterHeader = "nr,x,y,ward")
    {
        var hub = await federation.StartHub("");
        foreach (var hospital in SmallFederation.Hospitals)
        {
            WriteRows(federation, hospital, "nr,x,y,ward");
            var file = WriteHospital(federation, hospital, $"{WithoutIds}, {Declared}");
            if (hospital == "paris")
            {
                ApproveWithoutDeclaration(federation, file);
                WriteRows(federation, hospital, laterHeader);
                WriteHospital(federation, hospital, $"{WithoutIds}\n{keys}");
            }
            await federation.StartAsync(file);
        }
        await federation.Study.SubmitAsync(federation.WriteJob("table", "analysis = describe, patients = 0"));
        Assert.That(() => hub.Operators!.GetJobAsync("study.table", default).Result.Scheduled.Reason,
            Does.Contain("paris").And.Contain("fedactors doctor").After(60_000, 50));
        return hub;
    }

    // The declaration changes no byte of a snapshot, so only the approval tells that there was one.
    private static void ApproveWithoutDeclaration(SmallFederation federation, string file)
    {
        federation.Study.Approve(file);
        var approval = ReadStudy(file).Approval! with { HasOneRowPerPatient = false };
        new StudyLogFile(HospitalNode.Read(file).Data).Write(_ => approval);
    }

    private static StudyEntry ReadStudy(string file) =>
        new StudyLogFile(HospitalNode.Read(file).Data).ReadOrThrow().Studies.Single();

    private static void Renew(string file) => new DataOfficer(HospitalNode.Read(file), "officer", TimeProvider.System)
        .Decisions.Renew("study", acceptsDifference: true);

    private static Task<SchedulerProtocol.Ended> AwaitEndAsync(NodeHost hub) =>
        hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), Timeout);

    private static void WriteRows(SmallFederation federation, string hospital, string header)
    {
        var rows = Enumerable.Range(0, 30).Select(number => $"{number},{number % 10},{number % 2 == 0},{number / 3}");
        File.WriteAllLines(federation.Office.PathOf(hospital, "p.csv"), rows.Prepend(header));
    }

    private static string WriteHospital(SmallFederation federation, string hospital, string keys) =>
        federation.Office.NodeFile(hospital, $$"""
            hospital {
              maximum-access = trusted
              datasets.ward {
                {{keys}}
                {{SmallFederation.Dictionary}}
              }
            }
            """);
}
