using System.Collections.Immutable;
using FedActors.Hub.Adding;
using FedActors.Hub.Faults;
using FedActors.Hub.Rounds;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Jobs;

/// <summary>
/// Runs one job: a key generation, round after round, and the result. It does not know the job's analysis. The
/// hospitals say when the job is done. Its journal holds the offers, the sealed sums and the failed attempts. Messages:
/// <see cref="JobProtocol"/>.
/// </summary>
public sealed class CoordinatorMachine : StateMachine
{
    /// <summary>Starts the supervisor of one attempt.</summary>
    /// <param name="IsMeasured">Whether the node's metrics show its phases.</param>
    public sealed record StartSupervisor(Peer.Child Child, Offer Offer, bool IsMeasured) : Effect.StartChild(Child);

    // A file holds a vector or a model. A vector can have 64 bits for each weight, and an optimiser has its state.
    private const long FileBytesForTables = 256 << 20;
    private const int FileBytesPerModelByte = 8;
    private const int MostSigningGenerations = 2;

    private readonly HubContext _hub;
    private readonly JobArchive _archive;
    private readonly List<Letter> _letters = [];                                // they wait for the next write
    private readonly HashSet<HospitalId> _haveExplained = [];
    private readonly List<Peer> _statusAskers = [];                             // they wait for the supervisor
    private FederationState _state = FederationState.Empty;
    private ImmutableDictionary<HospitalId, Dropout> _refusals = [];            // the newest of each hospital
    private Peer _submitter = Peer.Nobody;
    private string _name = "";
    private RunningJob? _job;

    // At most one of these three is open. None is while the blob store writes.
    private GenerationOpening? _opening;
    private Peer.Child? _supervisor;
    private Conclusion? _conclusion;
    private long _supervisors;
    private bool _hasAsked;                                                     // hospitals keep memory for the job

    /// <param name="journal">The name of the journal. The job's blobs belong to it.</param>
    public CoordinatorMachine(HubContext hub, string journal)
    {
        _hub = hub;
        _archive = new JobArchive(journal, Effects);
    }

    private int Reported => _letters.Select(letter => letter.Round).Append(_state.Reported).Max();

    public override void Apply(object @event) => _state = _state.Apply((FederationEvent)@event);

    protected override void React(object input, Peer sender)
    {
        switch (input)
        {
            case JobProtocol.StartJob start:
                Start(start, sender);
                break;
            case JobProtocol.StopJob abort when abort.Job == _name && _job is { AbortReason: null }:
                Abort(_job, abort.Reason);
                break;
            case JobProtocol.Dismiss dismiss:
                Release(isFinal: false);
                if (dismiss.Ended is { } submission && _state is { Job: not null, Result: not { IsFinal: true } })
                    TellHospitals(DescribeClosing(isFinal: false) with { IsPause = false, Submission = submission });
                Effects.Stop(Peer.Self);
                break;
            case JobProtocol.RecordsWanted:
                Effects.Send(sender, DescribeRecords());
                break;
            case RoundStatusWanted when _supervisor is not null:
                _statusAskers.Add(sender);
                Effects.Send(_supervisor, input);
                break;
            case RoundStatus when sender == _supervisor:
                AnswerStatus(input);
                break;
            case RoundStatusWanted:
                var status = _opening?.Describe(_state.Roster) ?? _conclusion?.Describe();
                Effects.Send(sender, (object?)status ?? new JobProtocol.NoRound());
                break;
            case Signal.WriteFailed failed:
                Fail(FileFaults.JournalFailed, $"The journal refused a write: {failed.Reason}");
                break;
            case Signal.Crashed crashed:
                Fail(OwnFaults.Unexpected, $"An unexpected error occurred: {crashed.Place}.");
                break;
            case var _ when _job is { } job:
                Continue(job, input, sender);
                break;
        }
    }

