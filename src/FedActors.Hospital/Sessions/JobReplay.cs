using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Hospital.Releases;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Sessions;

/// <summary>Brings a hospital's <see cref="JobHistory"/> up to the round that the hub asks about: from the job's start
/// or from the hospital's own stored state, through each sum. It accepts a state from nobody.</summary>
internal sealed class JobReplay(ISumProtection protection, JobBuffers buffers)
{
    // A hub that sends false sums again and again must not fill the release record.
    private const int MostRejections = 10;

    private readonly List<SignedLedgerHead> _heads = [];                        // not in the journal yet
    private GlobalModel _formerModel = GlobalModel.None;
    private long _nominalPatients;
    private LastRelease? _last;
    private bool? _hasLastResult;
    private bool _isClosed;
    private long _unstoredBytes;
    private int _rejections;

    /// <summary>Null until the hospital has the job's start.</summary>
    public JobHistory? History { get; private set; }

    /// <inheritdoc cref="RoundProtocol.Upload.Stored"/>
    public int Stored { get; private set; }

    public bool HasHeads => _heads.Count > 0;

    public bool IsStorageDue => HasHeads || IsStateDue;

    private bool IsStateDue => _unstoredBytes >= IJobStore.BytesBetweenStates && History is { CanBeStored: true };

    /// <summary>Checks that the hub means the job that the hospital has approved, and takes what the hub adds.
    /// </summary>
    public void Name(KeyProtocol.HelloWanted wanted, SessionCall call)
    {
        if (wanted.Job != call.Job.Hash)
            throw new ObjectionException(DropReason.NotApproved, JobFaults.OfferNotSigned,
                $"The hub's job is not the job that {call.Job.Author} signed.");
        if (History is not null && wanted.NominalPatients != _nominalPatients)
            throw new ObjectionException(DropReason.NotApproved, StudyFaults.JobRunsOnce,
                "The job has begun with another plan. Give it another name.");
        if (call.Site.Studies?.FindObstacle(call.Job.Job) is { } obstacle)
            throw new ObjectionException(DropReason.ApprovalPending, obstacle.Number, obstacle.What);
        _nominalPatients = wanted.NominalPatients;
        _isClosed = ClosedSubmissions.Contains(wanted.Submission, call);
        _hasLastResult = null;
    }

    /// <inheritdoc cref="Hello.LastRound"/>
    public int FindLastRound(SessionCall call) => Math.Max(ReadLastRelease(call).Round, History?.Rounds.Count ?? 0);

    public LastRelease ReadLastRelease(SessionCall call) =>
        _last ??= call.UseDisk(() => call.Site.Releases?.FindLast(call.JobName)) ?? LastRelease.None;

    /// <summary>The release record has a vector for the next round.</summary>
    public void NoteRelease() => _last = _last!.AfterVector(History!.NextRound, History.StateHash);

    /// <summary>Checks that the job may go on. Without noise, a second model would reveal the sums in between.
    /// </summary>
    public void RequireOpen(SessionCall call)
    {
        _hasLastResult ??= !call.Job.Outline.HasNoise && KeptResult.Read(call.JobName, call) is not null;
        if (_hasLastResult.Value)
            throw new ObjectionException(DropReason.NotApproved, StudyFaults.JobRunsOnce,
                "The hospital has signed a result of this job. To go on, submit a new job with start-from.");
        if (_isClosed)
            throw new ObjectionException(DropReason.Refused, StudyFaults.JobRunsOnce,
                "The hub has closed this job, and its author has not submitted it again since.");
    }

    /// <summary>Folds all that the hospital has. Returns what it must ask the hub for; null if it has reached the round
    /// of the question.</summary>
    public IRoundAnswer? Reach(IRoundMessage question, SessionCall call)
    {
        var id = question.Id;
        if (question is not RoundProtocol.Offered)
            _hasLastResult = null;
        RequireNotAhead(id, ReadLastRelease(call).Round);
        if (History is null && !TryBegin(call))
            return new RoundProtocol.StartWanted(id, call.Hospital);
        TakeShared(call);
        RequireNotAhead(id, History!.NextRound);
        if (History.NextRound < id.Round && question is RoundProtocol.Offered { Previous: { } previous }
            && previous.Offer.Id.Round == History.NextRound)
            Update(previous, call);
        return History.NextRound < id.Round ? new RoundProtocol.SumsWanted(id, call.Hospital, History.NextRound) : null;
    }

    public bool Awaits(RoundProtocol.Sums sums) => sums.Round == History?.NextRound;

    /// <summary>The bytes of the next round's sum; null if that round cannot have had this sum's offer.</summary>
    public int? MeasureSum(SealedSum sum) => FindShape(sum.Offer)?.Bytes;

    /// <inheritdoc cref="StartWeights.Expects"/>
    public bool ExpectsStart(Payload file, SessionCall call) => new StartWeights(_nominalPatients, call).Expects(file);

    /// <summary>Folds the sums that the hospital has asked for.</summary>
    /// <param name="before">The round of the hub's question.</param>
    public void Update(RoundProtocol.Sums sums, int before, SessionCall call)
    {
        if (sums.Rounds.IsEmpty)
            throw new ObjectionException(DropReason.CannotCatchUp, SumFaults.CannotCatchUp,
                $"The hub no longer has the sum of round {sums.Round}, which this hospital lacks.");
        foreach (var sum in sums.Rounds.Take(before - sums.Round).TakeWhile(_ => !TakeShared(call)))
            Update(sum, call);
    }

