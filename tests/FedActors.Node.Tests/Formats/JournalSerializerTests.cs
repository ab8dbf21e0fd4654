using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Site;
using FedActors.Hub.Coordinators;
using FedActors.Hub.RoundSupervisors;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using Dropout = FedActors.Protocol.Messages.Dropout;

namespace FedActors.Node.Tests.Formats;

public sealed class JournalSerializerTests : ActorTest
{
    private static readonly DateTimeOffset At = new(2026, 11, 23, 12, 34, 56, 789, TimeSpan.Zero);
    private static readonly RoundId Id = new("job", 4, 2);
    private static readonly HospitalId A = new("a"), B = new("b");
    private static readonly Digest One = Digest.Of("one"u8), Two = Digest.Of("two"u8);
    private static readonly Signature Signature = new([.. Enumerable.Range(1, 64).Select(i => (byte)i)]);
    private static readonly SignedJob Job = MadeUpStudy.Wrap(MadeUpStudy.Job, One) with { Signature = Signature };
    private static readonly SignedStudy Study = new(Two, MadeUpStudy.Plan([A, B]), "rita", Signature);
    private static readonly ByteString Bytes = new([1, 2, 3, 4]);
    private static readonly Dropout Gone = new(B, RoundPhase.Training, DropReason.Failed, "It failed.");
    private static readonly Fault Failure = new(JobFaults.TooFewHospitals, "Too few.", "job.participation", "Wait.");
    private static readonly RoundOffer Offer = new(Id, One, Two, Serial: 7, IsGuarded: true, [A, B], [A], Draw: 3);
    private static readonly WrappedKey WrappedKey = new(One, Bytes, Bytes, Bytes);

    private static readonly SignedLedgerHead Head =
        new(A, "ward", new LedgerHead(60, Two, new PrivacyBudget(1.5, 1e-6)), Signature);

    private static readonly RecordHead Records = new(A, One, 5, At, new ChainHead(7, Two), new ChainHead(9, One))
    {
        Decisions = 2,
        RulesAt = At,
        Left = [Two],
        Key = One,
        Signature = Signature,
    };

    private static readonly SealedSum Sum = new(
        Offer, [new(A, Bytes, Head)], SealedVector.Of(32, tag: 5, [1, 2, 3, 4]));

    private static readonly CommittedSum Record = new(Id, [A], [Gone])
    {
        Iteration = 3,
        IsGuarded = true,
        BytesUp = 500,
        BytesDown = 600,
        Duration = TimeSpan.FromMilliseconds(12),
    };

    private static readonly ReleasedResult Result = new(
        new SealedResult(Bytes, HasFailed: false, Payload.Of(Bytes)), [A, B],
        [new SealedVerdict(A, One, Agrees: true, Bytes) { Signature = Signature }], [WrappedKey],
        new Payload.Plain(1_000_000, default, Two));

    private static readonly ScheduledJob Scheduled = new("job", Job, At, JobStage.Failed, "why", IsToEnd: false)
    {
        Fault = Failure,
        Progress = new JobPace(3, At, TimeSpan.FromSeconds(2)),
        Readers = [Two],
        NominalPatients = 1000,
        Signers = [A],
        WantsNewestModel = true,
        Repeats = 1,
        IsReviewed = true,
        IsModelDeleted = true,
    };

    private static readonly SchedulerEvent.SchedulerSnapshot Snapshot =
        new(At, [Scheduled], [new(At, A, "why")], [Head], "job")
        {
            Studies = [new(At, Study)],
            Records = [Records],
        };