    private void Continue(RunningJob job, object input, Peer sender)
    {
        switch (input)
        {
            case SupervisionProtocol.ISupervisionMessage outcome when sender == _supervisor:
                ForgetSupervisor();
                OnAttemptEnded(job, outcome);
                break;
            case Signal.ChildFailed failed when sender == _supervisor:
                ForgetSupervisor();
                OnAttemptFailed(
                    job, new SupervisionProtocol.RoundFailed(_state.Next, failed.Number, failed.Reason, []));
                break;
            case Signal.ChildStopped when sender == _supervisor:
                Fail(FileFaults.JournalFailed, "The journal of the round cannot be read.");
                break;
            case JobProtocol.LedgersSeen seen:
                job.Witness = job.Witness.Remember(seen.Heads);
                job.WantsKeys = true;
                break;
            case RoundProtocol.Reported reported:
                Keep(reported.Letter);
                break;
            case RoundProtocol.SumsWanted wanted:
                _archive.Serve(wanted, _state);
                break;
            case RoundProtocol.StartWanted wanted when _state.Generation is { } generation:
                _archive.Serve(wanted, job.Start, generation, _hub.Hospitals);
                break;
            case RoundProtocol.ModelSent sent when _state.Generation is { } generation:
                _archive.Relay(sent, generation);
                break;
            case BlobProtocol.Stored or BlobProtocol.Found or BlobProtocol.Missing or BlobProtocol.BlobFailed:
                if (_archive.Receive(input) is { } trouble)
                    Fail(FileFaults.JournalFailed, $"A sum or a result could not be saved: {trouble}");
                break;
            case var _ when _opening is { } opening:
                opening.Receive(input, Now);
                OnOpeningMoved(job, opening);
                break;
            case var _ when _conclusion is { } conclusion:
                conclusion.Receive(input, Now);
                OnConclusionMoved(job, conclusion);
                break;
            case IRoundAnswer answer:
                OnProbeAnswered(job, answer);
                break;
        }
    }

    // A supervisor can stop before a question reaches it.
    private void ForgetSupervisor()
    {
        _supervisor = null;
        AnswerStatus(new JobProtocol.NoRound());
    }

    private void AnswerStatus(object status)
    {
        foreach (var asker in _statusAskers)
            Effects.Send(asker, status);
        _statusAskers.Clear();
    }

    private JobProtocol.JobRecords DescribeRecords() =>
        new([.. _state.Rounds.Select(round => round.Record)], [.. _state.Failures])
        {
            Letters = [.. _state.Letters, .. _letters],
            Result = _state.Result?.Result,
        };

    private void Start(JobProtocol.StartJob start, Peer submitter)
    {
        _submitter = submitter;
        _name = start.Job.Job.Terms.FullName;
        var decision = _state.DecideJob(_name, start.Job.Hash, start.Roster, Now);
        if (decision is Decision<FederationEvent>.Rejected rejected)
        {
            Effects.Send(submitter, new JobProtocol.JobRefused(_name, rejected.Reason));
            return;
        }

        Record(((Decision<FederationEvent>.Accepted)decision).Events);
        var job = _job = new RunningJob(start, _hub, Now);
        var heads = _state.Witness.Of(_state.Roster);
        job.Witness = job.Witness.Remember(heads);
        _haveExplained.Clear();
        _hasAsked = true;
        Effects.Send(submitter, new JobProtocol.JobStarted(_name, DescribeRecords().Committed) { Ledgers = heads });
        Effects.Add(new AllowFiles(_name, FileBytesForTables + FileBytesPerModelByte * start.Job.Outline.ModelBytes));
        Record(_state.CloseAttemptBefore(job.SubmittedAt, Now));
        // After a restart, the journal may have the result already, or an offer that the hospitals have answered.
        if (_state.Result is { } result && (result.IsFinal || start.WantsNewestModel))
            Finish(result);
        else if (_state.Open is { Offer: var open } && !start.WantsNewestModel)
        {
            job.WantsKeys = false;
            Supervise(job, open);
        }
        else
            OpenNext(job);
    }

