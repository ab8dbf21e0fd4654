using System.Text.Json;
using Akka.Actor;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Hospital.Officer;
using FedActors.Hub.Api;
using FedActors.Hub.Cluster;
using FedActors.Hub.Scheduling;
using FedActors.Node.Configuration;
using FedActors.Node.Hosting;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Reports;
using FedActors.Runtime.Commands;
using FedActors.Runtime.Storage;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Node.Tests;

/// <summary>An analysis of this assembly runs on nodes, although nothing in <c>src</c> names it.</summary>
[Category("Slow")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class NewAnalysisTests : IAsyncDisposable
{
    private const int Patients = 500;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);
    private static readonly AnalysisCatalog Extended = AnalysisCatalog.BuiltIn.With(new CountsAbove(revision: 2));

    private readonly SmallFederation _federation = new();
    private readonly List<NodeHost> _nodes = [];
    private readonly Dictionary<string, DataOfficer> _officers = [];
    private SignedStudy _study = null!;
    private NodeOptions _paris = null!;

    private NodeHost Hub => _nodes[0];

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes)
            await node.DisposeAsync();
        await _federation.DisposeAsync();
    }

    [Test]
    public async Task Its_setting_its_noise_and_its_table_work_and_each_ledger_is_charged()
    {
        await StartAsync(atParis: Extended);
        await ProposeAsync();
        var page = $"{ApprovalPage.Create(_officers["paris"].Review("trial"))}";
        ApproveEverywhere();

        var job = await RunAsync("new");

        Assert.That(job.Stage, Is.EqualTo(JobStage.Done), job.Reason);
        Assert.That(page, Does.Contain("Runs the analysis counts-above. Threshold: 8."));
        var result = (await new OpenStudy(_federation.Office, "trial").FetchResultAsync("new"))!;
        Assert.That(result.Revision, Is.EqualTo(2));
        // A fifth of the patients has x >= 8. The noise of a total has a deviation of about 4.
        Assert.That(result.FindTable("counts")!.Rows.Select(row => row.Values[0]),
            Is.EqualTo((double[])[1200, 300]).Within(50));
        var report = PageText.Read(PageRenderer.Render(result));
        Assert.That(report, Does.Contain("Counts").And.Contain("high").And.Contain("with ε ≤ 2 "));
        Assert.That(report, Does.Not.Contain("No noise").And.Not.Contain("No random noise"));
        foreach (var hospital in SmallFederation.Hospitals)
            Assert.That(_federation.LedgerOf(hospital).Spent.Epsilon, Is.InRange(1.8, 2), hospital);
    }

    [Test]
    public async Task A_hospital_that_lacks_it_declines_only_that_job_and_says_why()
    {
        await StartAsync(atParis: AnalysisCatalog.BuiltIn);
        await ProposeAsync();
        var warnings = _officers["paris"].Review("trial").ListWarnings().ToList();
        ApproveEverywhere();

        var declined = await RunAsync("new");
        var served = await RunAsync("table");

        Assert.That(warnings, Has.One.Contain("will decline the planned job new").And.One.Contain("counts-above"));
        Assert.That(_officers["paris"].ReviewWithoutSnapshot("trial").Study.Approval!.UnknownJobs,
            Is.EqualTo((string[])["new"]));
        Assert.That(declined.Fault?.ExitCode, Is.EqualTo(ExitCode.Refused), declined.Reason);
        Assert.That(declined.Reason, Does.Contain("paris: 'counts-above' is not a known analysis."));
        Assert.That(SmallFederation.Hospitals.SelectMany(one => _federation.LedgerOf(one).Grants), Is.Empty);
        Assert.That(served.Stage, Is.EqualTo(JobStage.Done), served.Reason);
    }

    [Test]
    public async Task A_hospital_with_another_revision_declines_before_round_1_and_says_who_must_update()
    {
        await StartAsync(atParis: AnalysisCatalog.BuiltIn.With(new CountsAbove(revision: 1)));
        await ProposeAsync();
        Assert.That(_officers["paris"].Review("trial").ListWarnings(), Has.One.Contain("needs revision 2"));
        ApproveEverywhere();

        var declined = await RunAsync("new");

        Assert.That(declined.Fault?.Number, Is.EqualTo(StudyFaults.OtherRevision), declined.Reason);
        Assert.That(declined.Reason, Does.Match("paris: The job needs revision 2 .* The hospital must update"));
        Assert.That(SmallFederation.Hospitals.SelectMany(one => _federation.LedgerOf(one).Grants), Is.Empty);
        Assert.That((await RunAsync("table")).Stage, Is.EqualTo(JobStage.Done));

        await UpdateParisAsync(Extended);
        Assert.That((await RunAsync("new")).Stage, Is.EqualTo(JobStage.Done));
    }

    // The study must still count the budget of the job that it can no longer run.
    [Test]
    public async Task An_updated_hospital_declines_a_job_of_the_former_revision_and_still_reads_its_study()
    {
        await StartAsync(atParis: Extended);
        await ProposeAsync();
        ApproveEverywhere();
        await RunAsync("new");

        await UpdateParisAsync(AnalysisCatalog.BuiltIn.With(new CountsAbove(revision: 3)));
        await File.WriteAllTextAsync(In("again.conf"), CountsAbove.WriteJob("again"));

        Assert.That((await RunAsync("again")).Reason, Does.Contain("FedActors").And.Contain("researcher must update"));
        Assert.That((await RunAsync("table")).Stage, Is.EqualTo(JobStage.Done));
        Assert.That($"{ApprovalPage.Create(_officers["paris"].Review("trial"))}", Does.Contain("counts-above"));
    }

    private async Task UpdateParisAsync(AnalysisCatalog analyses)
    {
        await _nodes[^1].DisposeAsync();
        var plan = _paris with { Analyses = analyses };
        var attached = LogLine.Of(Hub.System, "paris is attached");
        _nodes[^1] = await SmallFederation.StartNode(plan);
        _officers["paris"] = new DataOfficer(plan.AsHospital(), "officer", TimeProvider.System);
        await attached;
    }

    private async Task StartAsync(AnalysisCatalog atParis)
    {
        _nodes.Add(
            await SmallFederation.StartNode(NodeFile.Read(_federation.WriteHub("")) with { Analyses = Extended }));
        await Hub.Scheduler.Ask<LeaderProtocol.Leading>(new LeaderProtocol.WhenLeading(), Timeout);
        foreach (var hospital in SmallFederation.Hospitals)
        {
            _federation.WritePolicy(hospital, $"maximum-access = trusted, nominal-patients = {Patients}");
            var file = _federation.WriteHospital(hospital, section: SmallFederation.PrivacySection);
            var rows = Enumerable.Range(0, Patients).Select(nr => $"{nr},{nr % 10},{(nr % 3 == 0 ? "a" : "b")}");
            await File.WriteAllLinesAsync(_federation.Office.PathOf(hospital, "p.csv"), rows.Prepend("nr,x,y"));
            var plan = NodeFile.Read(file) with { Analyses = hospital == "paris" ? atParis : Extended };
            if (hospital == "paris")
                _paris = plan;
            var attached = LogLine.Of(Hub.System, $"{hospital} is attached");
            _nodes.Add(await SmallFederation.StartNode(plan));
            _officers[hospital] = new DataOfficer(plan.AsHospital(), "officer", TimeProvider.System);
            await attached;
        }
    }

    private async Task ProposeAsync()
    {
        await File.WriteAllTextAsync(In("new.conf"), CountsAbove.WriteJob("new"));
        _federation.WriteJob("table", "analysis = describe, patients = 0");
        await File.WriteAllTextAsync(In("study.conf"), """
            study {
              name = trial, purpose = "A test.", ends = 2999-12-31, people = [researcher-1]
              hospitals = [berlin, madrid, paris], dataset = ward, columns = [x, y], jobs = [new.conf, table.conf]
              privacy { epsilon = 2, delta = 1e-6, unplanned-jobs = 1 }
            }
            """);
        using var author = _federation.Office.Open(LocalFederation.Researcher);
        var plan = StudyFile.Read(In("study.conf"), Extended);
        _study = SignedStudy.Sign(author.Roster.Federation, plan, author.Name, author.SiteKey);
        await SendAsync(new OperatorRequest.ProposeStudy(JsonSerializer.Serialize(_study, StudyJson.Options)));
        foreach (var officer in _officers.Values)
            Assert.That(() => officer.ListStudies().Length, Is.EqualTo(1).After(60_000, 50));
    }

    private void ApproveEverywhere()
    {
        foreach (var officer in _officers.Values)
            officer.Decisions.Approve("trial");
    }

    private async Task<ScheduledJob> RunAsync(string name)
    {
        using var author = _federation.Office.Open(LocalFederation.Researcher);
        var job = JobSubmission.Prepare(JobFile.Open(In($"{name}.conf"), [], Extended), _study.Plan).Job;
        var outline = PaperStudy.DrawOutline(job, Extended.Create);
        var signed = new SignedJob(_study.Hash, job, outline, NeedsAll: !outline.HasNoise, author.Name)
            .SignedBy(author.SiteKey);
        await Hub.Scheduler.Ask<SchedulerProtocol.CommandAccepted>(new SchedulerProtocol.Submit(signed, name), Timeout);
        await Hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), Timeout);
        return (await Hub.Operators!.GetJobAsync(name, default)).Job;
    }

    private async Task SendAsync(OperatorRequest request)
    {
        var person = Hub.Operators!.Identity!.Roster.FindPerson(LocalFederation.Researcher)!;
        var asked = Hub.Operators with { Caller = Caller.From(person) };
        await using var replies = HubCommands.RunAsync(asked, request, default).GetAsyncEnumerator();
        await replies.MoveNextAsync();
    }

    private string In(string name) => _federation.Office.PathOf("hub", name);
}
