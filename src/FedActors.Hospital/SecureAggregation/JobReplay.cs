using System.Collections.Immutable;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Hospital.Releases;
using FedActors.Hospital.Site;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.SecureAggregation;

/// <summary>
/// Brings a hospital's <see cref="JobHistory"/> up to the round that the hub asks about, by verifying and applying each
/// aggregate. It starts from the job's beginning, or from a state that this hospital has stored. It never accepts a
/// state from another party.
/// </summary>
internal sealed class JobReplay(ISumProtection protection, JobBuffers buffers)
{
    // A hub that sends false sums again and again must not fill the release record.
    private const int MaxRejections = 10;

    private readonly List<SignedLedgerHead> _unjournaledHeads = [];
    private GlobalModel _formerModel = GlobalModel.None;
    private long _nominalPatients;
    private LastRelease? _lastRelease;
    private bool? _hasLastResult;
    private bool _isClosed;
    private long _unstoredBytes;
    private int _rejections;

    // The revision of the analysis that the rounds have; null for the signed one.
    private int? _revision;

    /// <summary>Null until the hospital has the job's start.</summary>
    public JobHistory? History { get; private set; }

    /// <inheritdoc cref="RoundProtocol.Upload.Stored"/>
    public int Stored { get; private set; }

    public bool HasHeads => _unjournaledHeads.Count > 0;

    public bool IsStorageDue => HasHeads || IsStateDue;

    private bool IsStateDue => _unstoredBytes >= IJobStore.BytesBetweenStates && History is { CanBeStored: true };

    /// <summary>
    /// Checks that the hub's job is the approved job, and stores the hub's nominal number of patients.
    /// </summary>
    public void AcceptJobAnnouncement(KeyProtocol.AnnouncementRequested request, AggregationContext context)
    {
        if (request.Job != context.SignedJob.Hash)
            throw new RoundRefusedException(DropReason.NotApproved, JobFaults.OfferNotSigned,
                $"The hub's job is not the job that {context.SignedJob.Author} signed.");
        if (History is not null && request.NominalPatients != _nominalPatients)
            throw new RoundRefusedException(DropReason.NotApproved, StudyFaults.JobRunsOnce,
                "The job started with a different plan. Give it a new name.");
        if (context.Site.Studies?.FindObstacle(context.SignedJob.Compiled) is { } obstacle)
            throw new RoundRefusedException(DropReason.ApprovalPending, obstacle.Number, obstacle.What);
        AcceptRevision(request.Revision, context);
        _nominalPatients = request.NominalPatients;
        _isClosed = ClosedSubmissions.Contains(request.Submission, context);
        _hasLastResult = null;
    }

    /// <inheritdoc cref="KeyAnnouncement.LastRound"/>
    public int FindLastRound(AggregationContext context) =>
        Math.Max(ReadLastRelease(context).Round, History?.Rounds.Count ?? 0);

    public LastRelease ReadLastRelease(AggregationContext context) =>
        _lastRelease ??= JobRestart.ReadLastRelease(_revision, context);

    /// <summary>The release record has a vector for the next round.</summary>
    public void RecordRelease() =>
        _lastRelease = _lastRelease!.AfterVector(History!.NextRound, History.StateHash, _revision);

    /// <summary>Checks that the job may go on. Without differential privacy, a second model would reveal the sums in
    /// between.</summary>
    public void RequireOpen(AggregationContext context)
    {
        if (IsUpdated(context))
            throw new RoundRefusedException(DropReason.ApprovalPending, StudyFaults.OtherRevision,
                "This hospital has a newer revision of the analysis. The hub and the other hospitals must update too.");
        _hasLastResult ??= !context.SignedJob.Outline.HasNoise
            && StoredResult.Read(context.JobName, context) is not null;
        if (_hasLastResult.Value)
            throw new RoundRefusedException(DropReason.NotApproved, StudyFaults.JobRunsOnce,
                "The hospital has signed a result of this job. To continue, submit a new job with start-from.");
        if (_isClosed)
            throw new RoundRefusedException(DropReason.Refused, StudyFaults.JobRunsOnce,
                "The hub has closed this job, and its author has not submitted it again since.");
    }