    private void OpenNext(RunningJob job)
    {
        if (job.AbortReason is { } reason)
            Fail(HubFaults.JobAborted, reason);
        else if (!job.IsConcluding && !HospitalSet.IsSubset(_state.Roster, _hub.Hospitals.Members))
            Wait(job, "A hospital of the study has left the federation.");
        else if (!job.IsConcluding && job.Invite(_state, generation: null) is Invitation.Blocked blocked)
            Wait(job, blocked.Reason);
        else if (NeedsGeneration(job))
            BeginGeneration(job);
        else
            UseGeneration(job);
    }

    // A hospital that has left the study must not have the next key.
    private bool NeedsGeneration(RunningJob job)
    {
        if (job.WantsKeys || _state.Generation is not { } generation)
            return true;
        var hasLeavers = _refusals.Values.Any(refusal =>
            refusal.LacksApproval && HospitalSet.Holds(generation.Members, refusal.Hospital));
        return _hub.HospitalsUseMasks
            && (hasLeavers || _hub.Identity.Roster.HashKeys(generation.Members) != generation.MemberKeys);
    }

    private void BeginGeneration(RunningJob job)
    {
        job.WantsKeys = false;
        var opening = _opening = new GenerationOpening(_state.Next, job, _hub, Effects);
        opening.Begin(job.ListCandidates(_state, _refusals), Now);
        OnOpeningMoved(job, opening);
    }

    private void OnOpeningMoved(RunningJob job, GenerationOpening opening)
    {
        if (!opening.IsOver)
            return;
        _opening = null;
        job.Outside.Clear();
        foreach (var dropout in opening.Outside)
            NoteOutside(job, dropout);
        if (opening.Generation is not { } generation)
        {
            var quorum = job.Signed.Quorum;
            var dropped = _state.Roster.Select(one => ExplainAbsence(job, one)).Where(drop => drop.Detail.Length > 0);
            OnAttemptFailed(job, Shortage.Explain(_state.Next, [], quorum, _state.Roster.Length, [.. dropped]));
            return;
        }

        // Only a refusal that lasts is still true for a hospital that has said Hello.
        _refusals = _refusals.RemoveRange(generation.Members.Where(member =>
            _refusals.GetValueOrDefault(member) is { LacksApproval: true }));
        job.HasReviewer = job.HasReviewer == true || opening.HasReviewer;
        Record(new FederationEvent.GenerationBegun(Now, generation));
        UseGeneration(job);
    }

    private void UseGeneration(RunningJob job)
    {
        if (job.IsConcluding)
            Conclude(job);
        else if (job.Invite(_state, _state.Generation) is var invitation && invitation is Invitation.Complete ready)
            MakeOffer(job, ready.Participants);
        else
            Wait(job, ((Invitation.Blocked)invitation).Reason);
    }

    private void MakeOffer(RunningJob job, ImmutableArray<HospitalId> participants)
    {
        var offer = job.CreateOffer(_state, participants, _refusals);
        var quorum = job.Signed.ChooseQuorum(participants);
        if (!Shortage.AreEnough(offer.Invited, quorum, participants.Length))
        {
            OnAttemptFailed(
                job, Shortage.Explain(offer.Id, offer.Invited, quorum, participants.Length, ListAbsent(job, offer)));
            return;
        }

        Record(new FederationEvent.OfferMade(Now, offer));
        Supervise(job, offer);
        foreach (var outsider in job.ChooseProbed(job.ListCandidates(_state, _refusals), _state.Generation!, Now))
            Effects.Tell(outsider, GenerationOpening.CreateQuestion(offer.Id, Now.UtcTicks, job, outsider));
    }

