using FedActors.Core.Settings;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Site;
using FedActors.Hospital.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Hospital.Tests.Agent;

/// <summary>A failure that a patient may have caused stops the hospital's jobs with noise.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class IncidentTests : IDisposable
{
    private const string Secret = "Mrs Miller, 97";

    private static readonly SmallJob Job = TestPlans.Small()
        .With(new PrivacyPlan(PrivacyMode.PatientLocal, Epsilon: 1, Delta: 1e-6, Spare: 1));

    private readonly PlayedHub _hub = new(Job);
    private readonly FakeTimeProvider _clock = new(DateTimeOffset.UnixEpoch);
    private readonly List<Effect.Log> _log = [];
    private readonly FullDisk _studyLog;
    private readonly MadeUpData _data;
    private IncidentRecorder _watch = null!;

    public IncidentTests()
    {
        _studyLog = new FullDisk(_hub.Approve(hospital: 0, MadeUpSite.Lenient));
        _data = new MadeUpData(_hub.Ids[0]);
        Restart();
    }

    private InlineHospital Hospital => _hub[0];

    private IncidentLog Incidents => _studyLog.Read().Incidents;

    private long Charges => Hospital.Site.Privacy!.Ledger!.Ledger.Grants.Sum(grant => grant.Charged);

    public void Dispose() => _hub.Dispose();

    [Test]
    public void After_an_error_nothing_leaves_until_the_officer_has_seen_it_even_after_a_restart()
    {
        _data.OnRead = () => throw new InvalidOperationException(Secret);
        var failed = _hub.Ask<RoundProtocol.Declined>(_hub.Ids[0], _hub.MakeOffer(isGuarded: true));
        _data.OnRead = () => { };
        Restart();
        var stopped = _hub.Ask<RoundProtocol.Declined>(_hub.Ids[0], _hub.WantAnnouncement());

        Assert.That(Hospital.Releases.Entries, Is.Empty);
        Assert.That(Charges, Is.EqualTo(1));
        Assert.That(stopped.Reason, Is.EqualTo(DropReason.ApprovalPending));
        Assert.That(stopped.Number, Is.EqualTo(HospitalFaults.IncidentOpen));
        var incident = Incidents.Open.Single();
        Assert.That(incident.Describe(), Does.Contain(nameof(InvalidOperationException)).And.Not.Contain(Secret));
        Assert.That($"{failed} {stopped}", Does.Not.Contain("Exception").And.Not.Contain(Secret));

        _studyLog.Write(_ => new StudyEvent.IncidentAcknowledged(default, incident.Number, "officer", "Explained."));
        _hub.BeginGeneration(_hub.Ids);
        _hub.RunRounds(1);
        Assert.That(Incidents.Open, Is.Empty);
    }

    [Test]
    public void A_steered_fit_is_one_incident_until_the_officer_has_seen_it_and_stops_no_job_with_noise()
    {
        _watch.ReportManipulatedFit(new RoundId("other.fit", 3, 1));
        Restart();
        _watch.ReportManipulatedFit(new RoundId("other.fit", 4, 1));

        Assert.That(Incidents.Open.Single().ToFault().Number, Is.EqualTo(HospitalFaults.FitSteered));
        Assert.That(Train(), Is.InstanceOf<StepExecutor.Computed>());

        _studyLog.Write(_ => new StudyEvent.IncidentAcknowledged(default, 1, "officer", "Explained."));
        _watch.ReportManipulatedFit(new RoundId("other.fit", 5, 1));
        Assert.That(Incidents.Open.Single().Number, Is.EqualTo(2));
    }

    [Test]
    public void A_cancellation_that_nobody_has_asked_for_is_an_error()
    {
        _data.OnRead = () => throw new OperationCanceledException();

        Assert.That(Train(), Is.InstanceOf<StepExecutor.StepFailed>());
        Assert.That(Incidents.Open, Has.Count.EqualTo(1));
    }

    [Test]
    public void A_trainer_that_was_asked_before_the_incident_neither_pays_nor_reads()
    {
        _studyLog.Write(_ => Failure("other.job", DataAccessFailure.Error));
        _data.OnRead = () => Assert.Fail("It has read.");

        Assert.That(Train(), Is.InstanceOf<StepExecutor.NotRecorded>());
        Assert.That(Charges, Is.Zero);
    }

    [Test]
    public void An_error_that_the_book_cannot_take_stops_all_reading_and_is_written_later()
    {
        Assert.That(Train(), Is.InstanceOf<StepExecutor.Computed>());
        _studyLog.IsFull = true;
        _data.OnRead = () => throw new InvalidOperationException();
        Assert.That(Train(), Is.InstanceOf<StepExecutor.StepFailed>());

        _data.OnRead = () => { };
        Assert.That(Train(), Is.InstanceOf<StepExecutor.NotRecorded>());
        _studyLog.IsFull = false;
        Assert.That(Train(), Is.InstanceOf<StepExecutor.NotRecorded>());
        Assert.That(Incidents.Open, Has.Count.EqualTo(1));
    }

    [Test]
    public void Only_the_third_crash_while_a_study_reads_patients_is_an_incident()
    {
        var open = new List<int>();
        for (var crash = 0; crash < 3; crash++)
        {
            // A crash counts once, however many jobs it hits. A restart between two rounds does not count.
            BeginReading("heparin.one");
            BeginReading("heparin.two");
            Restart();
            Restart();
            open.Add(Incidents.Open.Count);
        }

        Assert.That(open, Is.EqualTo((int[])[0, 0, 1]));
        Assert.That(Incidents.Open.Single().Failures.Select(failure => failure.Kind),
            Has.Exactly(3).EqualTo(DataAccessFailure.Crash));
    }

    [Test]
    public void A_crash_during_the_record_of_a_crash_does_not_count()
    {
        var store = Hospital.Site.Store;
        BeginReading("heparin.one");
        var marker = store.Read("heparin.one", JobFileKind.Reading)!;
        Restart();

        store.Write("heparin.one", JobFileKind.Reading, [.. marker.Select(part => (ReadOnlyMemory<byte>)part)]);
        Restart();

        Assert.That(Incidents.Interruptions, Has.Count.EqualTo(1));
    }

    [Test]
    public void A_finished_round_and_a_planned_stop_are_no_crashes()
    {
        Assert.That(Train(), Is.InstanceOf<StepExecutor.Computed>());
        Restart();
        BeginReading("heparin.one");
        _watch.Close();
        Restart();

        Assert.That(Incidents.Interruptions, Is.Empty);
    }

    [Test]
    public void A_round_that_ends_while_the_job_reads_counts_only_if_it_is_late([Values] bool isLate)
    {
        using var stop = new CancellationTokenSource();
        _data.OnRead = () =>
        {
            _clock.Advance(TimeSpan.FromMinutes(isLate ? 6 : 4));
            stop.Cancel();
        };

        var result =
            Train(task => task with { CancellationToken = stop.Token, LateFrom = _clock.GetUtcNow().AddMinutes(5) });

        Assert.That(result, Is.InstanceOf<StepExecutor.Cancelled>());
        Assert.That(Incidents.Interruptions.Select(failure => failure.Kind),
            isLate ? Is.EqualTo([DataAccessFailure.MissedDeadline]) : Is.Empty);
    }

    [Test]
    public void A_job_that_hangs_has_missed_its_deadline_before_it_ends()
    {
        using var stop = new CancellationTokenSource();
        _ = _watch.Begin(new RoundId("heparin.one", 1, 1), _clock.GetUtcNow(), stop.Token);

        stop.Cancel();
        _watch.RequireNoneOpen();

        Assert.That(Incidents.Interruptions, Has.Count.EqualTo(1));
    }

    [Test]
    public void Crashes_and_missed_deadlines_count_together_by_study_and_anew_after_an_incident()
    {
        string[] jobs = ["a.one", "b.one", "a.two", "b.one", "a.one", "a.one", "a.one"];
        var incidents = new List<int>();
        foreach (var (index, job) in jobs.Index())
        {
            _studyLog.Write(
                _ => Failure(job, index % 2 == 0 ? DataAccessFailure.Crash : DataAccessFailure.MissedDeadline));
            incidents.Add(Incidents.All.Count);
        }

        Assert.That(incidents, Is.EqualTo((int[])[0, 0, 0, 0, 1, 1, 1]));
        Assert.That(Incidents.Open.Single().Study, Is.EqualTo("a"));
        Assert.That(Incidents.Interruptions, Has.Count.EqualTo(4));
    }

    private StudyEvent.ReadingFailed Failure(string job, DataAccessFailure kind)
    {
        _clock.Advance(TimeSpan.FromSeconds(1));
        return new StudyEvent.ReadingFailed(_clock.GetUtcNow(), job, Round: 1, kind, Cause: "");
    }

    private void BeginReading(string job)
    {
        _clock.Advance(TimeSpan.FromSeconds(1));
        _ = _watch.Begin(new RoundId(job, 1, 1), DateTimeOffset.MaxValue, default);
    }

    // As after kill -9: only the book, the ledger and the jobs' files stay.
    private void Restart()
    {
        Hospital.Restart();
        _watch = new IncidentRecorder(_studyLog, Hospital.Site.Store, _clock, _log.Add);
        _watch.Start();
        Hospital.Site = Hospital.Site with { Data = _data, Incidents = _watch };
    }

    private StepExecutor.Result Train(Func<StepExecutor.RunStep, StepExecutor.RunStep>? change = null)
    {
        var task = _hub.Study.CreateTask(Job);
        return new StepExecutor(Hospital.Site, _log.Add).RunAsync(change?.Invoke(task) ?? task).AsTask().Result;
    }

    private sealed class FullDisk(IStoredStudyLog studyLog) : IStoredStudyLog
    {
        public bool IsFull { get; set; }

        public StudyLog Read() => studyLog.Read();

        public void Write(Func<StudyLog, StudyEvent?> decide)
        {
            if (IsFull)
                throw new FaultException(new Fault(HospitalFaults.StudyLogUnusable, "The disk is full.", "", ""));
            studyLog.Write(decide);
        }
    }
}