    /// <summary>
    /// Applies all aggregates that are available locally. Returns the request for what is still missing, or null if the
    /// history has reached the round of the question.
    /// </summary>
    public IRoundAnswer? CatchUp(IRoundMessage question, AggregationContext context)
    {
        var id = question.Id;
        if (question is not RoundProtocol.Offered)
            _hasLastResult = null;
        RequireNotAhead(id, ReadLastRelease(context).Round);
        if (History is null && !TryBegin(context))
            return new RoundProtocol.StartRequested(id, context.Hospital);
        TryAdoptSharedHistory(context);
        RequireNotAhead(id, History!.NextRound);
        if (History.NextRound < id.Round && question is RoundProtocol.Offered { Previous: { } previous }
            && previous.Offer.Id.Round == History.NextRound)
            Update(previous, context);
        return History.NextRound < id.Round
            ? new RoundProtocol.SumsRequested(id, context.Hospital, History.NextRound)
            : null;
    }

    public bool Awaits(RoundProtocol.Sums sums) => sums.Round == History?.NextRound;

    /// <summary>The bytes of the next round's sum; null if that round cannot have had this sum's offer.</summary>
    public int? GetSumLength(SealedSum sum) => FindShape(sum.Offer)?.Bytes;

    /// <inheritdoc cref="StartWeights.Expects"/>
    public bool ExpectsStart(Payload file, AggregationContext context) =>
        CreateStart(context).Expects(file);

    /// <summary>Applies the aggregates that the hospital has requested.</summary>
    /// <param name="before">The round of the hub's question.</param>
    public void Update(RoundProtocol.Sums sums, int before, AggregationContext context)
    {
        if (sums.Rounds.IsEmpty)
            throw new RoundRefusedException(DropReason.CannotCatchUp, SumFaults.CannotCatchUp,
                $"The hub no longer has the sum of aggregation {sums.Round}, which this hospital lacks.");
        foreach (var sum in sums.Rounds.Take(before - sums.Round).TakeWhile(_ => !TryAdoptSharedHistory(context)))
            Update(sum, context);
    }

    /// <summary>Begins with what the hub has sent.</summary>
    /// <param name="jobKey">Of the current key generation.</param>
    public void Begin(Payload sent, SecretKey jobKey, AggregationContext context)
    {
        WarmStartResult.Import(sent, jobKey, context);
        Begin(() => CreateStart(context).TryBegin()!, context);
    }

    /// <summary>
    /// Persists new ledger heads and, if due, the job's state. No round waits for this. After a failure, the hub only
    /// retains its aggregates for longer.
    /// </summary>
    public void Store(AggregationContext context)
    {
        var others = _unjournaledHeads.Where(head => head.Hospital != context.Hospital);
        if (context.Witness.SelectNewVerifiedHeads([.. others], context.Roster) is [_, ..] newHeads)
            context.Effects.Write(new LedgerHeadsSeen(newHeads));
        _unjournaledHeads.Clear();
        if (!IsStateDue)
            return;
        context.Write(context.JobName, JobFileKind.State, History!.Write());
        Stored = History.Rounds.Count;
        _unstoredBytes = 0;
    }

    /// <summary>Lets a later model use the memory of the model before the last sum. Call this only when the executor
    /// has answered the newest round. Until then, it may still read that model for a round that has ended.</summary>
    public void ReturnFormerModel()
    {
        var state = History!.State;
        if (!_formerModel.SharesMemory(state.Weights) && !_formerModel.SharesMemory(state.Kept))
            buffers.ReturnIfRented(_formerModel.ToBytes().AsMemory());
        _formerModel = GlobalModel.None;
    }

    /// <summary>The bytes of the newest model; 0 if there is none.</summary>
    public int GetModelLength() => History?.State.Weights.Bytes ?? 0;

    /// <summary>Leaves all models to the garbage collector. The party has ended.</summary>
    public void Forget()
    {
        _formerModel = GlobalModel.None;
        History = null;
    }

    private static void RequireNotAhead(RoundId id, int reachedRound)
    {
        if (reachedRound > id.Round)
            throw new RoundRefusedException(
                new RoundRefusal(DropReason.Ahead, $"It has reached aggregation {reachedRound} of this job."));
    }

    // An updated hospital answers no round of an older revision, but it may still sign the model of those rounds.
    private bool IsUpdated(AggregationContext context) => _revision != context.Authorization.Revision;

