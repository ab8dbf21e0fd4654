using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using Akka.Actor;
using FedActors.Analyses.Evaluation;
using FedActors.Core.Faults;
using FedActors.Core.Privacy;
using FedActors.Core.Studies;
using FedActors.Hub.Faults;
using FedActors.Hub.Jobs;
using FedActors.Hub.Rounds;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Storage;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;
using Dropout = FedActors.Protocol.Messages.Dropout;

namespace FedActors.Actors.Tests.Storage;

public sealed class JournalSerializerTests : ActorTest
{
    private static readonly DateTimeOffset At = new(2026, 11, 23, 12, 34, 56, 789, TimeSpan.Zero);
    private static readonly RoundId Id = new("job", 4, 2);
    private static readonly HospitalId A = new("a"), B = new("b");
    private static readonly Digest One = Digest.Of("one"u8), Two = Digest.Of("two"u8);
    private static readonly Signature Signature = new([.. Enumerable.Range(1, 64).Select(i => (byte)i)]);
    private static readonly SignedJob Job = new(One, "job { name = job }", "rita", Signature);
    private static readonly SignedStudy Study = new(Two, PaperStudy.Plan("ward", A, B), "rita", Signature);
    private static readonly Advertise Advert =
        new(One, A, new ByteString(new byte[64]), new ByteString([.. Enumerable.Repeat((byte)7, 64)]), Two,
            One)
        { Signature = Signature };
    private static readonly RoundSpec Spec = new(
        One, 4, 2, Two, One, Two, One, [A, B], new RingSpec(32, 10, 8, 13, 8, 4096, 0.5), new Thresholds(5, 1, 4, 4),
        new GraphSpec(0, 4, 0),
        new NoiseSpec(NoiseKind.Skellam, 2.5, 3),
        new PhaseDeadlines(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(3),
            TimeSpan.FromSeconds(4)));
    private static readonly SignedLedgerHead Head =
        new(A, "ward", new LedgerHead(60, Two, new PrivacyBudget(1.5, 1e-6)), Signature);
    private static readonly Dropout Gone = new(B, RoundPhase.Training, DropReason.Failed, "It failed.");

