using FedActors.Hub.Blobs;
using FedActors.Hub.Scheduling;
using FedActors.Hub.Services;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Tests.Scheduling;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ModelRetentionTests : IDisposable
{
    private const string Job = "heparin.fit";

    private static readonly DateTimeOffset LastDay = new(2027, 3, 31, 12, 0, 0, TimeSpan.Zero);
    private static readonly AttachedFile Network = new(AttachedFile.Network, default, 100);

    private readonly MadeUpStudy _members = new(MadeUpStudy.NameHospitals(3));
    private readonly SchedulerMachine _scheduler;
    private readonly SignedStudy _study;

    public ModelRetentionTests()
    {
        var hospitals = _members.Roster.Hospitals;
        _scheduler = new SchedulerMachine(
            new HubContext(new MadeUpHub(hospitals), new(_members.HubKey, _members.Roster)));
        var plan = MadeUpStudy.Plan(hospitals) with { Ends = ToDate(LastDay) };
        _study = new SignedStudy(default, plan, "ada", default);
        var terms = MadeUpStudy.Job.Terms with { Study = plan.Name, Files = [Network] };
        var job = MadeUpStudy.Wrap(CompiledJob.Create(terms, "{}"), _study.Hash);
        _scheduler.Apply(new SchedulerEvent.StudyProposed(LastDay.AddDays(-200), _study));
        _scheduler.Apply(new SchedulerEvent.JobSubmitted(LastDay.AddDays(-200), Job, job));
    }

    public void Dispose()
    {
        _scheduler.Dispose();
        _members.Dispose();
    }

    [TestCase(90, 90, false)]
    [TestCase(91, 91, true)]
    [TestCase(400, 0, false)]
    [TestCase(0, 400, false)]
    public void A_model_and_its_network_are_deleted_once_both_clocks_are_90_days_past_the_study(
        int hubDays, int hospitalDays, bool isDeleted)
    {
        EndJob(JobStage.Done);

        var reaction = ReportDate(hubDays, hospitalDays);

        Assert.That(reaction.Events, Has.Length.EqualTo(isDeleted ? 1 : 0));
        Assert.That(ListEmptiedOwners(reaction).Contains($"model-coordinator-{Job}"), Is.EqualTo(isDeleted));
        Assert.That(ListEmptiedOwners(reaction).Contains("files-heparin"), Is.EqualTo(isDeleted));
    }

    [Test]
    public void A_model_stays_until_somebody_has_exported_it()
    {
        ConfirmExport();
        EndJob(JobStage.Done, isExported: false);
        Assert.That(ReportDate(4000, 4000).Events, Is.Empty, "A confirmation before the result does not count.");

        ConfirmExport();

        Assert.That(ReportDate(4001, 4001).Events.Single(), Is.TypeOf<SchedulerEvent.ModelDeleted>());
    }

    [Test]
    public void An_amendment_that_extends_the_study_keeps_its_models()
    {
        EndJob(JobStage.Done);
        Amend(_study.Plan with { Ends = ToDate(LastDay.AddDays(300)) });

        Assert.That(ReportDate(390, 390).Events, Is.Empty);
        Assert.That(ReportDate(391, 391).Events, Has.Length.EqualTo(1));
    }

    [Test]
    public void The_period_of_a_retracted_study_begins_at_its_retraction()
    {
        EndJob(JobStage.Done);
        Amend(_study.Plan with { IsRetracted = true });

        Assert.That(ReportDate(-10, -10).Events, Is.Empty);
        Assert.That(ReportDate(-9, -9).Events, Has.Length.EqualTo(1));
    }

    [Test]
    public void A_start_with_a_clock_that_is_ahead_keeps_the_sums_and_files_of_an_aborted_job()
    {
        EndJob(JobStage.Aborted);

        var reaction = _scheduler.Handle(new Signal.Recovered(), Peer.Nobody, LastDay.AddDays(400));

        Assert.That(ListEmptiedOwners(reaction), Is.Empty);
    }

    [Test]
    public void A_start_completes_a_deletion_that_a_crash_interrupted()
    {
        EndJob(JobStage.Done);
        _scheduler.Apply(new SchedulerEvent.ModelDeleted(LastDay.AddDays(91), Job));

        var reaction = _scheduler.Handle(new Signal.Recovered(), Peer.Nobody, LastDay.AddDays(91));

        Assert.That(ListEmptiedOwners(reaction), Does.Contain($"model-coordinator-{Job}"));
    }

    [Test]
    public void An_idle_hub_asks_for_the_date_once_a_day_after_a_study_has_ended()
    {
        EndJob(JobStage.Done);
        Assert.That(CountQuestions(days: 0), Is.Zero);
        Assert.That(CountQuestions(days: 1), Is.EqualTo(3));

        ReportDate(1, 1);

        Assert.That(CountQuestions(days: 1), Is.Zero);
        Assert.That(CountQuestions(days: 2), Is.EqualTo(3));

        int CountQuestions(int days) => _scheduler.Handle(new ModelRetention.Tick(), Peer.Self, LastDay.AddDays(days))
            .Effects.OfType<Effect.TellHospital>().Count();
    }

    private static DateOnly ToDate(DateTimeOffset time) => DateOnly.FromDateTime(time.UtcDateTime);

    private static List<string> ListEmptiedOwners(Reaction reaction) =>
    [
        .. reaction.Effects.OfType<Effect.Send>().Select(send => send.Message).OfType<BlobProtocol.Prune>()
            .SelectMany(prune => prune.Owners).Where(owner => owner.Needed.IsEmpty).Select(owner => owner.Journal),
    ];

    private void Amend(StudyPlan plan) => _scheduler.Apply(new SchedulerEvent.StudyProposed(
        LastDay.AddDays(-100), new SignedStudy(default, plan with { Version = 2 }, "ada", default)));

    private void EndJob(JobStage stage, bool isExported = true)
    {
        _scheduler.Apply(new SchedulerEvent.JobEnded(LastDay.AddDays(-150), Job, stage, "")
        {
            Signers = stage == JobStage.Done ? _study.Plan.Hospitals : [],
            Progress = new JobPace(3, LastDay.AddDays(-150), TimeSpan.Zero),
        });
        if (isExported)
            ConfirmExport();
    }

    private void ConfirmExport() => _scheduler.Handle(new SchedulerProtocol.ConfirmExport(Job), Peer.Nobody, LastDay);

    // Both numbers count from the study's last day.
    private Reaction ReportDate(int hubDays, int hospitalDays)
    {
        var hospital = _study.Plan.Hospitals[0];
        var today = ToDate(LastDay.AddDays(hospitalDays));
        var snapshot = new SignedSnapshot(hospital, SnapshotName.None);
        var answer = new StudyProtocol.RequestVerdict(_study.Hash, Verdict.Ended)
        {
            Use = new StudyProtocol.StudyUse(snapshot, JobsLeft: 0, Reviews: false, [], [], [], today),
        };
        return _scheduler.Handle(
            new StudyProtocol.Answered(hospital, Number: 1, [answer]), Peer.Nobody, LastDay.AddDays(hubDays));
    }
}
