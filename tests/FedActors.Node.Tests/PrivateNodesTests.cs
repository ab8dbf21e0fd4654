using System.Collections.Immutable;
using System.Text;
using Akka.Actor;
using FedActors.Analyses;
using FedActors.Client.Connection;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Steps;
using FedActors.Datasets;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Records;
using FedActors.Hospital.Releases;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Node.Hosting;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Runners.Patients;
using FedActors.Runners.Scripts;
using Microsoft.Data.Sqlite;

namespace FedActors.Node.Tests;

/// <summary>Jobs with noise on nodes: each hospital's own policy and ledger decide.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
public sealed class PrivateNodesTests : IAsyncDisposable
{
    private const string Noise = "privacy { mode = patient-local, epsilon = 2, delta = 1e-6 }";

    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    private readonly SmallFederation _federation = new();

    public ValueTask DisposeAsync() => _federation.DisposeAsync();

    [Test]
    public async Task Each_ledger_keeps_the_cost_of_what_has_left_its_hospital_and_no_more()
    {
        const string Shared = "training.algorithm = dp-auto\nprivacy { epsilon = 2, delta = 1e-6 }";
        var hub = await StartHub(Shared);
        foreach (var hospital in SmallFederation.Hospitals)
        {
            _federation.WritePolicy(hospital, "modes = [patient-distributed]", hasLedger: false);
            var policy = PolicyFile.Read(_federation.Office.PathOf(hospital, "policy.conf"));
            PrivacyLedgerFile.CreateWithKey(_federation.LedgerFile(hospital), policy, DateTimeOffset.UnixEpoch);
            await _federation.StartHospital(hospital, SmallFederation.PrivacySection);
        }
        var ended = await EndOf(hub);
        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        _federation.WriteJob("others", $"where = \"hospital != 'paris'\"\n{Shared}");
        await _federation.SubmitAsync("others");
        ended = await EndOf(hub);
        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        var officer = new DataOfficer(
            HospitalNode.Read(_federation.Office.PathOf("madrid", "node.conf")), "Dr. Ode", TimeProvider.System);
        var profile = await officer.Profiles.ApproveAsync("ward", renews: false, default);
        await officer.Profiles.ApproveAsync("ward", renews: false, default);

        using var endpoint = await HubEndpoint.ConnectAsync(_federation.Office.Researcher, OpenStudy.Silent, default);
        var shown = await ShowAsync();

        Assert.That(SmallFederation.Hospitals.Select(one => _federation.LedgerOf(one).Grants.Count()),
            Is.EqualTo([2, 3, 1]));
        Assert.That(shown.Profiles.Single().Patients, Is.EqualTo(profile.Patients));
        Assert.That(profile.Patients, Is.EqualTo(8).Within(3 * profile.PatientsMargin));
        // A hospital returns a job's reserve when it next hears from the hub, which can be after the researcher does.
        Assert.That(async () => (await ShowAsync()).Budgets.Select(budget => budget.Totals.MuSquared).ToList(),
            Is.EqualTo(SmallFederation.Hospitals.Select(AddReleases).ToList()).Within(1e-4).Percent.After(60_000, 200));

        Task<DatasetDetails> ShowAsync() =>
            OperatorClient.AskAsync<DatasetDetails>(endpoint, new OperatorRequest.ShowDataset("ward"), default);

        // The sum of 1 / z^2 over the disclosure log, for the patients of each job who have been read most.
        double AddReleases(string hospital)
        {
            var entries = new List<ReleaseEntry>();
            new ReleaseFile(_federation.Office.PathOf(hospital, "state"), TimeProvider.System)
                .Verify(line => entries.Add(line.Entry));
            var jobs = entries.Where(entry => entry.Mechanism is not null)
                .GroupBy(entry => entry.Job, entry => entry.Mechanism!);
            return jobs.Sum(job => ((string[])["training", "held-out"]).Max(other => job
                .Where(sum => sum.Patients != other).Sum(sum => sum.Sums / (sum.Multiplier * sum.Multiplier))));
        }
    }

