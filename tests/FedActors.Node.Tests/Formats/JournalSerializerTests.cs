using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using FedActors.Hospital.Agent;
using FedActors.Hub.Faults;
using FedActors.Hub.Jobs;
using FedActors.Hub.Rounds;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Storage;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;
using Dropout = FedActors.Protocol.Messages.Dropout;

namespace FedActors.Node.Tests.Formats;

public sealed class JournalSerializerTests : ActorTest
{
    private static readonly DateTimeOffset At = new(2026, 11, 23, 12, 34, 56, 789, TimeSpan.Zero);
    private static readonly RoundId Id = new("job", 4, 2);
    private static readonly HospitalId A = new("a"), B = new("b");
    private static readonly Digest One = Digest.Of("one"u8), Two = Digest.Of("two"u8);
    private static readonly Signature Signature = new([.. Enumerable.Range(1, 64).Select(i => (byte)i)]);
    private static readonly SignedJob Job = new(One, MadeUpStudy.Job, "rita", Signature);
    private static readonly SignedStudy Study = new(Two, MadeUpStudy.Plan([A, B]), "rita", Signature);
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

    private static readonly Fault Failure = new(HubFaults.TooFewHospitals, "Too few.", "job.cohort", "Wait.");

    private static readonly RoundRecord Record = new(Id, [A], [Gone], One)
    {
        Step = "train",
        Iteration = 3,
        Sum = Two,
        Findings = One,
        TotalWeight = 40,
        Loss = 0.25,
        Figures = [new RoundFigure(RoundFigure.ByHospitals, "AUROC", double.NaN, """{"n":60}""")],
        Shortened = 3,
        TensorsBeyond = ["bias"],
        Failed = 2,
        BytesUp = 500,
        BytesDown = 600,
        Duration = TimeSpan.FromMilliseconds(12),
    };