    private void Supervise(RunningJob job, Offer offer)
    {
        var previous = _state.Rounds.IsEmpty ? null : _state.Rounds[^1];
        var offered = new RoundProtocol.Offered(offer, job.TakeStage())
        {
            Previous = previous?.Sum.Vector.Words.IsLarge == false ? previous.Sum : null,
            Reported = Reported,
        };
        _supervisor = new Peer.Child(
            $"{MainActors.RoundSupervisor}-{offer.Id.Round}-{offer.Id.Attempt}-{++_supervisors}");
        Effects.Add(new StartSupervisor(_supervisor, offer, IsMeasured: job.HasReviewer == false));
        Effects.Send(_supervisor, new SupervisionProtocol.BeginRound(offered, job.Signed, ListAbsent(job, offer))
        {
            Previous = previous?.Record.Included ?? [],
            Refusals = [.. _refusals.Values.OrderBy(refusal => refusal.Hospital)],
        });
    }

    private ImmutableArray<Dropout> ListAbsent(RunningJob job, Offer offer)
    {
        if (offer.Invited.Length == offer.Participants.Length)
            return [];
        return [.. offer.Participants.Except(offer.Invited).Select(hospital => ExplainAbsence(job, hospital))];
    }

    private Dropout ExplainAbsence(RunningJob job, HospitalId hospital)
    {
        if (_refusals.GetValueOrDefault(hospital) is { IsLasting: true } refusal)
            return refusal;
        if (_hub.Hospitals.ExplainAbsence(hospital) is { } why)
            return Dropout.NotAsked(hospital, RoundPhase.Training, why);
        return job.Outside.GetValueOrDefault(hospital)
            ?? Dropout.NotAsked(hospital, RoundPhase.Training, "it joins with the next keys");
    }

    // A hospital outside the key generation joins before the next round, if it can.
    private void OnProbeAnswered(RunningJob job, IRoundAnswer answer)
    {
        if (_state.Generation is not { } generation)
            return;
        var isMember = HospitalSet.Holds(generation.Members, answer.Hospital);
        if (answer is KeyProtocol.HelloSent && !isMember)
            job.WantsKeys = true;
        else if (answer is RoundProtocol.Declined declined && !isMember)
            NoteOutside(job, Dropout.Of(declined, RoundPhase.Keys));
    }

    private void NoteOutside(RunningJob job, Dropout dropout)
    {
        var known = _refusals.GetValueOrDefault(dropout.Hospital);
        if (dropout.Reason != DropReason.Silent && (known?.Reason, known?.Number) != (dropout.Reason, dropout.Number))
            Effects.Warn("Job {Job}: {Hospital} is out: {Reason}, {Detail}", _name, dropout.Hospital, dropout.Reason,
                dropout.Detail);
        job.Outside[dropout.Hospital] = dropout;
        RememberRefusals([dropout]);
    }

    private void OnAttemptEnded(RunningJob job, SupervisionProtocol.ISupervisionMessage outcome)
    {
        switch (outcome)
        {
            case SupervisionProtocol.RoundClosed ended:
                _archive.KeepSum(ended.Sum.Vector.Words, _state, () => Commit(job, ended));
                break;
            case SupervisionProtocol.RoundFailed failed:
                OnAttemptFailed(job, failed);
                break;
            case SupervisionProtocol.Agreed { Reason: DropReason.Rejected } agreed:
                ImmutableArray<Dropout> rejecting = [.. agreed.Dropped.Where(
                    drop => drop.Reason == DropReason.Rejected)];
                var names = string.Join(", ", rejecting.Select(drop => drop.Hospital));
                OnAttemptFailed(
                    job, new SupervisionProtocol.RoundFailed(_state.Rounds[^1].Record.Id, SumFaults.SecaggBadSum,
                    $"The sum has failed the check of {names}. The hub's copy or a hospital's vector was wrong.",
                    rejecting));
                break;
            case SupervisionProtocol.Agreed { Reason: DropReason.OtherDraw } agreed when job.WantedDraw is null:
                job.WantedDraw = Math.Max(0, agreed.Subject);
                OpenNext(job);
                break;
            case SupervisionProtocol.Agreed { Reason: DropReason.Done } when !_state.Rounds.IsEmpty:
                job.IsConcluding = true;
                OpenNext(job);
                break;
            case SupervisionProtocol.Agreed agreed:
                OnAttemptFailed(job, new SupervisionProtocol.RoundFailed(
                    agreed.Id, SumFaults.SecaggPlanMismatch, "The hospitals expect another round.", agreed.Dropped));
                break;
        }
    }