    private static readonly (object Event, string Manifest)[] Golden =
    [
        (new FederationEvent.JobAccepted(At, "job", One, [A, B], Two), "job-accepted/1"),
        (new FederationEvent.RoundCommitted(At, new RoundRecord(Id, [A], [Gone], One, 0.25,
            new Metrics
            {
                Auroc = 0.9,
                Accuracy = 0.8,
                LogLoss = 0.3,
                Sensitivity = 0.7,
                Specificity = 0.6,
                N = 10,
                Missed = 1,
                FalseAlarms = 2,
            }, 40, 500, 600, TimeSpan.FromMilliseconds(12), Two)),
            "round-committed/1"),
        (new FederationEvent.RoundCommitted(At,
            new RoundRecord(Id, [A], [], One, 0.25, null, 40, 5, 6, TimeSpan.Zero, Two)), "round-committed/1"),
        (new FederationEvent.RoundCommitted(At,
            new RoundRecord(Id, [A], [], One, 0.25, null, 40, 5, 6, TimeSpan.Zero, Two,
            new Metrics
            {
                Hospitals = 5,
                N = 60,
                Positives = 20,
                Auroc = 0.9,
                AurocError = 0.01,
                Accuracy = 0.8,
                LogLoss = 0.4,
                Sensitivity = 0.7,
                Specificity = 0.6,
                CalibrationError = 0.05,
            })), "round-committed/1"),
        (new FederationEvent.AttemptFailed(At, Id, HubFaults.TooFewHospitals, "few", [Gone]), "attempt-failed/1"),
        (new RoundEvent.Opened(At, Id, One, Two, [A, B], At.AddMinutes(1)), "round-opened/1"),
        (new RoundEvent.SurvivorSetFixed(At, [A], [Gone], One, 77), "survivor-set-fixed/1"),
        (new RoundEvent.Aborted(At, HubFaults.HospitalRequired, "why", [Gone]), "round-aborted/1"),
        (new RoundEvent.KeysFixed(At, new AggregationEvent.KeysFixed(One, [Advert])), "keys-fixed/1"),
        (new RoundEvent.SharesFixed(At, new AggregationEvent.SharesFixed(One, [new AggregationEvent.Sharer(A, Two)])),
            "shares-fixed/1"),
        (new MaskingEvent.MaskedReady(One, Spec, [A, B], new Masked(One, A, One, Two, One) { Signature = Signature }),
            "masked-ready/1"),
        (new MaskingEvent.SurvivorSetSigned(One, [A, B],
            new Consistency(One, A, One, Two, One, Two) { Signature = Signature }), "survivor-set-signed/1"),
        (new MaskingEvent.SharesReleased(One, Two, [A, B],
            new UnmaskResponse(One, A, Two,
                [new ReleasedShare(B, new ByteString(new byte[32]))]) { Signature = Signature }), "shares-released/1"),
        (Counted(new Metrics
        {
            Hospitals = 5,
            N = 60,
            MacroAuroc = 0.9,
            AurocError = 0.01,
            Accuracy = 0.8,
            LogLoss = 0.4,
            CalibrationError = double.NaN,
        }), "round-committed/1"),
        (Counted(new Metrics
        {
            Hospitals = 5,
            N = 60,
            Beyond = 2,
            Rmse = 1.5,
            RmseError = double.PositiveInfinity,
            RSquared = double.NaN,
            RSquaredError = double.NaN,
        }),
            "round-committed/1"),
        (Counted(new Metrics
        {
            Hospitals = 5, N = 60,
            Events = 20,
            CIndex = 0.7,
            PartialLogLoss = 2.5,
        }), "round-committed/1"),
        (Judged(new Metrics { MacroAuroc = 0.9, Accuracy = 0.8, LogLoss = 0.3, N = 10 }), "round-committed/1"),
        (Judged(new Metrics { Rmse = 1.5, RSquared = 0.4, N = 11 }), "round-committed/1"),
        (Judged(new Metrics { CIndex = 0.7, N = 12, Events = 5 }), "round-committed/1"),
        (new SchedulerEvent.JobSubmitted(At, "job", Job), "job-submitted/1"),
        (new SchedulerEvent.AbortAsked(At, "job", "why"), "abort-asked/1"),
        (new SchedulerEvent.JobEnded(At, "job", JobStage.Aborted, "why"), "job-ended/1"),
        (new FederationEvent.RoundCommitted(At,
            new RoundRecord(Id, [A], [], One, 0.25, null, 40, 5, 6, TimeSpan.Zero, Two)) { Ledgers = [Head] },
            "round-committed/1"),
        (new FederationEvent.AttemptFailed(At, Id, HubFaults.TooFewHospitals, "few", [Gone]) { Ledgers = [Head] },
            "attempt-failed/1"),
        (new RoundEvent.KeysFixed(At, new AggregationEvent.KeysFixed(One, [Advert with { Ledger = Head }])),
            "keys-fixed/1"),
        (new MaskingEvent.MaskedReady(One, Spec, [A, B],
            new Masked(One, A, One, Two, One) { Signature = Signature }) { Ledgers = [Head] }, "masked-ready/1"),
        (new SchedulerEvent.JobPaused(At, "job", "why"), "job-paused/1"),
        (new SchedulerEvent.JobResumed(At, "job"), "job-resumed/1"),
        (new SchedulerEvent.HospitalSuspended(At, A, "why"), "hospital-suspended/1"),
        (new SchedulerEvent.HospitalResumed(At, A), "hospital-resumed/1"),
        (Counted(new Metrics
        {
            Hospitals = 5,
            N = 60,
            MacroAuroc = 0.9,
            AurocError = 0.01,
            Accuracy = 0.8,
            LogLoss = 0.4,
            CalibrationError = 0.1,
        }), "round-committed/1"),
        (new MaskingEvent.LedgersWitnessed([Head]), "ledgers-witnessed/1"),
        (new MaskingEvent.ModelKnown(One, 3, Two, One, IsComputed: true) { Trained = Two }, "model-known/1"),
        (new SchedulerEvent.StudyProposed(At, Study), "study-proposed/1"),
        (new FederationEvent.RosterChanged(At, [A, B]), "roster-changed/1"),
        (new FederationEvent.ResultSigned(At, new ResultEvidence(
            new(new(One, MadeUpStudy.Plan([A]), "ada", Signature), new(Two, "job", "ada", Signature), One, Two),
            [new ResultAnswer(A, ResultVerdict.Computed, "", One, Signature)], Members: [1, 2])), "result-signed/1"),
        (new SchedulerEvent.StartChosen(At, "job", One), "start-chosen/1"),
        (new SchedulerEvent.JobPrepared(At, "job", "{\"column\":\"age\"}\n{\"column\":\"ill\"}", 2, 1000), "job-prepared/1"),
        (new SchedulerEvent.LedgersWitnessed(At, [Head]), "ledgers-seen/1"),
        (new SchedulerEvent.Snapshot(At,
        [
            new ScheduledJob("job", Job, At, JobStage.Failed, "why", IsToEnd: false)
            {
                Number = HubFaults.TooFewHospitals,
                Progress = new JobProgress(3, At, TimeSpan.FromSeconds(2)),
                GivenStart = One,
                UploadBytes = 16,
                Readers = [Two],
                Model = One,
                Repeats = 1,
            },
        ], [new(At, A, "why")], [Head], "job") { Studies = [new(At, Study)] }, "scheduler-snapshot/1"),
        (new MaskingEvent.SessionsClosed("job"), "sessions-closed/1"),
        (new SchedulerEvent.ReaderApproved(At, One, Two), "reader-approved/1"),
        (new MaskingEvent.Snapshot([Head], [new(One, 3, Two, One, IsComputed: true)], [One], [new(One, 2, 1)],
            Masked: [], Signed: [], Released: []), "hospital-snapshot/1"),
    ];

