using System.Collections.Immutable;
using FedActors.Hub.Blobs;
using FedActors.Hub.Faults;
using FedActors.Hub.RoundSupervisors;
using FedActors.Hub.Services;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Coordinators;

/// <summary>The coordinator's state: the job, its hospitals, the sealed sums of its rounds, and the open offer.
/// </summary>
internal sealed record FederationState
{
    // Active hospitals store their state within 16 MiB of sums, and say so two rounds later.
    private const long MinKeptBytes = 64 << 20;
    private const int MinKeptSums = 3;

    public static FederationState Empty { get; } = new();

    /// <summary>The job's name, or null before one was accepted.</summary>
    public string? Job { get; private init; }

    /// <summary>As <see cref="SignedJob.Hash"/>.</summary>
    public Digest Signed { get; private init; }

    public ImmutableArray<HospitalId> Roster { get; private init; } = [];

    /// <summary>The revision of the analysis that the rounds have; null for the signed one.</summary>
    public int? Revision { get; private init; }

    /// <summary>The newest key generation; null before the first.</summary>
    public GenerationName? Generation { get; private init; }

    /// <summary>The serial of that key generation's last offer.</summary>
    public long Serial { get; private init; }

    /// <summary>The offer whose attempt has not ended; otherwise null.</summary>
    public FederationEvent.OfferMade? Open { get; private init; }

    /// <summary>Committed rounds in order. Round r has index r - 1.</summary>
    public ImmutableList<FederationEvent.RoundCommitted> Rounds { get; private init; } = [];

    /// <summary>The first round whose large sum the hub still has.</summary>
    public int KeptFrom { get; private init; } = 1;

    /// <summary>The last link of the <see cref="AuditChain"/>.</summary>
    public Digest Link { get; private init; }

    /// <summary>The last heads of privacy ledgers that the hospitals showed.</summary>
    public LedgerWitness Witness { get; private init; } = LedgerWitness.Empty;

    /// <summary>All attempts that ended without a sum, in order.</summary>
    public ImmutableList<FederationEvent.AttemptFailed> Failures { get; private init; } = [];

    public ImmutableList<EncryptedProgress> Progress { get; private init; } = [];

    /// <summary>The newest round that a progress report describes.</summary>
    public int Reported { get; private init; }

    /// <summary>Null until the hospitals have released a result, and again if the job goes on after that.</summary>
    public FederationEvent.ResultReleased? Result { get; private init; }

    /// <summary>The next attempt.</summary>
    public RoundId Next => new(
        Job ?? throw new InvalidOperationException("No job was accepted."),
        Rounds.Count + 1,
        FailedAttempts.GetValueOrDefault(Rounds.Count + 1) + 1);

    /// <summary>Whether the next attempt ends the job's stage early. The last failure must call for it, so a false
    /// claim of a hospital cannot block the round.</summary>
    public bool EndsStage =>
        JobFailurePolicy.EndsStage([.. Failures.Where(failure => failure.Id.Round == Next.Round)]);

    private ImmutableDictionary<int, int> FailedAttempts { get; init; } = [];

    private ImmutableDictionary<HospitalId, int> StoredRoundByHospital { get; init; } = [];

    /// <summary>Accepts a job or continues the same job. Hospitals may have joined or left since.</summary>
    public Decision<FederationEvent> DecideJob(
        string job, Digest signed, ImmutableArray<HospitalId> roster, DateTimeOffset now)
    {
        if (Job is null)
            return Decision<FederationEvent>.Accept(new FederationEvent.JobOpened(now, job, signed, roster.Sort()));
        if (job != Job || signed != Signed)
            return Decision<FederationEvent>.Reject($"This journal contains job '{Job}' with a different plan or "
                + "different data.");
        return roster.Sort().SequenceEqual(Roster)
            ? Decision<FederationEvent>.Accept()
            : Decision<FederationEvent>.Accept(new FederationEvent.RosterChanged(now, roster.Sort()));
    }

