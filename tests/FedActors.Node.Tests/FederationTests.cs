using System.Runtime.Versioning;
using Akka.Actor;
using FedActors.Core.Results;
using FedActors.Hub.Faults;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Storage;
using FedActors.Node.Configuration;
using FedActors.Node.Faults;
using FedActors.Node.Hosting;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Node.Tests;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
public sealed class FederationTests : IAsyncDisposable
{
    private readonly SmallFederation _federation = new();

    public ValueTask DisposeAsync() => _federation.DisposeAsync();

    [Test]
    public async Task Nodes_train_the_model_of_the_simulation()
    {
        var job = _federation.WriteJob();
        var hub = await _federation.StartHubWith("small");
        foreach (var hospital in SmallFederation.Hospitals)
            await _federation.StartHospital(hospital);

        await EndsWithTheModelOf(job, hub);
    }

    [Test]
    [UnsupportedOSPlatform("windows")]
    public async Task Nodes_leave_no_file_that_other_users_can_read()
    {
        _federation.WriteJob();
        // Create the folder with default permissions, as an operator may do.
        Directory.CreateDirectory(_federation.Office.PathOf("berlin", "state"));
        var hub = await _federation.StartHubWith("small");
        foreach (var hospital in SmallFederation.Hospitals)
            await _federation.StartHospital(hospital);
        var ended = await hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(),
            TimeSpan.FromSeconds(60));
        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);

        var states = SmallFederation.Hospitals.Append("hub").Select(site => _federation.Office.PathOf(site, "state"));
        string[] left = [.. states.SelectMany(state =>
            Directory.GetFileSystemEntries(state, "*", SearchOption.AllDirectories).Prepend(state))];
        string[] some =
            ["state", "state.db", "state.db-wal", "holdout-key", "patients.json"];
        Assert.That(left.Select(Path.GetFileName), Is.SupersetOf(some));
        const UnixFileMode owner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        // A running node still deletes files of the last round.
        Assert.That(left.Where(path => Path.Exists(path) && (File.GetUnixFileMode(path) & ~owner) != 0), Is.Empty);
    }

    [Test]
    public async Task A_second_hub_does_not_start_at_the_port_of_the_first()
    {
        await _federation.StartHub("");
        var second = NodeFile.Read(_federation.WriteHub("")) with { Data = _federation.Office.PathOf("other") };

        var refused = Assert.ThrowsAsync<FaultException>(() => SmallFederation.StartNode(second))!;

        Assert.That(refused.Faults.Single().Number, Is.EqualTo(NodeFaults.PortInUse));
    }

    [Test]
    public async Task An_exact_job_waits_for_all_hospitals_of_its_study_and_names_the_absent_one()
    {
        await using var federation = new SmallFederation("berlin", "madrid", "paris", "rome");
        federation.WriteJob(keys: "training.algorithm = newton");
        var hub = await federation.StartHubWith("small");
        foreach (var hospital in SmallFederation.Hospitals)
            await federation.StartHospital(hospital);
        Assert.That(async () => (await hub.Operators!.GetJobAsync("small", default)).Scheduled.Reason,
            Does.Contain("Absent: rome (offline).").After(60_000, 50));

        await federation.StartHospital("rome");

        var ended = await hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(),
            TimeSpan.FromSeconds(60));
        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        Assert.That(federation.ReadResult("small")!.Steps.Select(step => step.Hospitals.Length), Is.All.EqualTo(4));
    }

    [TestCase("participation.minimum = 4", "FA-1005")]
    [TestCase("participation.require = [rome]", "FA-2009")]
    public void A_hub_refuses_a_job_that_its_hospitals_cannot_carry_out(string keys, string code)
    {
        _federation.WriteJob(keys: keys);

        var refused = Assert.ThrowsAsync<FaultException>(() => _federation.StartHubWith("small"))!;

        Assert.That(refused.Faults[0].Code, Is.EqualTo(code));
    }

    [Test]
    public async Task A_connection_that_breaks_during_a_large_upload_does_not_change_the_model()
    {
        // 800,000 parameters: a model of 6.4 MB, a vector of half as much.
        var job = _federation.WriteJob("large", """
            participation.minimum = 3
            training { rounds = 1, local-steps = 1 }
            model { kind = mlp, hidden = [1000, 800] }
            target { column = y, centre = 0, scale = 1 }
            """);
        // Each hospital computes the first model, sends its vector and gets the open sum. The break comes in a vector.
        const int Vector = 4 * 800_000;
        using var link = new Link { Port = _federation.Office.Port, CutAt = Vector / 2 };
        link.Listen();
        var hub = await _federation.StartHubWith("large", $"listen = \"{Link.Behind}\"");
        foreach (var hospital in SmallFederation.Hospitals)
            await _federation.StartHospital(hospital);

        await EndsWithTheModelOf(job, hub);

        // Each hospital has computed the final model, so it evaluates that model without a download. One of them sends
        // it to the hub, encrypted. The witnesses' heads add a little for each second.
        // A download would add two vectors.
        Assert.That(link.Carried, Is.InRange(8 * Vector, 9 * Vector + Vector / 2));
    }

    [Test]
    public async Task A_job_does_not_overtake_the_job_that_it_starts_from()
    {
        await using var federation = new SmallFederation([.. SmallFederation.Hospitals, "rome"]);
        federation.WriteJob("small", "participation.require = [rome]");
        var further = federation.WriteJob("further", "start-from = small");
        var hub = await federation.StartHubWith("small", "patience = 5s");
        foreach (var hospital in SmallFederation.Hospitals)
            await federation.StartHospital(hospital);

        var submit = federation.Study.SignJob(further);
        await hub.Scheduler.Ask<SchedulerProtocol.CommandAccepted>(submit, TimeSpan.FromSeconds(60));

        async Task<string> Jobs() => string.Concat(
            (await hub.Scheduler.Ask<SchedulerProtocol.View>(new SchedulerProtocol.ViewRequested(),
                TimeSpan.FromSeconds(60))).Jobs);
        Assert.That(Jobs, Does.Contain("job study.small, which has not ended yet").After(60_000, 200));
    }

    [Test]
    public async Task A_job_that_starts_from_an_earlier_ones_model_ends_as_if_both_were_one()
    {
        _federation.WriteJob();
        var further = _federation.WriteJob("further", "start-from = small, training.rounds = 2");
        var hub = await _federation.StartHubWith("small");
        foreach (var hospital in SmallFederation.Hospitals)
            await _federation.StartHospital(hospital);
        await hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), TimeSpan.FromSeconds(60));

        var submit = _federation.Study.SignJob(further);
        await hub.Scheduler.Ask<SchedulerProtocol.CommandAccepted>(submit, TimeSpan.FromSeconds(10));
        await hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), TimeSpan.FromSeconds(60));

        var whole = _federation.WriteJob("whole", "training.rounds = 5");
        Assert.That(_federation.ResultOf("further"), Is.EqualTo(await SmallFederation.Simulated(whole)));
    }

    [Test]
    public async Task A_hub_put_back_from_a_copy_says_that_hospitals_are_ahead_and_goes_on_under_another_name()
    {
        _federation.WriteJob();
        var lost = _federation.WriteJob("lost", "participation.minimum = 3");
        var further = _federation.WriteJob("further", "start-from = small");
        var hub = await _federation.StartHubWith("small");
        foreach (var hospital in SmallFederation.Hospitals)
            await _federation.StartHospital(hospital);
        await hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), TimeSpan.FromSeconds(60));
        await _federation.StopAsync("hub");
        SqliteConnection.ClearAllPools();
        var (database, copy) =
            (_federation.Office.PathOf("hub", "state", "state.db"), _federation.Office.PathOf("hub", "copy.db"));
        File.Copy(database, copy);
        hub = await _federation.StartHubWith("small");
        await Train(lost, JobStage.Done);
        await _federation.StopAsync("hub");
        SqliteConnection.ClearAllPools();
        File.Copy(copy, database, overwrite: true);
        hub = await _federation.StartHubWith("small");

        var ended = await Train(lost, JobStage.Failed);
        Assert.That(ended, Does.StartWith(HubFaults.HubBehind.Code()));
        await Train(further, JobStage.Done);

        async Task<string> Train(string job, JobStage stage)
        {
            await hub.Scheduler.Ask<SchedulerProtocol.CommandAccepted>(
                _federation.Study.SignJob(job), TimeSpan.FromSeconds(10));
            var ended = await hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(),
                TimeSpan.FromSeconds(60));
            Assert.That(ended.Stage, Is.EqualTo(stage), ended.Reason);
            return ended.Reason;
        }
    }

    [Test]
    public async Task Hospitals_refuse_a_job_that_starts_from_one_with_other_layers()
    {
        _federation.WriteJob();
        _federation.WriteJob("further", "start-from = small, model { kind = mlp }");
        var hub = await _federation.StartHubWith("small");
        await _federation.SubmitAsync("further");
        foreach (var hospital in SmallFederation.Hospitals)
            await _federation.StartHospital(hospital);

        await hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), TimeSpan.FromSeconds(60));

        Assert.That((await _federation.Study.ShowAsync("further")).Reason,
            Does.Contain(JobFaults.NoModelToStartFrom.Code()).And.Contain("different layers"));
    }

    [Test]
    public async Task A_job_that_starts_from_one_the_hub_does_not_have_is_refused()
    {
        _federation.WriteJob();
        var further = _federation.WriteJob("further", "start-from = nobody");
        var hub = await _federation.StartHubWith("small");

        var refused = await hub.Scheduler.Ask<SchedulerProtocol.CommandRefused>(
            _federation.Study.SignJob(further),
            TimeSpan.FromSeconds(10));

        Assert.That(refused.Faults.Select(fault => fault.Number), Is.EqualTo(new[] { JobFaults.NoModelToStartFrom }));
    }

    [Test]
    public async Task Hospitals_evaluate_on_the_patients_they_keep_back_and_the_researcher_sees_the_sum()
    {
        _federation.Study.MinimumCount = 1;
        _federation.WriteJob(keys: """
            participation.minimum = 3
            evaluation { every = 1, minimum-patients = 1 }, minimum-count = 1
            """);
        var hub = await _federation.StartHubWith("small");
        foreach (var hospital in SmallFederation.Hospitals)
            await _federation.StartHoldingOut(hospital, "nr % 2 = 0");
        await hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), TimeSpan.FromSeconds(60));

        var rounds = await _federation.Study.FetchRoundsAsync("small");
        var kept = SmallFederation.Hospitals
            .SelectMany(hospital => SmallFederation.Rows(hospital).Where((_, row) => row % 2 == 0)).ToArray();
        var tests = rounds.ListEvaluations();
        Assert.That(tests.Keys, Is.EquivalentTo([1, 2]));
        Assert.That((tests[1].Hospitals, tests[1].N), Is.EqualTo((3, (long)kept.Length)));
        Assert.That(RoundRecord.ListIterations(rounds).Select(record => record.TotalWeight),
            Is.All.EqualTo(12), "the other patients are used for training");
    }

    [Test]
    [Platform(Include = "Linux")]
    [SupportedOSPlatform("linux")]
    [Category(Needs.Programs)]
    public async Task A_hub_on_PostgreSQL_trains_the_same_model_and_leaves_no_file_of_its_own()
    {
        using var server = Postgres.Start();
        server.CreateDatabase("hub");
        var job = _federation.WriteJob();
        var hub = await _federation.StartHubWith("small", node: server.Section("hub"));
        foreach (var hospital in SmallFederation.Hospitals)
            await _federation.StartHospital(hospital);

        await EndsWithTheModelOf(job, hub);
        Assert.That(server.Scalar("hub", "SELECT count(*) FROM journal WHERE manifest = 'round-committed/1'"),
            Is.EqualTo(3L + SmallFederation.FirstRounds + SmallFederation.FinalRounds));
        Assert.That(File.Exists(_federation.Office.PathOf("hub", "state", "state.db")), Is.False);
    }

    [Test]
    [Platform(Include = "Linux")]
    [SupportedOSPlatform("linux")]
    [Category(Needs.Programs)]
    public async Task A_database_that_dies_and_comes_back_costs_the_job_nothing()
    {
        using var server = Postgres.Start();
        server.CreateDatabase("hub");
        var job = _federation.WriteJob();
        var hub = await _federation.StartHubWith("small", node: server.Section("hub"));
        foreach (var hospital in SmallFederation.Hospitals[..2])
            await _federation.StartHospital(hospital);
        server.Kill();
        await _federation.StartHospital(SmallFederation.Hospitals[2]);
        Assert.That(() => StorageHealth.Of(hub.System).CurrentFault, Is.Not.Null.After(60_000, 50));
        server.Restart();

        // The job scheduler stops while its database is away, and a question in that time gets no answer.
        Assert.That(() => _federation.ReadResult("small") is not null, Is.True.After(120_000, 100));
        await EndsWithTheModelOf(job, hub);
    }

    [Test]
    [Platform(Include = "Linux")]
    [SupportedOSPlatform("linux")]
    [Category(Needs.Programs)]
    public async Task No_round_is_committed_while_the_synchronous_standby_is_away()
    {
        // This ends each wait as the driver's timeout would, only sooner.
        const string Cancel = "SELECT count(pg_cancel_backend(pid)) FROM pg_stat_activity "
            + "WHERE wait_event = 'SyncRep' AND now() - query_start > '1.5 s'";
        using var server = Postgres.Start();
        server.CreateDatabase("hub");
        var job = _federation.WriteJob();
        var hub = await _federation.StartHubWith("small", node: server.Section("hub"));
        foreach (var hospital in SmallFederation.Hospitals[..2])
            await _federation.StartHospital(hospital);

        RequireStandby("spare");
        await _federation.StartHospital(SmallFederation.Hospitals[2]);

        Assert.That(() => (server.Scalar("hub", Cancel), StorageHealth.Of(hub.System).CurrentFault?.Number).Number,
            Is.EqualTo(InfrastructureFaults.StandbyMissing).After(60_000, 100));
        Assert.That(string.Concat(await hub.Health.CheckAsync(default)), Does.Contain("'spare'"));
        Assert.That(server.Scalar("hub", "SELECT count(*) FROM journal WHERE manifest = 'round-committed/1'"), Is.Zero);
        RequireStandby("");
        Assert.That(() => _federation.ReadResult("small") is not null, Is.True.After(120_000, 100));
        await EndsWithTheModelOf(job, hub);

        void RequireStandby(string name)
        {
            server.Execute("postgres", $"ALTER SYSTEM SET synchronous_standby_names = '{name}'");
            server.Execute("postgres", "SELECT pg_reload_conf()");
        }
    }

    [Test]
    public async Task A_node_says_each_day_that_its_members_file_ends()
    {
        var clock = new FakeTimeProvider(TimeProvider.System.GetUtcNow().AddDays(100));
        await using var berlin = await SmallFederation.StartNode(NodeFile.Read(_federation.WriteHospital("berlin")),
            clock);

        var told = LogLine.Of(berlin.System, InfrastructureFaults.MembersFileExpiresSoon.Code());
        clock.Advance(TimeSpan.FromDays(1));

        await told;
    }

    [Test]
    public async Task A_hospital_notices_at_once_that_its_hub_went_and_calls_until_it_is_back()
    {
        var berlin = (await _federation.StartHospital("berlin")).System;
        var attached = LogLine.Of(berlin, "berlin connected to the hub");
        await _federation.StartHub("");
        await attached;

        var noticed = LogLine.Of(berlin, "berlin cannot reach the hub");
        attached = LogLine.Of(berlin, "berlin connected to the hub");
        await _federation.StopAsync("hub");
        await noticed;
        await _federation.StartHub("");
        await attached;
    }

    // The old hub keeps running, and plays an attacker who stole the hub's key.
    [Test]
    public async Task A_hospital_leaves_a_hub_whose_key_was_replaced_and_does_not_return_to_it()
    {
        var (office, berlin) = (_federation.Office, (await _federation.StartHospital("berlin")).System);
        var attached = LogLine.Of(berlin, "berlin connected to the hub");
        await _federation.StartHub("");
        await attached;

        var refused = LogLine.Of(berlin, "The hub's certificate does not match the members file");
        office.ReplaceKey("hub", "new-hub");
        office.Local.Publish("berlin");
        await refused;
    }

    private async Task EndsWithTheModelOf(string job, NodeHost hub)
    {
        var ended = await hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(),
            TimeSpan.FromSeconds(60));

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        Assert.That(_federation.ResultOf(Path.GetFileNameWithoutExtension(job)),
            Is.EqualTo(await SmallFederation.Simulated(job)));
    }
}