    // The next offer is part of the same write.
    private void Commit(RunningJob job, SupervisionProtocol.RoundClosed ended)
    {
        var notes = ended.Sum.Contributions.Select(part => part.Note).OfType<SignedLedgerHead>();
        var heads = job.Witness.NewsIn([.. notes], _hub.Identity.Roster);
        var followers = job.ListCandidates(_state, _refusals);
        var committed = _state.Commit(ended, heads, followers, _hub.KeptSumBytes, Now);
        Record(committed);
        WriteLetters();
        job.Witness = job.Witness.Remember(heads);
        job.WantedDraw = null;
        job.WantsKeys |= ended.Dropped.Any(drop => drop.Reason == DropReason.NeedsKeys);
        if (!_refusals.IsEmpty)
            _refusals = _refusals.RemoveRange(committed.Record.Included);
        RememberRefusals(ended.Dropped);
        Effects.Send(_submitter, new JobProtocol.RoundReported(committed.Record)
        {
            Ledgers = heads,
            HasReviewer = job.HasReviewer,
        });
        Effects.Info("Round {Round} is committed with {Hospitals} hospitals, in job {Job}",
            committed.Record.Id.Round, committed.Record.Included.Length, _name);
        OpenNext(job);
    }

    private void RememberRefusals(ImmutableArray<Dropout> dropped)
    {
        foreach (var dropout in dropped.Where(dropout => dropout.IsRefusal))
            _refusals = _refusals.SetItem(dropout.Hospital, dropout);
    }

    // The hub takes each round's progress once, and one reason from each hospital.
    private void Keep(Letter letter)
    {
        if (letter.CountBytes() > Letter.MostBytes)
            return;
        var isProgress = letter.Round > Reported && letter.Round <= _state.Rounds.Count
            && letter.Hospital == _state.Open?.Offer.Invited[0];
        if (isProgress || letter.Round == 0 && _haveExplained.Add(letter.Hospital))
            _letters.Add(letter);
    }

    private void WriteLetters()
    {
        if (_letters.Count > 0)
            Record(new FederationEvent.LettersKept(Now, [.. _letters]));
        _letters.Clear();
    }

    private void OnAttemptFailed(RunningJob job, SupervisionProtocol.RoundFailed failed)
    {
        // Only a recovery can show which events the journals hold. The open attempt then continues.
        if (failed.Number == FileFaults.JournalFailed)
        {
            Fail(failed.Number, failed.Reason);
            return;
        }

        var participants = _state.Open?.Offer.Participants ?? ChooseParticipants(job);
        WriteLetters();
        Record(new FederationEvent.AttemptFailed(Now, failed.Id, failed.Number, failed.Reason, failed.Dropped));
        RememberRefusals(failed.Dropped);
        var end = JobEnd.After(job.Signed, participants, failed, [.. _state.ListFailuresSince(job.SubmittedAt)]);
        if (job.Start.WantsNewestModel)
            end ??= new Fault(failed.Number, failed.Reason, "", "Export the job again.");

        var report = new JobProtocol.AttemptReported(failed.Id, failed.Number, failed.Reason, failed.Dropped);
        Effects.Send(_submitter, report with { Ledgers = job.Witness.Of(_state.Roster), EndsJob = end is not null });
        if (job.AbortReason is { } reason)
            Fail(HubFaults.JobAborted, reason);
        else if (end is not null)
            Fail(end);
        // The hub pauses briefly, then asks its hospitals again whether they approve the job.
        else
            Wait(job, $"The next attempt at round {failed.Id.Round} starts within seconds. The last attempt failed: "
                + failed.Reason);
    }

    private ImmutableArray<HospitalId> ChooseParticipants(RunningJob job) =>
        (job.Invite(_state, generation: null) as Invitation.Complete)?.Participants ?? _state.Roster;

