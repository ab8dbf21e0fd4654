using System.Text.Json;
using Akka.Actor;
using Akka.Hosting;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Records;
using FedActors.Hub.Api;
using FedActors.Hub.Cluster;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Storage;
using FedActors.Node.Configuration;
using FedActors.Node.Hosting;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Reports;
using FedActors.Simulation.Rehearsals;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace FedActors.Node.Tests;

/// <summary>An analysis of this assembly runs on hospitals in a user's own hosts. The hub does not know it.</summary>
[Category("Slow")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class NewAnalysisTests : IAsyncDisposable
{
    private const int Patients = 500;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);
    private static readonly AnalysisCatalog Extended =
        AnalysisCatalog.BuiltIn.With(new CountsAbove(revision: 2)).With(new MeanOfX());

    private readonly SmallFederation _federation = new();
    private readonly Dictionary<string, IHost> _hosts = [];
    private readonly Dictionary<string, DataOfficer> _officers = [];
    private SignedStudy _study = null!;

    private NodeHost Hub { get; set; } = null!;

    public async ValueTask DisposeAsync()
    {
        foreach (var host in _hosts.Values)
            await StopAsync(host);
        await Hub.DisposeAsync();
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
        Assert.That(page, Does.Match(@"Runs the analysis counts-above\s+Threshold +8\n"));
        Assert.That(page, Does.Contain("Access level: trusted").And.Contain("CUSTOM ANALYSIS"));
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

        await CheckSumAnalysisAsync();
        await CheckLibraryClientAsync();
        await CheckDecoyAsync();
    }

    [Test]
    public async Task A_hospital_that_lacks_it_declines_only_that_job_and_says_why()
    {
        await StartAsync(atParis: AnalysisCatalog.BuiltIn);
        await ProposeAsync();
        var warnings = _officers["paris"].Review("trial").ListWarnings().ToList();
        AssertResearcherReads("cannot run job new. FA-1011");
        ApproveEverywhere();

        var declined = await RunAsync("new");
        var served = await RunAsync("table");

        Assert.That(warnings, Has.One.Contain("will decline the planned job new").And.One.Contain("counts-above"));
        Assert.That(_officers["paris"].ReviewWithoutSnapshot("trial").Study.Approval!.UnknownJobs,
            Is.EqualTo((string[])["new"]));
        Assert.That(declined.Fault?.ExitCode, Is.EqualTo(ExitCode.Refused), declined.Reason);
        Assert.That(declined.Reason, Does.Contain("paris: 'counts-above' is not a known analysis."));
        Assert.That(declined.Reason, Does.Contain("AddFedActorsAnalysis"));
        Assert.That(SmallFederation.Hospitals.SelectMany(one => _federation.LedgerOf(one).Grants), Is.Empty);
        Assert.That(served.Stage, Is.EqualTo(JobStage.Done), served.Reason);

        // The officer has never seen this job, so it waits although the study allows an unplanned one.
        await UpdateParisAsync(Extended);
        var again = RunAsync("new");
        Assert.That(() => _officers["paris"].ReviewWithoutSnapshot("trial").WaitingJobs.Count(),
            Is.EqualTo(1).After(60_000, 50));
        _officers["paris"].Decisions.DecideJob("trial", "new", isApproved: true, reason: "");
        Assert.That((await again).Stage, Is.EqualTo(JobStage.Done));
    }

    [Test]
    public async Task A_hospital_with_another_revision_declines_before_round_1_and_says_who_must_update()
    {
        await StartAsync(atParis: AnalysisCatalog.BuiltIn.With(new CountsAbove(revision: 1)));
        await ProposeAsync();
        Assert.That(_officers["paris"].Review("trial").ListWarnings(), Has.One.Contain("needs revision 2"));
        AssertResearcherReads("cannot run job new. FA-8133");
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

    // The officers use the stock program, which lacks the code of the analysis. Each failure costs only its own job.
    private async Task CheckSumAnalysisAsync()
    {
        const string Privacy = "privacy { mode = patient-local, epsilon = 0.4, delta = 1e-6 }";
        string[] broken = ["second-query", "update", "finish"];
        foreach (var name in broken)
            await File.WriteAllTextAsync(In($"{name}.conf"), MeanOfX.WriteJob(name, $"{Privacy}, breaks = {name}"));
        await File.WriteAllTextAsync(In("mean.conf"), MeanOfX.WriteJob("mean", Privacy));
        await File.WriteAllTextAsync(In("study.conf"), """
            study {
              name = sums, purpose = "A test.", ends = 2999-12-31, people = [researcher-1]
              hospitals = [berlin, madrid, paris], dataset = ward, columns = [x, y]
              jobs = [second-query.conf, update.conf, finish.conf, mean.conf], privacy { epsilon = 2, delta = 1e-5 }
            }
            """);
        await SignAndSendAsync();
        var page = $"{ApprovalPage.Create(OpenStockOfficer("paris").Review("sums"))}";
        foreach (var hospital in SmallFederation.Hospitals)
            OpenStockOfficer(hospital).Decisions.Approve("sums");

        foreach (var name in broken)
        {
            var failed = await RunAsync(name);
            Assert.That(failed.Stage, Is.EqualTo(JobStage.Failed), name);
            var failure = new ResultStore(ReadNode("paris").Data).FindFailure($"sums.{name}");
            Assert.That(failure ?? "", Does.Contain("FA-4097").And.Not.Contain(MeanOfX.Secret), failed.Reason);
        }
        var job = await RunAsync("mean");

        Assert.That(job.Stage, Is.EqualTo(JobStage.Done), job.Reason);
        Assert.That(page, Does.Contain("Access level: private").And.Contain("CUSTOM ANALYSIS"));
        var stock = OpenStockOfficer("paris");
        var result = new ResultStore(ReadNode("paris").Data).Find("sums.mean")!;
        Assert.That(result.Methods, Has.One.Contain("mean-of-x, revision 1, is not part of FedActors"));
        Assert.That(stock.ListIncidents().All, Is.Empty);
        Assert.That(stock.ListStudies().SelectMany(study => study.WaitingJobs), Is.Empty);
        Assert.That(stock.ListStudies().Select(study => study.FindMissingAnalysis()?.Code),
            Is.EqualTo((string?[])["FA-8135", null]));
    }

    // A researcher's program that needs only the namespace FedActors.
    private async Task CheckLibraryClientAsync()
    {
        var training = new TrainingJob("Y") { Inputs = ["X"] };
        var mean = FederatedJob.Parse("job { analysis = mean-of-x, privacy { mode = patient-local, epsilon = 0.3 } }");
        var proposal = new StudyProposal("library", "A test.")
        {
            Hospitals = SmallFederation.Hospitals,
            Dataset = "ward",
            Columns = ["X", "Y"],
            Ends = new DateOnly(2999, 12, 31),
            Epsilon = 0.3,
            Jobs = [training, mean],
        };
        using var client = await FederationClient.ConnectAsync(
            _federation.Office.Researcher, new() { Analyses = [new MeanOfX()] });

        var study = await client.ProposeAsync(proposal);
        var approval = study.WaitForApprovalAsync();
        foreach (var officer in WaitForProposal("library"))
        {
            Assert.That(approval.IsCompleted, Is.False);
            officer.Decisions.Approve("library");
        }
        await approval;
        var progress = new ProgressList<JobProgress>();
        var trained = await study.RunAsync(training, progress);
        var noisy = await study.RunAsync(mean);

        Assert.That(progress.Max(report => report.Aggregation), Is.Positive);
        Assert.That(trained.Predict([new { X = 3 }]).Single(), Is.EqualTo(1 / 3.0).Within(0.05));
        Assert.That(noisy.Verify(client.Fingerprint), Does.Contain("Hospitals that computed it: 3 of 3"));
        var repeated = await client.GetStudy("library").RunAsync(mean);
        Assert.That(repeated.Details.ToBytes(), Is.EqualTo(noisy.Details.ToBytes()));
        CheckSavedResult(trained, client.Fingerprint);

        var refused = await client.ProposeAsync(proposal with { Name = "refused", Epsilon = null, Jobs = [training] });
        WaitForProposal("refused")[0].Decisions.Refuse("refused", "Not this year.");
        var refusal = Assert.CatchAsync<FedActorsException>(() => refused.WaitForApprovalAsync());
        Assert.That(refusal.Message, Does.StartWith("FA-8107").And.Contain("Not this year."));
    }

    // The officer reads that the planned job will be declined, so it must not open the door for an unplanned one.
    private async Task CheckDecoyAsync()
    {
        await File.WriteAllTextAsync(In("study.conf"), """
            study {
              name = decoy, purpose = "A test.", ends = 2999-12-31, people = [researcher-1]
              hospitals = [berlin, madrid, paris], dataset = ward, columns = [x, y], jobs = [new.conf]
              privacy { epsilon = 4, delta = 1e-5, unplanned-jobs = 1 }
            }
            """);
        await SignAndSendAsync(AnalysisCatalog.BuiltIn.With(new CountsAbove(revision: 99)));
        foreach (var officer in _officers.Values)
            officer.Decisions.Approve("decoy");
        await File.WriteAllTextAsync(In("unseen.conf"), CountsAbove.WriteJob("unseen"));

        var run = RunAsync("unseen");

        Assert.That(() => _officers["paris"].ReviewWithoutSnapshot("decoy").WaitingJobs.Count(),
            Is.EqualTo(1).After(60_000, 50));
        foreach (var officer in _officers.Values)
            Assert.That(() => officer.Decisions.DecideJob("decoy", "unseen", isApproved: false, reason: "Unknown."),
                Throws.Nothing.After(60_000, 50));
        Assert.That((await run).Stage, Is.EqualTo(JobStage.Failed));
    }

    private void CheckSavedResult(FederatedResult result, string fingerprint)
    {
        var folder = In("saved");
        result.Save(folder);
        Assert.That(FederatedResult.Load(folder).Verify(fingerprint), Does.Contain("verified"));
        Assert.That(() => result.Verify(new string('0', 64)), Throws.InstanceOf<FedActorsException>());
        foreach (var file in (string[])["summary.json", "terms.csv", "model.json"])
        {
            File.WriteAllText(Path.Combine(folder, file), "forged");
            var failure = Assert.Catch<FedActorsException>(() => FederatedResult.Load(folder).Verify(fingerprint));
            Assert.That(failure.Message, Does.StartWith("FA-8212").And.Contain($"({file})"));
        }
    }

    private List<DataOfficer> WaitForProposal(string name)
    {
        foreach (var officer in _officers.Values)
            Assert.That(() => officer.ListStudies().Any(study => study.Plan.Name == name), Is.True.After(60_000, 50));
        return [.. _officers.Values];
    }

    private HospitalNode ReadNode(string hospital) =>
        HospitalNode.Read(_federation.Office.PathOf(hospital, "node.conf"));

    private DataOfficer OpenStockOfficer(string hospital) => new(ReadNode(hospital), "officer", TimeProvider.System);

    private async Task UpdateParisAsync(AnalysisCatalog analyses)
    {
        await StopAsync(_hosts["paris"]);
        await StartHospitalAsync("paris", analyses);
    }

    private static async Task StopAsync(IHost host)
    {
        await host.StopAsync();
        await ((IAsyncDisposable)host).DisposeAsync();
    }

    private async Task StartAsync(AnalysisCatalog atParis)
    {
        Hub = await SmallFederation.StartNode(NodeFile.Read(_federation.WriteHub("")));
        await Hub.Scheduler.Ask<LeaderProtocol.Leading>(new LeaderProtocol.WhenLeading(), Timeout);
        foreach (var hospital in SmallFederation.Hospitals)
        {
            _federation.WritePolicy(hospital, $"maximum-access = trusted, nominal-patients = {Patients}");
            _federation.WriteHospital(hospital, section: SmallFederation.PrivacySection);
            var rows = Enumerable.Range(0, Patients).Select(nr => $"{nr},{nr % 10},{(nr % 3 == 0 ? "a" : "b")}");
            await File.WriteAllLinesAsync(_federation.Office.PathOf(hospital, "p.csv"), rows.Prepend("nr,x,y"));
            await StartHospitalAsync(hospital, hospital == "paris" ? atParis : Extended);
        }
    }

    // One analysis is registered before the node, and the others after it.
    private async Task StartHospitalAsync(string hospital, AnalysisCatalog analyses)
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services
            .AddFedActorsAnalysis<MeanOfX>()
            .AddAkka(NodeHosting.SystemName, (akka, services) => akka.WithFedActorsNode(services))
            .AddFedActorsNode(ReadNode(hospital).File);
        foreach (var analysis in analyses.Kinds.OfType<CountsAbove>())
            builder.Services.AddFedActorsAnalysis(analysis);
        var host = _hosts[hospital] = builder.Build();
        var attached = LogLine.Of(Hub.System, $"{hospital} is now connected");
        await host.StartAsync();
        var node = host.Services.GetRequiredService<NodeOptions>().AsHospital();
        _officers[hospital] = new DataOfficer(node, "officer", TimeProvider.System);
        await attached;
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
        await SignAndSendAsync();
    }

    private async Task SignAndSendAsync(AnalysisCatalog? analyses = null)
    {
        using var author = _federation.Office.Open(LocalFederation.Researcher);
        var plan = StudyFile.Read(In("study.conf"), analyses ?? Extended);
        _study = SignedStudy.Sign(author.Roster.Federation, plan, author.Name, author.SiteKey);
        await SendAsync(new OperatorRequest.ProposeStudy(JsonSerializer.Serialize(_study, StudyJson.Options)));
        WaitForProposal(plan.Name);
    }

    private void ApproveEverywhere()
    {
        foreach (var officer in _officers.Values)
            officer.Decisions.Approve("trial");
    }

    private async Task<ScheduledJob> RunAsync(string name)
    {
        using var author = _federation.Office.Open(LocalFederation.Researcher);
        var job = JobSubmission.Prepare(JobFile.Open(In($"{name}.conf"), [], Extended), _study.Plan).Compiled;
        var outline = PaperStudy.DrawOutline(job, Extended.Create);
        var signed = new SignedJob(_study.Hash, job, outline, NeedsAll: !outline.HasNoise, author.Name)
            .SignedBy(author.SiteKey);
        await Hub.Scheduler.Ask<SchedulerProtocol.CommandAccepted>(new SchedulerProtocol.Submit(signed, name), Timeout);
        await Hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), Timeout);
        return (await Hub.Operators!.GetJobAsync($"{_study.Plan.Name}.{name}", default)).Scheduled;
    }

    private void AssertResearcherReads(string text)
    {
        var request = new OperatorRequest.ShowStudy("trial");
        Assert.That(() => Task.Run(() => SendAsync(request)).Result, Does.Contain(text).After(60_000, 100));
    }

    private async Task<string> SendAsync(OperatorRequest request)
    {
        var person = Hub.Operators!.Identity!.Roster.FindPerson(LocalFederation.Researcher)!;
        var asked = Hub.Operators with { Caller = Caller.From(person) };
        await using var replies = HubCommands.RunAsync(asked, request, default).GetAsyncEnumerator();
        await replies.MoveNextAsync();
        return JsonSerializer.Serialize<object>(replies.Current, StudyJson.Options);
    }

    private string In(string name) => _federation.Office.PathOf("hub", name);
}
