using Akka.Actor;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hub.Scheduling;
using FedActors.Node.Hosting;

namespace FedActors.Node.Tests.Scheduling;

/// <summary>Real nodes whose timers have stopped. A job that waits for a poll never ends here.</summary>
[Category("Slow")]
[Platform(Include = "Linux")]
public sealed class EventDrivenTests : IAsyncDisposable
{
    private const string Noise = "privacy { mode = patient-local, epsilon = 1, delta = 1e-6 }";

    // This only finds a hang.
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    private readonly SmallFederation _federation = new();
    private readonly Dictionary<string, NodeHost> _nodes = [];

    private IActorRef Scheduler => _nodes["hub"].Scheduler;

    public ValueTask DisposeAsync() => _federation.DisposeAsync();

    [OneTimeSetUp]
    public async Task StartNodesAndStopTheirTimersAsync()
    {
        NodeHost.TestSettings.Value = StoppedTimers.Settings;
        _federation.Study.MinimumCount = 1;
        _federation.Study.ApprovesAhead = false;
        _nodes["hub"] = await _federation.StartHub("");
        foreach (var hospital in SmallFederation.Hospitals)
        {
            _federation.WritePolicy(hospital, "minimum-count = 1");
            _nodes[hospital] = await _federation.StartHospital(hospital, SmallFederation.PrivacySection);
        }
        NodeHost.TestSettings.Value = null;
        // After this job, the hospitals have heard their witnesses.
        await SubmitAsync("first", "analysis = describe, patients = 0");
        await RequireDoneAsync("first");
        foreach (var node in _nodes.Values)
            ((StoppedTimers)node.System.Scheduler).Stop();
    }

    [Test]
    public async Task Several_jobs_with_and_without_noise_need_no_timer()
    {
        await Task.WhenAll(
            SubmitAsync("noisy-1", Noise), SubmitAsync("noisy-2", Noise),
            SubmitAsync("table", "analysis = describe, patients = 0"));

        await RequireDoneAsync("noisy-1", "noisy-2", "table");
    }

    [Test]
    public async Task A_job_that_waits_for_its_officers_and_for_another_job_needs_no_timer()
    {
        await SubmitAsync("trained");
        await SubmitAsync("continued", "start-from = trained");

        foreach (var hospital in SmallFederation.Hospitals)
        {
            FindOfficer(hospital).Decisions.DecideJob(OpenStudy.Default, "continued", isApproved: true, reason: "");
            FindOfficer(hospital).Decisions.DecideJob(OpenStudy.Default, "trained", isApproved: true, reason: "");
        }

        await RequireDoneAsync("trained", "continued");
    }

    [Test]
    public async Task A_result_that_an_officer_releases_needs_no_timer()
    {
        _federation.WritePolicy("paris", "minimum-count = 1, release = reviewed", hasLedger: false);
        var held = LogLine.Of(_nodes["paris"].System, "is waiting for the data officer");
        await SubmitAsync("reviewed", "analysis = describe, patients = 0");
        await held;

        FindOfficer("paris").Decisions.Release(OpenStudy.Default, "reviewed");

        await RequireDoneAsync("reviewed");
        _federation.WritePolicy("paris", "minimum-count = 1", hasLedger: false);
    }

    // Without timers, the counts do not depend on the speed of the machine.
    [Test]
    [Category(Needs.Programs)]
    [Category(Needs.Root)]
    public async Task A_round_flushes_each_record_that_must_survive_and_little_else()
    {
        const int Rounds = 40;

        var flushed = await Flushes.ListAsync(async () =>
        {
            await SubmitAsync("flushed", $"{Noise}, training.rounds = {Rounds}");
            await RequireDoneAsync("flushed");
        });

        Assert.That(CountAt("berlin", "releases.jsonl"), Is.InRange(Rounds, 2 * Rounds));
        Assert.That(CountAt("berlin", "ward.ledger"), Is.InRange(Rounds, 2 * Rounds));
        Assert.That(CountAt("berlin", ""), Is.LessThan(6 * Rounds), string.Join('\n', flushed.CountBy(path => path)));
        Assert.That(CountAt("hub", ""), Is.InRange(2 * Rounds, 6 * Rounds));

        int CountAt(string site, string file) => flushed.Count(path =>
            path.StartsWith(_federation.Office.PathOf(site, ""), StringComparison.Ordinal)
            && path.EndsWith(file, StringComparison.Ordinal));
    }

    private DataOfficer FindOfficer(string hospital) =>
        new(HospitalNode.Read(_federation.Office.PathOf(hospital, "node.conf")), "officer", TimeProvider.System);

    private Task SubmitAsync(string job, string keys = "") =>
        _federation.Study.SubmitAsync(_federation.WriteJob(job, keys)).WaitAsync(Timeout);

    private async Task RequireDoneAsync(params string[] jobs)
    {
        foreach (var name in jobs.Select(_federation.Study.Qualify))
        {
            ScheduledJob job;
            do
            {
                await Scheduler.Ask<SchedulerProtocol.JobUpdates>(
                    new SchedulerProtocol.UpdatesRequested(name), Timeout);
                var view = await Scheduler.Ask<SchedulerProtocol.View>(new SchedulerProtocol.ViewRequested(), Timeout);
                job = view.Jobs.Single(one => one.Scheduled.Name == name).Scheduled;
            }
            while (!job.Stage.IsOver());
            Assert.That(job.Stage, Is.EqualTo(JobStage.Done), job.Reason);
        }
    }
}