    private static readonly (object Event, string Manifest)[] Golden =
    [
        (new FederationEvent.JobOpened(At, "job", One, [A, B]), "job-accepted/1"),
        (new FederationEvent.RosterChanged(At, [A, B]), "roster-changed/1"),
        (new FederationEvent.RevisionRaised(At, 5), "revision-raised/1"),
        (new FederationEvent.GenerationBegun(At, new GenerationName(One, Two, [A, B], One)), "generation-begun/1"),
        (new FederationEvent.OfferMade(At, Offer), "offer-made/1"),
        (new FederationEvent.RoundCommitted(At, Record, Sum, [2], 3, [Head]) { Link = One }, "round-committed/1"),
        (new FederationEvent.AttemptFailed(At, Id, JobFaults.TooFewHospitals, "few", [Gone]), "attempt-failed/1"),
        (new FederationEvent.ProgressStored(At, [new EncryptedProgress(A, 3, [WrappedKey], Bytes)]), "letters-kept/1"),
        (new FederationEvent.ResultReleased(At, Result, IsFinal: true), "result-released/1"),
        (new RoundEvent.DealersFixed(At, [new(Id, new(A, One, Two, [Bytes]), One, [Bytes])], [Gone]),
            "dealers-fixed/1"),
        (new RoundEvent.SurvivorsFixed(At, Sum, 3, [2], [Gone]), "survivors-fixed/1"),
        (new SchedulerEvent.StudyProposed(At, Study), "study-proposed/1"),
        (new SchedulerEvent.JobSubmitted(At, "job", Job) { Readers = [Two] }, "job-submitted/1"),
        (new SchedulerEvent.ReaderApproved(At, One, Two), "reader-approved/1"),
        (new SchedulerEvent.AbortAsked(At, "job", "why"), "abort-asked/1"),
        (new SchedulerEvent.JobPaused(At, "job", "why"), "job-paused/1"),
        (new SchedulerEvent.JobResumed(At, "job"), "job-resumed/1"),
        (new SchedulerEvent.HospitalSuspended(At, A, "why"), "hospital-suspended/1"),
        (new SchedulerEvent.HospitalResumed(At, A), "hospital-resumed/1"),
        (new SchedulerEvent.NewestModelAsked(At, "job"), "newest-model-asked/1"),
        (new SchedulerEvent.PatientsAdded(At, "job", 1000), "patients-added/1"),
        (new SchedulerEvent.JobEnded(At, "job", JobStage.Failed, "why") { Fault = Failure, Signers = [A] },
            "job-ended/1"),
        (new SchedulerEvent.LedgersWitnessed(At, [Head]), "ledgers-seen/1"),
        (new SchedulerEvent.RecordsWitnessed(At, [Records]), "records-seen/1"),
        (new SchedulerEvent.ReviewAnnounced(At, "job"), "review-announced/1"),
        (new SchedulerEvent.ModelDeleted(At, "job"), "model-deleted/1"),
        (new SchedulerEvent.ModelExported(At, "job"), "model-exported/1"),
        (Snapshot, "scheduler-snapshot/1"),
        (new LedgerHeadsSeen([Head]), "heads-witnessed/1"),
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
        var unsealed = Write(@event)[..^JournalSerializer.ChecksumBytes];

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
            .Append(typeof(LedgerHeadsSeen)).Concat(typeof(SchedulerEvent).GetNestedTypes());

        var listed = HubJournal.Records.Manifests.Values.Concat(HospitalJournal.Records.Manifests.Values);

        Assert.That(listed, Is.EquivalentTo(kinds));
        Assert.That(Golden.Select(line => line.Event.GetType()).Distinct(), Is.EquivalentTo(kinds));
    }

    [Test]
    public void Each_event_is_bound_to_the_serializer_of_its_party()
    {
        foreach (var (@event, manifest) in Golden)
        {
            var party = @event is LedgerHeadsSeen ? typeof(HospitalJournal) : typeof(HubJournal);
            Assert.That(Sys.Serialization.FindSerializerFor(@event), Is.TypeOf(party), manifest);
        }
    }

    [Test]
    public void Only_events_are_written_and_read()
    {
        Assert.Throws<SerializationException>(() => new HubJournal(null!).ToBinary("text"));
        Assert.Throws<SerializationException>(() => Read([], "no-such/1"));
        Assert.Throws<SerializationException>(() => Read([0xFF, 0xFF], "offer-made/1"));
        Assert.Throws<SerializationException>(() =>
            Sys.Serialization.FindSerializerFor(new List<int>()).ToBinary(new List<int>()));
    }

    private static byte[] Write(object @event) => RealFormats.WriteEvent(@event).Bytes;

    private static object Read(byte[] bytes, string manifest) => RealFormats.ReadEvent((manifest, bytes));

    private static string Beside(string file, [CallerFilePath] string here = "") =>
        Path.Combine(Path.GetDirectoryName(here)!, file);
}