    private JournalSerializer Serializer => new((ExtendedActorSystem)Sys);

    [Test]
    public void Figures_of_every_kind_of_model_read_back([Range(0, 36)] int index)
    {
        if (Golden[index].Event is not FederationEvent.RoundCommitted committed)
            return;
        var again =
            (FederationEvent.RoundCommitted)Serializer.FromBinary(Serializer.ToBinary(committed), "round-committed/1");
        Assert.That((again.Record.Metrics, again.Record.ByHospitals),
            Is.EqualTo((committed.Record.Metrics, committed.Record.ByHospitals)));
    }

    [Test]
    public void Shortened_updates_and_failures_of_a_round_read_back()
    {
        var record = new RoundRecord(Id, [A], [], One, 0.25, null, 40, 5, 6, TimeSpan.Zero, Two)
        {
            Shortened = 3,
            Failed = 2,
            TensorsBeyond = ["bias"],
        };
        var again = (FederationEvent.RoundCommitted)Serializer.FromBinary(
            Serializer.ToBinary(new FederationEvent.RoundCommitted(At, record)), "round-committed/1");

        Assert.That((again.Record.Shortened, again.Record.Failed), Is.EqualTo((3, 2)));
        Assert.That(again.Record.TensorsBeyond, Is.EqualTo(["bias"]));
    }

    /// <summary>The audit chain hashes these bits. If they changed, the hub would refuse its own journal.</summary>
    [Test]
    public void Any_number_in_a_hospitals_ledger_head_reads_back_bit_for_bit([Values(0, long.MinValue, -1, 1)] long bits)
    {
        var spent = new PrivacyBudget(BitConverter.Int64BitsToDouble(bits), 0);
        var written = new MaskingEvent.LedgersWitnessed([new(A, "ward", new LedgerHead(1, One, spent), default)]);

        var again = (MaskingEvent.LedgersWitnessed)Serializer.FromBinary(Serializer.ToBinary(written), "ledgers-witnessed/1");

        Assert.That(BitConverter.DoubleToInt64Bits(again.Ledgers[0].Head.Spent.Epsilon), Is.EqualTo(bits));
    }

    private static FederationEvent.RoundCommitted Counted(Metrics figures) =>
        new(At, new RoundRecord(Id, [A], [], One, 0.25, null, 40, 5, 6, TimeSpan.Zero, Two, figures));