    private static readonly (object Event, string Manifest)[] Golden =
    [
        (new FederationEvent.JobAccepted(At, "job", One, [A, B], Two), "job-accepted/1"),
        (new FederationEvent.RoundCommitted(At, new RoundRecord(Id, [A], [], One)), "round-committed/1"),
        (new FederationEvent.RoundCommitted(At, Record), "round-committed/1"),
        (new FederationEvent.AttemptFailed(At, Id, HubFaults.TooFewHospitals, "few", [Gone]), "attempt-failed/1"),
        (new RoundEvent.Opened(At, Id, One, Two, [A, B], new SumShape(Spec.Ring, Spec.Noise, 3, true),
            At.AddMinutes(1)),
            "round-opened/1"),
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
        (new SchedulerEvent.JobSubmitted(At, "job", Job), "job-submitted/1"),
        (new SchedulerEvent.AbortAsked(At, "job", "why"), "abort-asked/1"),
        (new SchedulerEvent.JobEnded(At, "job", JobStage.Aborted, "why"), "job-ended/1"),
        (new FederationEvent.RoundCommitted(At, Record) { Ledgers = [Head] }, "round-committed/1"),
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
        (new MaskingEvent.ModelKnown(One, 3, Two, One, IsComputed: true) { Trained = Two }, "model-known/1"),
        (new SchedulerEvent.StudyProposed(At, Study), "study-proposed/1"),
        (new FederationEvent.RosterChanged(At, [A, B]), "roster-changed/1"),
        (new FederationEvent.ResultSigned(At, new ResultEvidence(
            new(new(One, MadeUpStudy.Plan([A]), "ada", Signature), new(Two, MadeUpStudy.Job, "ada", Signature), One,
                Two),
            [new ResultAnswer(A, ResultVerdict.Computed, "", One, Signature)], Members: [1, 2])), "result-signed/1"),
        (new SchedulerEvent.StartChosen(At, "job", One), "start-chosen/1"),
        (new SchedulerEvent.ModelDescribed(At, "job", """{"kind":"cox"}"""), "model-described/1"),
        (new SchedulerEvent.PatientsAdded(At, "job", 1000), "patients-added/1"),
        (new SchedulerEvent.JobEnded(At, "job", JobStage.Failed, "why") { Fault = Failure }, "job-ended/1"),
        (new SchedulerEvent.LedgersWitnessed(At, [Head]), "ledgers-seen/1"),
        (new SchedulerEvent.Snapshot(At,
        [
            new ScheduledJob("job", Job, At, JobStage.Failed, "why", IsToEnd: false)
            {
                Fault = Failure,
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

    private static IEnumerable<int> Lines => Enumerable.Range(0, Golden.Length);

    /// <summary>The audit chain hashes these bits. If they changed, the hub would refuse its own journal.</summary>
    [Test]
    public void Any_number_in_a_hospitals_ledger_head_reads_back_bit_for_bit(
        [Values(0, long.MinValue, -1, 1)] long bits)
    {
        var spent = new PrivacyBudget(BitConverter.Int64BitsToDouble(bits), 0);
        var written = new SchedulerEvent.LedgersWitnessed(
            DateTimeOffset.UnixEpoch, [new(A, "ward", new LedgerHead(1, One, spent), default)]);

        var again = (SchedulerEvent.LedgersWitnessed)Read(Write(written), "ledgers-seen/1");

        Assert.That(BitConverter.DoubleToInt64Bits(again.Ledgers[0].Head.Spent.Epsilon), Is.EqualTo(bits));
    }

    [Test]
    public void Every_event_reads_back_as_it_was_written([ValueSource(nameof(Lines))] int index)
    {
        var (@event, manifest) = Golden[index];

        Assert.That(RealFormats.WriteEvent(@event).Manifest, Is.EqualTo(manifest));
        var again = Read(Write(@event), manifest);
        Assert.That(Samples.Same(again, @event), Is.True);
    }

    /// <summary>If you change a line of the file, raise <see cref="JournalFormat.Version"/>.</summary>
    [Test]
    public void The_bytes_of_every_event_are_those_of_the_golden_file()
    {
        var written =
            Golden.Select(line => $"{line.Manifest} {Convert.ToHexStringLower(Write(line.Event))}").ToArray();

        if (Environment.GetEnvironmentVariable("FEDACTORS_WRITE_REFERENCE") == "true")
            File.WriteAllLines(Beside("journal.golden.txt"), written);
        Assert.That(written, Is.EqualTo(File.ReadAllLines(Beside("journal.golden.txt"))), string.Join('\n', written));
    }

    [Test]
    public void An_event_without_its_seal_is_refused([ValueSource(nameof(Lines))] int index)
    {
        var (@event, manifest) = Golden[index];
        var unsealed = Write(@event)[..^JournalSerializer.SealBytes];

        Assert.That(() => Read(unsealed, manifest),
            Throws.TypeOf<SerializationException>().With.Message.Contains("was changed"));
    }

    [Test]
    public void An_event_under_the_manifest_of_another_event_with_the_same_fields_is_refused()
    {
        var paused = Write(new SchedulerEvent.JobPaused(At, "job", "why"));

        Assert.Throws<SerializationException>(() => Read(paused, "abort-asked/1"));
    }

    [Test]
    public void An_event_with_a_changed_byte_is_refused([ValueSource(nameof(Lines))] int index)
    {
        var (@event, manifest) = Golden[index];
        var written = Write(@event);
        for (var at = 0; at < written.Length; at++)
        {
            var changed = (byte[])written.Clone();
            changed[at] ^= 1;
            Assert.Throws<SerializationException>(() => Read(changed, manifest));
        }
    }

    [Test]
    public void Every_kind_of_event_has_a_manifest_and_a_golden_line()
    {
        var kinds = typeof(FederationEvent).GetNestedTypes().Concat(typeof(RoundEvent).GetNestedTypes())
            .Concat(typeof(MaskingEvent).GetNestedTypes()).Concat(typeof(SchedulerEvent).GetNestedTypes());

        var listed = HubJournal.Records.Manifests.Values.Concat(HospitalJournal.Records.Manifests.Values);

        Assert.That(listed, Is.EquivalentTo(kinds));
        Assert.That(Golden.Select(line => line.Event.GetType()).Distinct(), Is.EquivalentTo(kinds));
    }

    [Test]
    public void Each_event_is_bound_to_the_serializer_of_its_party()
    {
        foreach (var (@event, manifest) in Golden)
        {
            var party = @event is MaskingEvent ? typeof(HospitalJournal) : typeof(HubJournal);
            Assert.That(Sys.Serialization.FindSerializerFor(@event), Is.TypeOf(party), manifest);
        }
    }

    [Test]
    public void Only_events_are_written_and_read()
    {
        Assert.Throws<SerializationException>(() => new HubJournal(null!).ToBinary("text"));
        Assert.Throws<SerializationException>(() => Read([], "no-such/1"));
        Assert.Throws<SerializationException>(() => Read([0xFF, 0xFF], "round-opened/1"));
        Assert.Throws<SerializationException>(() =>
            Sys.Serialization.FindSerializerFor(new List<int>()).ToBinary(new List<int>()));
    }

    private static byte[] Write(object @event) => RealFormats.WriteEvent(@event).Bytes;

    private static object Read(byte[] bytes, string manifest) => RealFormats.ReadEvent((manifest, bytes));

    private static string Beside(string file, [CallerFilePath] string here = "") =>
        Path.Combine(Path.GetDirectoryName(here)!, file);
}
