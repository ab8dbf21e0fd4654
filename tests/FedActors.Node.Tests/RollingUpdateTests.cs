using System.Text.Json;
using Akka.Actor;
using FedActors.Analyses;
using FedActors.Client.Connection;
using FedActors.Client.JobFiles;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hub.Cluster;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Storage;
using FedActors.Node.Configuration;
using FedActors.Node.Diagnostics;
using FedActors.Node.Hosting;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Runners.Patients;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Node.Tests;

/// <summary>A study begins on a release whose analyses are one revision behind, and its hospitals then update to this
/// one. The officers approve the study once, and do nothing afterwards.</summary>
[Category("Slow")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class RollingUpdateTests : IAsyncDisposable
{
    private const string Private = "privacy.epsilon = 1";
    private const int Patients = 300;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);
    private static readonly AnalysisCatalog Previous = AnalysisCatalog.ShiftRevisions(-1);

    private static readonly Dictionary<string, string> Jobs = new()
    {
        ["table"] = $"analysis = describe, {Private}",
        ["odds"] = $"""analysis = regression, family = binomial, formula = "y ~ x", {Private}""",
        ["exact"] = """analysis = regression, family = binomial, formula = "y ~ x" """,
        ["model"] = $"target = y, inputs = [x], training.rounds = 30, {Private}",
    };

    private readonly SmallFederation _federation = new();
    private readonly Dictionary<string, NodeHost> _nodes = [];

    private NodeHost Hub => _nodes["hub"];

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes.Values)
            await node.DisposeAsync();
        await _federation.DisposeAsync();
    }

    [Test]
    public async Task A_planned_job_waits_for_the_last_update_and_a_finished_one_never_runs_again()
    {
        await BeginStudyAsync();
        var table = Run("table");
        await UpdateAsync("paris");

        Command("job", "submit", In("odds.conf"), "--study", "trial");
        await AwaitUpdatesAsync("odds", "berlin", "madrid");
        var grantsWhileWaiting = CountGrants();
        await UpdateAsync("berlin");
        await AwaitUpdatesAsync("odds", "madrid");
        await UpdateAsync("madrid");
        var odds = Run("odds");

        Assert.That(grantsWhileWaiting, Is.All.EqualTo(1));
        Assert.That(table.Revision, Is.EqualTo(GetRevision("describe") - 1));
        Assert.That(odds.Revision, Is.EqualTo(GetRevision("regression")));
        Assert.That(Run("table").ToBytes(), Is.EqualTo(table.ToBytes()));
        Assert.That(CountGrants(), Is.All.EqualTo(2));
        Command("study", "propose", In("study.conf"));
        var amendment = TryCommand("study", "amend", In("study.conf"), "--reason", "An update.");
        Assert.That(amendment.Error, Does.Contain(StudyFaults.AmendmentImpossible.Code()));
    }

    [Test]
    public async Task A_job_of_an_updated_researcher_waits_for_the_hospitals_that_cannot_run_it()
    {
        await BeginStudyAsync();
        await UpdateAsync("paris");
        WriteJob("new", Jobs["table"]);

        Command("job", "submit", In("new.conf"), "--study", "trial");
        await AwaitUpdatesAsync("new", "berlin", "madrid");
        var grantsWhileWaiting = CountGrants();
        await UpdateAsync("berlin", "madrid");

        Assert.That(grantsWhileWaiting, Is.All.Zero);
        Assert.That(Run("new").Revision, Is.EqualTo(GetRevision("describe")));
    }

    [Test]
    public async Task An_interrupted_exact_job_starts_again_and_gives_the_result_of_an_undisturbed_one()
    {
        await BeginStudyAsync();
        await HoldAsync("exact", round: 4);
        var warnings = await ListInterruptedJobsAsync();

        await UpdateAsync("paris");
        _federation.Brake.Release();
        await AwaitUpdatesAsync("exact", "berlin", "madrid");
        await UpdateAsync("berlin", "madrid");
        var result = Run("exact");

        Assert.That(warnings, Has.One.Contain("trial.exact").And.One.Contain("starts again"));
        Assert.That(result.Revision, Is.EqualTo(GetRevision("regression")));
        Assert.That(result.Warnings, Is.Empty);
        Assert.That(result.Terms[^1].Estimate, Is.EqualTo(Math.Log(4)).Within(1e-6));
        Assert.That(await ListInterruptedJobsAsync(), Is.Empty);
        var audit = await Hub.Scheduler.Ask<SchedulerProtocol.Audited>(
            new SchedulerProtocol.AuditRequested("trial.exact"), Timeout);
        Assert.That(audit.Links, Has.Length.EqualTo(1 + result.Steps.Sum(step => step.Rounds)));
    }

    // With one update, the other two hospitals sign the model. After three, all of them derive it with the new code.
    [TestCase(1, -1)]
    [TestCase(3, 0)]
    public async Task An_interrupted_private_training_ends_with_its_last_model(int updated, int signersRevision)
    {
        await BeginStudyAsync();
        // The noise decides how many sums prepare the inputs, but they are fewer than this.
        await HoldAsync("model", round: 25);
        await Hub.Scheduler.Ask<SchedulerProtocol.CommandAccepted>(
            new SchedulerProtocol.Pause("trial.model", "An update."), Timeout);
        var warnings = await ListInterruptedJobsAsync();

        await UpdateAsync(SmallFederation.Hospitals[^updated..]);
        _federation.Brake.Release();
        var job = await AwaitAsync("model", job => job.Stage.IsOver());
        var result = Run("model");

        Assert.That(warnings, Has.One.Contain("trial.model").And.One.Contain("ends with its last model"));
        Assert.That(job.Fault?.Number, Is.EqualTo(StudyFaults.JobInterrupted));
        Assert.That(result.Revision, Is.EqualTo(GetRevision("train") + signersRevision));
        Assert.That(result.Warnings.Select(warning => $"{warning}"),
            Has.One.Contain($"from round {job.Progress!.Committed} of 30"));
        Assert.That(Path.Combine(In("model"), "model.json"), Does.Exist);
        Assert.That(CountGrants(), Is.All.EqualTo(1));
    }

    [Test]
    public async Task An_interrupted_private_regression_fails_with_its_reason_and_is_not_charged_again()
    {
        await BeginStudyAsync();
        await HoldAsync("odds", round: 3);

        await UpdateAsync("paris");
        _federation.Brake.Release();
        await AwaitAsync("odds", job => job.Stage.IsOver());
        var again = TryCommand("job", "run", In("odds.conf"), "--study", "trial", "--out", In("odds"));

        Assert.That(again.Error, Does.Contain(StudyFaults.JobInterrupted.Code()).And.Contain("paris"));
        Assert.That(CountGrants(), Is.All.EqualTo(1));
    }

    private static int GetRevision(string analysis) => AnalysisCatalog.BuiltIn.Find(analysis)!.Revision;

    private static CompiledJob CompileAsPrevious(CompiledJob job)
    {
        var context = JobContext.Read(job);
        return context.WithRevision(context.Settings.Revision - 1).Compile();
    }

    private async Task BeginStudyAsync()
    {
        _nodes["hub"] = await SmallFederation.StartNode(NodeFile.Read(_federation.WriteHub("")));
        await Hub.Scheduler.Ask<LeaderProtocol.Leading>(new LeaderProtocol.WhenLeading(), Timeout);
        foreach (var hospital in SmallFederation.Hospitals)
        {
            _federation.WritePolicy(hospital, $"nominal-patients = {Patients}, modes = [patient-distributed]");
            _federation.WriteHospital(hospital, section: SmallFederation.PrivacySection);
            // The outcome has the odds 1/2 at x = 0, and 2 at x = 1.
            var rows = Enumerable.Range(0, Patients).Select(nr => $"{nr},{nr % 2},{(nr % 3 <= nr % 2 ? "a" : "b")}");
            await File.WriteAllLinesAsync(_federation.Office.PathOf(hospital, "p.csv"), rows.Prepend("nr,x,y"));
            await StartAsync(hospital, Previous);
        }
        await ProposeAsync();
        foreach (var hospital in SmallFederation.Hospitals)
        {
            var officer = new DataOfficer(ReadNode(hospital, Previous).AsHospital(), "officer", TimeProvider.System);
            Assert.That(() => officer.ListStudies().Any(), Is.True.After(60_000, 50));
            officer.Decisions.Approve("trial");
        }
    }

    private async Task ProposeAsync()
    {
        foreach (var (name, keys) in Jobs)
            WriteJob(name, keys);
        await File.WriteAllTextAsync(In("study.conf"), """
            study {
              name = trial, purpose = "A test.", ends = 2999-12-31, people = [researcher-1]
              hospitals = [berlin, madrid, paris], dataset = ward, columns = [x, y]
              jobs = [table.conf, odds.conf, exact.conf, model.conf]
              privacy { epsilon = 4, delta = 1e-5, unplanned-jobs = 1 }
            }
            """);
        var plan = StudyFile.Read(In("study.conf"));
        plan = plan with { Jobs = [.. plan.Jobs.Select(CompileAsPrevious)] };
        using var author = _federation.Office.Open(LocalFederation.Researcher);
        var study = SignedStudy.Sign(author.Roster.Federation, plan, author.Name, author.SiteKey);
        using var hub = await HubEndpoint.ConnectAsync(_federation.Office.Researcher, OpenStudy.Silent, default);
        var proposal = new OperatorRequest.ProposeStudy(JsonSerializer.Serialize(study, StudyJson.Options));
        await OperatorClient.AskAsync<StudyDetails>(hub, proposal, default);
    }

    private void WriteJob(string name, string keys) =>
        File.WriteAllText(In($"{name}.conf"), $"job {{ name = {name}, {SmallFederation.Dictionary}, {keys} }}");

    private NodeOptions ReadNode(string hospital, AnalysisCatalog analyses) =>
        NodeFile.Read(_federation.Office.PathOf(hospital, "node.conf")) with { Analyses = analyses };

    private async Task StartAsync(string hospital, AnalysisCatalog analyses) =>
        _nodes[hospital] = await SmallFederation.StartNode(ReadNode(hospital, analyses));

    private async Task UpdateAsync(params string[] hospitals)
    {
        foreach (var hospital in hospitals)
            await _nodes[hospital].DisposeAsync();
        foreach (var hospital in hospitals)
            await StartAsync(hospital, AnalysisCatalog.BuiltIn);
    }

    private async Task HoldAsync(string job, int round)
    {
        _federation.Brake.HoldAt(round);
        Command("job", "submit", In($"{job}.conf"), "--study", "trial");
        await _federation.Brake.WhenHeldAsync();
    }

    private async Task<List<string>> ListInterruptedJobsAsync()
    {
        var doctor = new Doctor(TimeProvider.System, LoadedDatasets.Load);
        var findings = await doctor.ExamineAsync(_federation.Office.PathOf("paris", "node.conf"));
        return [.. findings.Where(finding => finding.Code == StudyFaults.JobInterrupted.Code())
            .Select(finding => $"{finding.Check}: {finding.What}")];
    }

    private Task<ScheduledJob> AwaitUpdatesAsync(string name, params string[] hospitals) => AwaitAsync(name, job =>
        job.Reason.StartsWith(StudyFaults.OtherRevision.Code(), StringComparison.Ordinal)
        && SmallFederation.Hospitals.Where(job.Reason.Contains).SequenceEqual(hospitals));

    private async Task<ScheduledJob> AwaitAsync(string name, Func<ScheduledJob, bool> condition)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        while (true)
        {
            var job = (await Hub.Operators!.GetJobAsync($"trial.{name}", default)).Scheduled;
            if (condition(job))
                return job;
            if (job.Stage.IsOver() || timeout.IsCancellationRequested)
                Assert.Fail($"Job {name} has the stage {job.Stage}: {job.Reason}");
            await Hub.Operators.WaitForUpdatesAsync(job.Name, default);
        }
    }

    private JobResult Run(string job)
    {
        Command("job", "run", In($"{job}.conf"), "--study", "trial", "--out", In(job));
        return JobResult.Parse(File.ReadAllBytes(Path.Combine(In(job), "result.json")));
    }

    private void Command(params string[] arguments)
    {
        var (exitCode, _, error) = TryCommand(arguments);
        Assert.That(exitCode, Is.Zero, error);
    }

    private (int ExitCode, string Output, string Error) TryCommand(params string[] arguments) =>
        Fedactors.RunHere([.. arguments, "--identity", _federation.Office.Researcher]);

    private List<int> CountGrants() =>
        [.. SmallFederation.Hospitals.Select(hospital => _federation.LedgerOf(hospital).Grants.Count())];

    private string In(string name) => _federation.Office.PathOf("hub", name);
}