    private static FederationEvent.RoundCommitted Judged(Metrics metrics) =>
        new(At, new RoundRecord(Id, [A], [], One, 0.25, metrics, 40, 5, 6, TimeSpan.Zero, Two));

    [Test]
    public void Every_event_reads_back_as_it_was_written([Range(0, 36)] int index)
    {
        var (@event, manifest) = Golden[index];

        Assert.That(Serializer.Manifest(@event), Is.EqualTo(manifest));
        var again = Serializer.FromBinary(Serializer.ToBinary(@event), manifest);
        Assert.That(Serializer.ToBinary(again), Is.EqualTo(Serializer.ToBinary(@event)));
    }

    /// <summary>If you change a line of the file, raise <see cref="JournalFormat.Version"/>.</summary>
    [Test]
    public void The_bytes_of_every_event_are_those_of_the_golden_file()
    {
        var written =
            Golden.Select(line => $"{line.Manifest} {Convert.ToHexStringLower(Serializer.ToBinary(line.Event))}").ToArray();

        if (Environment.GetEnvironmentVariable("FEDACTORS_WRITE_REFERENCE") == "true")
            File.WriteAllLines(Beside("journal.golden.txt"), written);
        Assert.That(written, Is.EqualTo(File.ReadAllLines(Beside("journal.golden.txt"))), string.Join('\n', written));
    }

    [Test]
    public void An_event_without_its_seal_is_refused([Range(0, 36)] int index)
    {
        var (@event, manifest) = Golden[index];
        var unsealed = Serializer.ToBinary(@event)[..^JournalSerializer.SealBytes];

        Assert.That(() => Serializer.FromBinary(unsealed, manifest),
            Throws.TypeOf<SerializationException>().With.Message.Contains("was changed"));
    }

    [Test]
    public void An_event_under_the_manifest_of_another_event_with_the_same_fields_is_refused()
    {
        var paused = Serializer.ToBinary(new SchedulerEvent.JobPaused(At, "job", "why"));

        Assert.Throws<SerializationException>(() => Serializer.FromBinary(paused, "abort-asked/1"));
    }

    [Test]
    public void An_event_with_a_changed_byte_is_refused([Range(0, 36)] int index)
    {
        var (@event, manifest) = Golden[index];
        var written = Serializer.ToBinary(@event);
        for (var at = 0; at < written.Length; at++)
        {
            var changed = (byte[])written.Clone();
            changed[at] ^= 1;
            Assert.Throws<SerializationException>(() => Serializer.FromBinary(changed, manifest));
        }
    }

    [Test]
    public void Every_kind_of_event_has_a_manifest_and_a_golden_line()
    {
        var kinds = typeof(FederationEvent).GetNestedTypes().Concat(typeof(RoundEvent).GetNestedTypes())
            .Concat(typeof(MaskingEvent).GetNestedTypes()).Concat(typeof(SchedulerEvent).GetNestedTypes());

        Assert.That(JournalSerializer.Manifests.Values, Is.EquivalentTo(kinds));
        Assert.That(Golden.Select(line => line.Event.GetType()).Distinct(), Is.EquivalentTo(kinds));
    }

    [Test]
    public void Events_are_bound_to_the_journal_serializer() =>
        Assert.That(Sys.Serialization.FindSerializerFor(Golden[0].Event), Is.InstanceOf<JournalSerializer>());

    [Test]
    public void Only_events_are_written_and_read()
    {
        Assert.Throws<SerializationException>(() => Serializer.ToBinary("text"));
        Assert.Throws<SerializationException>(() => Serializer.FromBinary([], "no-such/1"));
        Assert.Throws<SerializationException>(() => Serializer.FromBinary([0xFF, 0xFF], "round-opened/1"));
        Assert.Throws<SerializationException>(() =>
            Sys.Serialization.FindSerializerFor(new List<int>()).ToBinary(new List<int>()));
    }

    private static string Beside(string file, [CallerFilePath] string here = "") =>
        Path.Combine(Path.GetDirectoryName(here)!, file);
}