    private void AcceptRevision(int? revision, AggregationContext context)
    {
        if (Nullable.Compare(revision, context.Authorization.Revision) > 0)
            throw new RoundRefusedException(DropReason.ApprovalPending, StudyFaults.OtherRevision,
                "The other hospitals have a newer revision of the analysis, so this hospital must update FedActors.");
        if (revision == _revision)
            return;
        JobRestart.DiscardHeldResult(revision, context);
        Forget();
        _revision = revision;
        _lastRelease = null;
    }

    private StartWeights CreateStart(AggregationContext context) => new(_nominalPatients, _revision, context);

    private bool TryBegin(AggregationContext context)
    {
        var start = CreateStart(context);
        if ((context.Site.SharedHistory?.Newest ?? start.TryBegin()) is not { } first)
            return false;
        Begin(() => first, context);
        return true;
    }

    private void Begin(Func<JobHistory> begin, AggregationContext context)
    {
        History = context.Site.SharedHistory is { } shared ? shared.Begin(begin) : begin();
        Stored = History.Rounds.Count;
    }

    // In a simulation, hospitals share one history. Adopts that history, and returns true, if it is ahead.
    private bool TryAdoptSharedHistory(AggregationContext context)
    {
        if (context.Site.SharedHistory?.Newest is not { } shared || shared.NextRound <= History!.NextRound)
            return false;
        History = shared;
        return true;
    }

    private void Update(SealedSum sum, AggregationContext context)
    {
        var before = History!;
        var id = new RoundId(context.JobName, before.NextRound, sum.Offer.Id.Attempt);
        var isWellFormed = false;
        JobHistory? next = null;
        if (context.Site.SharedHistory is { } shared)
        {
            next = shared.Update(before, sum, Open);
        }
        else if (Open() is { } words)
        {
            next = before.Update(sum, words, buffers);
            buffers.ReturnIfRented(words);
        }

        if (next is null && IsUpdated(context))
            throw new RoundRefusedException(DropReason.CannotCatchUp, StudyFaults.JobInterrupted,
                "This hospital's version of FedActors computes the job differently, so it cannot derive its model.");
        History = next ?? throw RecordRejection(id, isWellFormed ? sum.ListHospitals() : [], context);
        _formerModel = before.State.Weights;
        if (context.SignedJob.Outline.HasNoise)
            RecordLedgerHeads(sum);
        if (sum.Vector.Words.IsLarge && context.Site.SharedHistory is null)
            _unstoredBytes += sum.Vector.Words.Length;

        ReadOnlyMemory<byte>? Open() => sum.Offer.Id == id && FindShape(sum.Offer) is { } shape
            ? protection.Open(sum, shape, context, out isWellFormed)
            : null;
    }

    // Only the newest heads matter.
    private void RecordLedgerHeads(SealedSum sum)
    {
        if (sum.Contributions[0].Note is null)
            return;
        var heads = sum.Contributions.Select(part => part.Note).OfType<SignedLedgerHead>().ToList();
        _unjournaledHeads.RemoveAll(old => heads.Exists(head => head.Hospital == old.Hospital));
        _unjournaledHeads.AddRange(heads);
    }

    // Null if no round of this job can have had this offer.
    private SumShape? FindShape(RoundOffer offer)
    {
        try
        {
            return History!.NextStep is null ? null : History.GetSumShape(History.PlanOfferedRound(offer));
        }
        catch (Exception e) when (e is FaultException or ArgumentException)
        {
            return null;
        }
    }

    private RoundRefusedException RecordRejection(
        RoundId id, ImmutableArray<HospitalId> hospitals, AggregationContext context)
    {
        var entry = ReleaseEntry.DescribeRejection(context.Authorization, id, hospitals);
        _lastRelease = ReadLastRelease(context).After(entry);
        if (_rejections++ < MaxRejections)
        {
            context.Effects.Error("{Hospital} rejected the sum for {RoundId}. {Note}",
                context.Hospital, id, entry.Note);
            context.UseDisk(() => context.Site.ReleaseRecord?.Append(entry));
        }

        var refusal = RoundRefusal.Of(
            DropReason.Rejected, SumFaults.SecaggBadSum,
            $"The sum of aggregation {id.Round} failed the hospital's check.");
        return new RoundRefusedException(refusal with { Subject = id.Round });
    }
}