    /// <summary>Begins with what the hub has sent.</summary>
    /// <param name="jobKey">Of the current key generation.</param>
    public void Begin(Payload sent, SecretKey jobKey, SessionCall call)
    {
        EarlierResult.Import(sent, jobKey, call);
        Begin(() => new StartWeights(_nominalPatients, call).TryBegin()!, call);
    }

    /// <summary>Writes what no round waits for. A failure only makes the hub keep its sums for longer.</summary>
    public void Store(SessionCall call)
    {
        var others = _heads.Where(head => head.Hospital != call.Hospital);
        if (call.Witness.NewsIn([.. others], call.Roster) is [_, ..] news)
            call.Effects.Write(new LedgerHeadsSeen(news));
        _heads.Clear();
        if (!IsStateDue)
            return;
        call.Write(call.JobName, KeptFile.State, History!.Write());
        Stored = History.Rounds.Count;
        _unstoredBytes = 0;
    }

    /// <summary>Lets a later model use the memory of the model before the last sum. Call this only when the trainer has
    /// answered the newest round. Until then, it may still read that model for a round that has ended.</summary>
    public void ReturnFormerModel()
    {
        var state = History!.State;
        if (!_formerModel.SharesMemory(state.Weights) && !_formerModel.SharesMemory(state.Kept))
            buffers.ReturnIfRented(_formerModel.ToBytes().AsMemory());
        _formerModel = GlobalModel.None;
    }

    /// <summary>The bytes of the newest model; 0 if there is none.</summary>
    public int MeasureModel() => History?.State.Weights.Bytes ?? 0;

    /// <summary>Leaves all models to the garbage collector. The session has ended.</summary>
    public void Forget()
    {
        _formerModel = GlobalModel.None;
        History = null;
    }

    private static void RequireNotAhead(RoundId id, int own)
    {
        if (own > id.Round)
            throw new ObjectionException(new Objection(DropReason.Ahead, $"It has reached round {own} of this job."));
    }

    private bool TryBegin(SessionCall call)
    {
        var start = new StartWeights(_nominalPatients, call);
        if ((call.Site.Folds?.Newest ?? start.TryBegin()) is not { } first)
            return false;
        Begin(() => first, call);
        return true;
    }

    private void Begin(Func<JobHistory> begin, SessionCall call)
    {
        History = call.Site.Folds is { } shared ? shared.Begin(begin) : begin();
        Stored = History.Rounds.Count;
    }

    // Whether another hospital of this process was ahead.
    private bool TakeShared(SessionCall call)
    {
        if (call.Site.Folds?.Newest is not { } shared || shared.NextRound <= History!.NextRound)
            return false;
        History = shared;
        return true;
    }

    private void Update(SealedSum sum, SessionCall call)
    {
        var before = History!;
        var id = new RoundId(call.JobName, before.NextRound, sum.Offer.Id.Attempt);
        var isWellFormed = false;
        JobHistory? next = null;
        if (sum.Offer.Id == id && FindShape(sum.Offer) is { } shape
            && protection.Open(sum, shape, call, out isWellFormed) is { } words)
        {
            next = call.Site.Folds is { } shared
                ? shared.Update(before, sum, () => before.Update(sum, words))
                : before.Update(sum, words, buffers);
            buffers.ReturnIfRented(words);
        }

        History = next ?? throw Reject(id, isWellFormed ? sum.ListHospitals() : [], call);
        _formerModel = before.State.Weights;
        if (call.Job.Outline.HasNoise)
            NoteHeads(sum);
        if (sum.Vector.Words.IsLarge && call.Site.Folds is null)
            _unstoredBytes += sum.Vector.Words.Length;
    }

    // Only the newest heads matter.
    private void NoteHeads(SealedSum sum)
    {
        if (sum.Contributions[0].Note is null)
            return;
        var heads = sum.Contributions.Select(part => part.Note).OfType<SignedLedgerHead>().ToList();
        _heads.RemoveAll(old => heads.Exists(head => head.Hospital == old.Hospital));
        _heads.AddRange(heads);
    }

    // Null if no round of this job can have had this offer.
    private SumShape? FindShape(Offer offer)
    {
        try
        {
            return History!.NextStep is null ? null : History.Describe(History.Plan(offer.Participants));
        }
        catch (Exception e) when (e is FaultException or ArgumentException)
        {
            return null;
        }
    }

    private ObjectionException Reject(RoundId id, ImmutableArray<HospitalId> hospitals, SessionCall call)
    {
        var entry = ReleaseEntry.DescribeRejection(call.Permit, id, hospitals);
        _last = ReadLastRelease(call).After(entry);
        if (_rejections++ < MostRejections)
        {
            call.Effects.Error("{Hospital} rejects the sum of {RoundId}. {Note}", call.Hospital, id, entry.Note);
            call.UseDisk(() => call.Site.Releases?.Append(entry));
        }

        var objection = Objection.Of(
            DropReason.Rejected, SumFaults.SecaggBadSum,
            $"The sum of round {id.Round} has failed the hospital's check.");
        return new ObjectionException(objection with { Subject = id.Round });
    }
}