    /// <summary>The event that moves the job to the hospitals' revision; none if it has that revision, or must keep its
    /// rounds because they have cost privacy budget or led to a result.</summary>
    public ImmutableArray<FederationEvent> DecideRevision(int? revision, bool hasNoise, DateTimeOffset now)
    {
        var keepsRounds = Result is not null || (hasNoise && !Rounds.IsEmpty);
        if (keepsRounds || Nullable.Compare(revision, Revision) <= 0)
            return [];
        return [new FederationEvent.RevisionRaised(now, revision!.Value)];
    }

    /// <summary>The event that closes an open attempt of an earlier submission; none if there is no such attempt. A
    /// restarted hub can end a job without its coordinator, and the old attempt would get its old answers.</summary>
    public ImmutableArray<FederationEvent> CloseAttemptBefore(DateTimeOffset submitted, DateTimeOffset now)
    {
        if (Open is null || Open.At >= submitted)
            return [];
        const string Reason = "The job ended while this attempt was open.";
        return [new FederationEvent.AttemptFailed(now, Open.Offer.Id, HubFaults.JobAborted, Reason, [])];
    }

    /// <summary>The attempts at the next round that failed since this time, also before a restart of the hub.</summary>
    public IEnumerable<FederationEvent.AttemptFailed> ListFailuresSince(DateTimeOffset submitted) =>
        Failures.Where(failure => failure.Id.Round == Next.Round && failure.At >= submitted);

    /// <summary>The names of the large sums that the hub must keep.</summary>
    public ImmutableArray<Digest> ListKeptSums() =>
        [.. Rounds.Skip(KeptFrom - 1).Select(round => round.Sum.Vector.Words.FileHash).OfType<Digest>()];

    /// <summary>The event that commits the open attempt.</summary>
    /// <param name="ledgers">As <see cref="FederationEvent.RoundCommitted.Ledgers"/>.</param>
    /// <param name="followers">The hospitals that may still need sums.</param>
    /// <param name="maxBytes">As <see cref="HubContext.KeptSumBytes"/>.</param>
    /// <param name="pause">As <see cref="HubContext.RoundPause"/>.</param>
    public FederationEvent.RoundCommitted CreateCommitEvent(
        SupervisionProtocol.RoundClosed ended, ImmutableArray<SignedLedgerHead> ledgers,
        IEnumerable<HospitalId> followers, long maxBytes, DateTimeOffset now, TimeSpan pause = default)
    {
        var sum = ended.Sum;
        var words = sum.Vector.Words;
        var record = new CommittedSum(ended.Id, sum.ListHospitals(), ended.Dropped)
        {
            Iteration = ended.Iteration,
            IsGuarded = sum.Offer.IsGuarded,
            BytesUp = words.Length * sum.Contributions.Length,
            BytesDown = words.Length * sum.Offer.Participants.Length,
            Duration = now - Open!.At + pause,
        };
        var keptFrom = KeptFrom;
        if (words.IsLarge)
            keptFrom = ChooseKeptFrom(MergeStoredRounds(record, ended.Stored), followers, words.Length, maxBytes);
        var committed = new FederationEvent.RoundCommitted(
            now, record, sum.With(BlobProtocol.Strip(words)), ended.Stored, keptFrom, ledgers);
        return committed with { Link = AuditChain.After(Link, committed) };
    }

