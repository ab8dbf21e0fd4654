using FedActors.Client.JobFiles;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Records;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Node.Tests;

/// <summary>The files of a stopped hospital, at which the study <c>trial</c> has arrived.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public abstract class OfficerFixture
{
    protected static readonly Signature Unchecked = new(new byte[Signature.Size]);

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-").FullName;

    protected OfficerFixture()
    {
        File.WriteAllText(In("node.conf"), $$"""
            node {
              role = hospital, data = state
              hospital {
                maximum-access = trusted, opted-out = opted-out.txt
                datasets.ward { query = "FROM 'ward.csv'", {{SmallFederation.Dictionary}} }
              }
            }
            """);
        File.WriteAllText(In("opted-out.txt"), "");
        WritePatients(100);
        Receive("trial");
    }

    protected FakeTimeProvider Clock { get; } = new(new DateTimeOffset(2027, 1, 1, 0, 0, 0, TimeSpan.Zero));

    protected HospitalNode Node => HospitalNode.Read(In("node.conf"));

    protected DataOfficer Officer => new(Node, "Dr. Ode", Clock);

    protected string[] Snapshots => Directory.GetFiles(In("state/snapshots"), "*.rows");

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    protected static CompiledJob Compile(string study, string job, string keys) =>
        JobFile.FromText(SmallFederation.JobText(job, keys), "job.conf", []).Compile().WithStudy(study);

    protected DateTimeOffset Now => Clock.GetUtcNow();

    protected static FaultNumber? FindRefusal(Action decide)
    {
        try
        {
            decide();
            return null;
        }
        catch (FaultException e)
        {
            return e.Faults[0].Number;
        }
    }

    protected StudyReview ApproveVersion(string name, int version) =>
        new DataOfficer(Node, "Dr. Ode", Clock) { SeenVersion = version }.Decisions.Approve(name);

    // The node checks the signature before it writes this event.
    protected void Receive(string name, Func<StudyPlan, StudyPlan>? change = null)
    {
        HospitalId[] hospitals = [.. SmallFederation.Hospitals.Select(hospital => new HospitalId(hospital))];
        var plan = PaperStudy.Plan("ward", [.. hospitals]) with { Name = name, Ends = new DateOnly(2027, 12, 31) };
        var study = new SignedStudy(
            default, change?.Invoke(plan) ?? plan, plan.People[0], Unchecked);
        Add(new StudyEvent.StudyReceived(Now, study, hospitals[0]));
    }

    protected void BeginJob(string name)
    {
        var study = new StudyLogFile(Node.Data).Read().FindStudy(name)!;
        var job = PaperStudy.Wrap(Compile(name, "table", "analysis = describe"), study.Signed, study.Signed.Author);
        Add(new StudyEvent.JobReceived(Now, $"{name}.table", job with { Signature = Unchecked }));
        Add(new StudyEvent.JobBegun(Now, $"{name}.table", job.Compiled.Hash, study.Approval!.Snapshot));
    }

    protected void Add(StudyEvent @event) => new StudyLogFile(Node.Data).Write(_ => @event);

    // The first patients are the changed ones.
    protected void WritePatients(int count, int changed = 0) => File.WriteAllLines(In("ward.csv"),
        Enumerable.Range(0, count).Select(i => $"p{i},{(i < changed ? 10 : i % 10)},{(i % 3 == 0 ? "true" : "false")}")
            .Prepend("patient,x,y"));

    protected string In(string name) => Path.Combine(_folder, name);
}