    [Test]
    public async Task A_changed_policy_stops_a_running_job_and_its_correction_counts_without_a_restart()
    {
        var hub = await HoldJobAsync();

        ChangePolicy("madrid", "modes = [], maximum-access = trusted");
        var charged = _federation.LedgerOf("madrid").Grants.Single().Charged;
        _federation.Brake.Release();
        var ended = await EndOf(hub);

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Failed));
        var reason = (await _federation.Study.ShowAsync("small")).Reason;
        Assert.That(reason, Does.StartWith("FA-6011").And.Not.Contain("policy.conf"));
        Assert.That((await ViewJob(hub)).Progress!.Committed, Is.LessThanOrEqualTo(charged));

        ChangePolicy("madrid", "");
        await _federation.SubmitAsync("small");
        Assert.That((await EndOf(hub)).Stage, Is.EqualTo(JobStage.Done));
    }

    [TestCase("epsilon-lifetme = 3")]
    [TestCase("scope = another")]
    public async Task A_running_job_waits_while_a_policy_has_a_fault_and_goes_on_after_its_correction(string rules)
    {
        var hub = await HoldJobAsync();

        ChangePolicy("madrid", rules);
        var charged = _federation.LedgerOf("madrid").Grants.Single().Charged;
        _federation.Brake.Release();

        Assert.That(() => ViewJob(hub).Result.Scheduled.Reason,
            Does.Contain("policy file has an error").And.Not.Contain("policy.conf").After(60_000, 50));
        Assert.That((await ViewJob(hub)).Progress!.Committed, Is.LessThanOrEqualTo(charged));
        ChangePolicy("madrid", "");
        Assert.That((await EndOf(hub)).Stage, Is.EqualTo(JobStage.Done));
    }

    [Test]
    public async Task An_incident_stops_all_jobs_with_noise_and_no_others_until_the_officer_has_acknowledged_it()
    {
        var hub = await StartHub($"privacy.spare = 2\n{Noise}");
        await StartHospital("berlin", "maximum-access = trusted");
        await StartHospital("madrid", "maximum-access = trusted");
        _federation.WritePolicy("paris", "maximum-access = trusted");
        var config = _federation.WriteHospital("paris", section: SmallFederation.PrivacySection);
        await _federation.StartAsync(config, LoadWithoutMemory);
        WaitForIncident(hub, "small");

        await _federation.StopAsync("paris");
        await _federation.StartAsync(config);
        _federation.WriteJob("second", "privacy { mode = patient-local, epsilon = 1, delta = 1e-6 }");
        await _federation.SubmitAsync("second");
        WaitForIncident(hub, "second");
        _federation.WriteJob("exact");
        await _federation.SubmitAsync("exact");
        Assert.That(() => _federation.ReadResult("exact"), Is.Not.Null.After(60_000, 50));

        Assert.That(_federation.LedgerOf("paris").Grants.Select(grant => grant.Job), Is.EqualTo(["study.small"]));
        var officer = new DataOfficer(HospitalNode.Read(config), "Dr. Ode", TimeProvider.System);
        Assert.That(officer.ReviewWithoutSnapshot("study").ListWarnings(),
            Has.One.Contain(nameof(InsufficientMemoryException)));
        officer.Acknowledge(1, "The server had too little memory.");
        await EndOf(hub);
        Assert.That(((string[])["small", "second"]).Select(_federation.ReadResult), Has.None.Null);

        static LoadedDatasets LoadWithoutMemory(
            ImmutableArray<DatasetOptions> datasets, RunnerOptions runnerOptions, byte[] key, SnapshotFolder snapshots)
        {
            var data =
                new MadeUpData(new HospitalId("paris")) { OnRead = () => throw new InsufficientMemoryException() };
            return LoadedDatasets.Load(datasets, runnerOptions, key, snapshots) with { Data = data };
        }
    }

    [Test]
    public async Task A_change_of_the_policy_that_allows_the_running_job_costs_it_no_attempt()
    {
        var hub = await HoldJobAsync();

        for (var round = 3; round <= 10; round++)
        {
            ChangePolicy("madrid", $"epsilon-lifetime = {4 + round}");
            await _federation.Brake.AdvanceToAsync(round);
        }
        _federation.Brake.Release();

        Assert.That((await EndOf(hub)).Stage, Is.EqualTo(JobStage.Done));
        Assert.That(Recorded("attempt-failed/1"), Is.Empty);
    }

    [Test]
    public async Task A_large_hospital_declines_a_small_weight_cap_for_free_and_trains_with_the_advised_one()
    {
        var hub = await StartHub($"patients = 0\n{Noise}");
        await StartHospital("berlin", "");
        await StartHospital("madrid", "");
        _federation.WritePolicy("paris", "nominal-patients = 20000, delta-lifetime = 5e-6", hasLedger: false);
        // The ledger is older than the policy's delta.
        PrivacyLedgerFile.Create(_federation.LedgerFile("paris"), "ward",
            CompositionRule.For(new PrivacyBudget(4, 1e-5)), isFlushed: false, DateTimeOffset.UnixEpoch).Dispose();
        await _federation.StartHospital("paris", SmallFederation.PrivacySection);

        var declined = await EndOf(hub);

        Assert.That(declined.Reason, Does.Contain("20000").And.Contain("ring-bits = 64, weight-cap = N"));
        Assert.That(SmallFederation.Hospitals.SelectMany(one => _federation.LedgerOf(one).Grants), Is.Empty);
        _federation.WriteJob("roomy", $"secure-aggregation {{ ring-bits = 64, weight-cap = 20000 }}\n{Noise}");
        await _federation.SubmitAsync("roomy");
        Assert.That((await EndOf(hub)).Stage, Is.EqualTo(JobStage.Done));
    }

    [TestCase(0, 36)]
    [TestCase(30, 30)]
    public async Task A_job_with_noise_keeps_the_total_of_the_policies_unless_it_gives_its_own(int given, int total)
    {
        var hub = await StartHub($"patients = {given}\n{Noise}");
        await StartHospital("berlin", "");
        await StartHospital("madrid", "");
        await StartHospital("paris", "nominal-patients = 20");

        var ended = await EndOf(hub);

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        foreach (var site in SmallFederation.Hospitals.Append("hub"))
            await _federation.StopAsync(site);
        var job = (await ViewJob(await _federation.StartHubWith("small"))).Scheduled;
        var run = AnalysisRun.Open(
            job.Signed.Compiled with { Start = new JobStart(NominalPatients: job.NominalPatients) },
            AnalysisCatalog.BuiltIn.Create);
        Assert.That(run.Context.Patients, Is.EqualTo(total));
        var begun = new StudyLogFile(_federation.Office.PathOf("paris", "state")).Read().FindJob("study.small")!.Begun;
        Assert.That(run.Hash, Is.EqualTo(begun!.Plan));
    }

    [Test]
    public async Task A_job_with_noise_fails_if_no_hospital_gives_a_public_number_of_patients()
    {
        var hub = await StartHub($"patients = 0\n{Noise}");
        foreach (var hospital in SmallFederation.Hospitals)
            await _federation.StartHospital(hospital);

        Assert.That((await EndOf(hub)).Reason, Does.StartWith("FA-7028").And.Contain("nominal-patients"));
    }

    [Test]
    public async Task Without_noise_a_sum_counts_the_patients_and_the_model_equals_that_of_the_given_number()
    {
        var hub = await StartHub("patients = 0");
        foreach (var hospital in SmallFederation.Hospitals)
            await _federation.StartHospital(hospital);
        var counted = await EndOf(hub);
        Assert.That(counted.Stage, Is.EqualTo(JobStage.Done), counted.Reason);

        _federation.WriteJob("given");
        await _federation.SubmitAsync("given");

        Assert.That((await EndOf(hub)).Stage, Is.EqualTo(JobStage.Done));
        Assert.That(_federation.ResultOf("given"), Is.Not.Null.And.EqualTo(_federation.ResultOf("small")));
    }

    [TestCase("modes = [], maximum-access = trusted", true, "FA-6011")]
    [TestCase("", false, "FA-6026")]
    public async Task A_refusing_policy_and_a_lost_ledger_are_recorded_as_dropouts_with_their_fault_numbers(
        string rules, bool hasLedger, string code)
    {
        var hub = await StartHub(Noise);
        await StartHospital("berlin", "");
        await StartHospital("madrid", "");
        await StartHospital("paris", rules, hasLedger);

        var ended = await EndOf(hub);

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Failed), "two hospitals are too few");
        Assert.That(ended.Reason, Does.StartWith(code));
        Assert.That(Recorded("attempt-failed/1").Single(), Does.Match($"paris.*{code}").And.Not.Contain("berlin"));
        Assert.That(_federation.LedgerOf("madrid").Grants, Is.Empty, "a refusal spends no budget");
    }

    [Test]
    public async Task A_ledger_that_was_restored_between_two_jobs_is_refused_until_it_is_reconciled_by_a_new_hub_as_well(
        [Values] bool isStateDeleted)
    {
        const string Cheap = "privacy { mode = patient-local, epsilon = 1, evaluation-share = 0 }";
        _federation.WriteJob("first", Cheap);
        var hub = await _federation.StartHubWith("first");
        foreach (var hospital in SmallFederation.Hospitals)
            await StartHospital(hospital, "");
        Assert.That((await EndOf(hub)).Stage, Is.EqualTo(JobStage.Done));
        var spent = _federation.LedgerOf("paris").Spent;

        await StopAll();
        File.Delete(_federation.LedgerFile("paris"));
        _federation.CreateLedger("paris");
        var ended = await EndOf(await StartAll("second"));

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Failed), "two hospitals are too few");
        Assert.That(ended.Reason, Does.StartWith("FA-6025"));
        Assert.That(Recorded("attempt-failed/1").Single(), Does.Match("paris.*FA-6025"));
        Assert.That(_federation.LedgerOf("paris").Grants, Is.Empty, "a refusal spends no budget");

        await StopAll();
        using (var file = PrivacyLedgerFile.Open(_federation.LedgerFile("paris"), "ward", true, out _)!)
            Assert.That(file.Reconcile("Dr. Ode", "restored after a fire", null, 0, default, DateTimeOffset.UnixEpoch),
                Is.InstanceOf<LedgerDecision.Allowed>());
        Assert.That(_federation.LedgerOf("paris").Spent.Epsilon, Is.EqualTo(spent.Epsilon).Within(1e-9));
        ended = await EndOf(await StartAll("third"));

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        Assert.That(Recorded("round-committed/1"), Has.Count.EqualTo(isStateDeleted ? 6 : 12),
            "a job has a count, three rounds and two sums for the mean risk; the hub may have kept the first job");

        async Task StopAll()
        {
            foreach (var site in SmallFederation.Hospitals.Append("hub"))
                await _federation.StopAsync(site);
            if (!isStateDeleted)
                return;
            // Now only the other hospitals know where the ledger stood. A pool would keep the old file open.
            SqliteConnection.ClearAllPools();
            Directory.Delete(_federation.Office.PathOf("hub", "state"), recursive: true);
        }

        async Task<NodeHost> StartAll(string job)
        {
            _federation.WriteJob(job, Cheap);
            var again = await _federation.StartHubWith(job);
            foreach (var hospital in SmallFederation.Hospitals)
                await _federation.StartHospital(hospital, SmallFederation.PrivacySection);
            return again;
        }
    }

    private static Task<SchedulerProtocol.Ended> EndOf(NodeHost hub) =>
        hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), Deadline);

    private static async Task<SchedulerProtocol.JobView> ViewJob(NodeHost hub) =>
        (await hub.Scheduler.Ask<SchedulerProtocol.View>(new SchedulerProtocol.ViewRequested(), Deadline))
            .Jobs.Single();

    private static void WaitForIncident(NodeHost hub, string job) => Assert.That(
        () => hub.Operators!.GetJobAsync(job, default).Result.Scheduled.Reason ?? "",
        Does.Match("paris.*incident").After(60_000, 50));

    private Task<NodeHost> StartHub(string keys)
    {
        _federation.WriteJob(keys: keys);
        return _federation.StartHubWith("small");
    }

    private Task<NodeHost> StartHospital(string hospital, string rules, bool hasLedger = true)
    {
        _federation.WritePolicy(hospital, rules, hasLedger);
        return _federation.StartHospital(hospital, SmallFederation.PrivacySection);
    }

    private void ChangePolicy(string hospital, string rules) =>
        _federation.WritePolicy(hospital, rules, hasLedger: false);

    private async Task<NodeHost> HoldJobAsync()
    {
        _federation.Brake.HoldAt(2);
        var hub = await StartHub($"training.rounds = 10, privacy.spare = 1\n{Noise}");
        foreach (var hospital in SmallFederation.Hospitals)
            await StartHospital(hospital, "");
        await _federation.Brake.WhenHeldAsync();
        return hub;
    }

    // Reads events from the hub's journal. Their strings are readable without deserializing.
    private List<string> Recorded(string manifest)
    {
        using var connection =
            new SqliteConnection($"Data Source={_federation.Office.PathOf("hub", "state", "state.db")};Mode=ReadOnly");
        connection.Open();
        using var command = connection.CreateCommand();
        command.CommandText = "SELECT message FROM journal WHERE manifest = $manifest";
        command.Parameters.AddWithValue("$manifest", manifest);
        using var reader = command.ExecuteReader();
        var events = new List<string>();
        while (reader.Read())
            events.Add(Encoding.UTF8.GetString((byte[])reader[0]).ReplaceLineEndings(" "));
        return events;
    }
}