    /// <exception cref="InvalidOperationException">The journal holds an event this state cannot follow.</exception>
    public FederationState Apply(FederationEvent @event) => @event switch
    {
        FederationEvent.JobOpened e when Job is null =>
            this with { Job = e.Job, Signed = e.Signed, Roster = e.Roster, Link = AuditChain.Begin(e) },
        _ when Job is null => throw CreateUnexpectedEventException(@event),
        FederationEvent.RosterChanged e => this with { Roster = e.Roster, Link = AuditChain.After(Link, e) },
        FederationEvent.RevisionRaised e => StartAgain(e),
        FederationEvent.GenerationBegun e => this with { Generation = e.Generation, Serial = 0, Open = null },
        FederationEvent.OfferMade e when e.Offer.Id == Next && e.Offer.Generation == Generation?.Id
            && e.Offer.Serial > Serial =>
            this with { Open = e, Serial = e.Offer.Serial },
        FederationEvent.RoundCommitted e when e.Record.Id == Next && e.Link == AuditChain.After(Link, e) => this with
        {
            Link = e.Link,
            Rounds = Rounds.Add(e),
            Open = null,
            Result = null,
            KeptFrom = e.KeptFrom,
            StoredRoundByHospital = MergeStoredRounds(e.Record, e.Stored),
            Witness = Witness.Remember(e.Ledgers),
        },
        FederationEvent.AttemptFailed e when e.Id == Next => WithFailure(e),
        // A failure of the attempt that was committed last takes that round back.
        FederationEvent.AttemptFailed e when !Rounds.IsEmpty && e.Id == Rounds[^1].Record.Id => WithFailure(e) with
        {
            Link = AuditChain.After(Link, e),
            Rounds = Rounds.RemoveAt(Rounds.Count - 1),
            Reported = Math.Min(Reported, Rounds.Count - 1),
        },
        FederationEvent.ProgressStored e => this with
        {
            Progress = Progress.AddRange(e.Progress),
            Reported = Math.Max(Reported, e.Progress.Max(progress => progress.Round)),
        },
        FederationEvent.ResultReleased e => this with { Result = e, Open = null },
        _ => throw CreateUnexpectedEventException(@event),
    };

    private InvalidOperationException CreateUnexpectedEventException(FederationEvent @event) =>
        new($"After {Rounds.Count} aggregations of '{Job}' there can be no {@event.GetType().Name}.");

    // The attempts of the interrupted run keep their numbers, because each attempt has a journal of its own.
    private FederationState StartAgain(FederationEvent.RevisionRaised raised)
    {
        var attempts = Rounds.Select(round => round.Record.Id).Concat(Open is null ? [] : [Open.Offer.Id]);
        return Empty with
        {
            Job = Job,
            Signed = Signed,
            Roster = Roster,
            Revision = raised.Revision,
            Link = AuditChain.After(Link, raised),
            Witness = Witness,
            Failures = Failures,
            FailedAttempts = FailedAttempts.SetItems(attempts.Select(id => KeyValuePair.Create(id.Round, id.Attempt))),
        };
    }

    private FederationState WithFailure(FederationEvent.AttemptFailed failure) => this with
    {
        Open = null,
        Failures = Failures.Add(failure),
        FailedAttempts = FailedAttempts.SetItem(failure.Id.Round, failure.Id.Attempt),
    };

    private ImmutableDictionary<HospitalId, int> MergeStoredRounds(CommittedSum record, ImmutableArray<int> stored) =>
        StoredRoundByHospital.SetItems(record.Included.Zip(stored, KeyValuePair.Create).Where(pair => pair.Value > 0));

    // A sum is kept until every follower has stored a later state, or until the newer sums fill the limit.
    private int ChooseKeptFrom(
        ImmutableDictionary<HospitalId, int> stored, IEnumerable<HospitalId> followers, long newestBytes, long maxBytes)
    {
        var firstNeededRound = followers.Select(hospital => stored.GetValueOrDefault(hospital)).DefaultIfEmpty().Min()
            + 1;
        var remainingBytes = Math.Max(maxBytes, MinKeptBytes + MinKeptSums * newestBytes) - newestBytes;
        var firstKeptRound = Rounds.Count + 1;
        while (firstKeptRound > Math.Max(KeptFrom, firstNeededRound))
        {
            var older = Rounds[firstKeptRound - 2].Sum.Vector.Words;
            remainingBytes -= older.IsLarge ? older.Length : 0;
            if (remainingBytes < 0)
                break;
            firstKeptRound--;
        }
        return firstKeptRound;
    }
}