    private void Conclude(RunningJob job)
    {
        var signers = _state.Rounds.SelectMany(round => round.Record.Included).Distinct().Order();
        var participants = _state.Rounds[^1].Sum.Offer.Participants;
        var convincing = job.Signed.Quorum.ChooseThresholds(participants.Length).Convincing;
        var conclusion = _conclusion = new Conclusion(
            _state.Next, _state.Generation!, [.. signers], convincing, job.Terms.PhaseDeadline, _hub, Effects);
        conclusion.Begin(Now);
        OnConclusionMoved(job, conclusion);
    }

    private void OnConclusionMoved(RunningJob job, Conclusion conclusion)
    {
        var needsGeneration = conclusion.WantsKeys && job.SigningGenerations < MostSigningGenerations;
        if (!needsGeneration && conclusion is { Released: null, Failure: null })
            return;
        conclusion.Cancel();
        _conclusion = null;
        if (needsGeneration)
        {
            job.SigningGenerations++;
            BeginGeneration(job);
        }
        else if (conclusion.Released is { } released)
            _archive.KeepResult(released, _state, kept => KeepResult(job, kept));
        else
            OnAttemptFailed(job, conclusion.Failure!);
    }

    // Without noise, the hospitals go no further after a result.
    private void KeepResult(RunningJob job, ReleasedResult result)
    {
        var mayContinue = job.Start.WantsNewestModel && job.Signed.Outline.HasNoise && !result.Result.HasFailed;
        WriteLetters();
        Record(new FederationEvent.ResultReleased(Now, result, IsFinal: !mayContinue));
        Finish(_state.Result!);
    }

    private void Finish(FederationEvent.ResultReleased released)
    {
        Effects.Send(_submitter, new JobProtocol.JobFinished(_name, released.Result));
        if (released.IsFinal)
            _archive.DeleteSums(_name);
        Release(released.IsFinal);
    }

    // A sum or a result that is being saved is committed first.
    private void Abort(RunningJob job, string reason)
    {
        job.AbortReason = reason;
        if (_supervisor is not null)
            Effects.Send(_supervisor, new SupervisionProtocol.AbortRound(_state.Next, reason));
        else if (_opening is not null || _conclusion is not null)
            Fail(HubFaults.JobAborted, reason);
    }

    // The scheduler starts the job again when it can continue.
    private void Wait(RunningJob job, string reason)
    {
        Effects.Send(_submitter, new JobProtocol.JobWaits(_name, reason) { Required = job.ListFixed(_state) });
        _job = null;
        _archive.Clear();
    }

    private void Fail(FaultNumber number, string reason) => Fail(new Fault(number, reason, "", JobEnd.Again));

    private void Fail(Fault fault)
    {
        Effects.Send(_submitter, new JobProtocol.JobFailed(_name, fault));
        // Only a recovery can show which events the journal holds. The open attempt then continues.
        if (fault.Number == FileFaults.JournalFailed)
            Effects.Stop(Peer.Self);
        else
            Release(isFinal: false);
    }

    // No offer has named this attempt. Only the scheduler knows whether the job ends, or goes on after a pause.
    private RoundProtocol.JobClosed DescribeClosing(bool isFinal) =>
        new(_state.Next with { Attempt = _state.Next.Attempt + 1 }, isFinal) { IsPause = !isFinal };

    private void TellHospitals(RoundProtocol.JobClosed closed)
    {
        foreach (var hospital in _state.Roster)
            Effects.Tell(hospital, closed);
    }

    // Frees the job's memory here and at the hospitals. The next start asks every hospital again.
    private void Release(bool isFinal)
    {
        if (_hasAsked)
            TellHospitals(DescribeClosing(isFinal));
        if (_supervisor is not null)
            Effects.Stop(_supervisor);
        _opening?.Cancel();
        _conclusion?.Cancel();
        _archive.Clear();
        _opening = null;
        ForgetSupervisor();
        _conclusion = null;
        _job = null;
        _hasAsked = false;
        _refusals = [];
    }
}
