using System.Collections.Immutable;
using FedActors.Hub.Blobs;
using FedActors.Hub.Faults;
using FedActors.Hub.RoundSupervisors;
using FedActors.Hub.Services;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Coordinators;

/// <summary>
/// The state machine that orchestrates one federated job at the hub, in three steps.
/// <list type="number">
/// <item>Key agreement: the hospitals agree on a generation of keys (<see cref="KeyAgreementRelay"/>).</item>
/// <item>Rounds: it selects the participants, starts a supervisor for the secure aggregation, and commits the encrypted
/// sum. After a failed attempt, the round is tried again.</item>
/// <item>Result: once the hospitals report that the job is done, they sign and release its result
/// (<see cref="ResultAgreement"/>).</item>
/// </list>
/// The coordinator knows neither the analysis nor the model. Its journal holds each round's invitation
/// (<see cref="RoundOffer"/>), the encrypted sums and the failed attempts. Messages: <see cref="JobProtocol"/>.
/// </summary>
internal sealed class CoordinatorMachine : StateMachine
{
    /// <summary>Starts the supervisor of one attempt.</summary>
    /// <param name="IsMeasured">Whether the node's metrics show its phases.</param>
    public sealed record StartSupervisor(Peer.Child Child, RoundOffer Offer, bool IsMeasured)
        : Effect.StartChild(Child);

    private sealed record PauseEnded;

    // A file holds a vector or a model. A vector can have 64 bits for each weight, and an optimiser has its state.
    private const long FileBytesForTables = 256 << 20;
    private const int FileBytesPerModelByte = 8;
    private const int MaxSigningGenerations = 2;

    private readonly HubContext _hub;
    private readonly JobArchive _archive;
    private readonly PendingRequests _statusRequests;                           // they wait for the supervisor
    // they wait for the next write
    private readonly List<EncryptedProgress> _unsavedReports = [];
    private readonly HashSet<HospitalId> _haveExplained = [];
    private FederationState _state = FederationState.Empty;
    private ImmutableDictionary<HospitalId, Dropout> _refusals = [];            // the newest of each hospital
    private Peer _submitter = Peer.Nobody;
    private string _name = "";
    private RunningJob? _job;

    // The three steps. At most one is under way, and none while the blob store writes or the job rests.
    private KeyAgreementRelay? _opening;
    private Peer.Child? _supervisor;
    private ResultAgreement? _agreement;

    private long _supervisorCount;
    private bool _hospitalsHoldJob;                                             // they keep memory for it

    /// <param name="journal">The name of the journal. The job's blobs belong to it.</param>
    public CoordinatorMachine(HubContext hub, string journal)
    {
        _hub = hub;
        _archive = new JobArchive(journal, Effects);
        _statusRequests = new PendingRequests(Effects);
    }

    private int LastReportedRound => _unsavedReports.Select(report => report.Round).Append(_state.Reported).Max();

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
                Dismiss(dismiss);
                break;
            case JobProtocol.RecordsRequested:
                Effects.Send(sender, DescribeRecords());
                break;
            case RoundStatusRequested when _supervisor is not null:
                _statusRequests.Add(sender);
                Effects.Send(_supervisor, input);
                break;
            case RoundStatus when sender == _supervisor:
                _statusRequests.Reply(input);
                break;
            case RoundStatusRequested:
                var status = _opening?.Describe(_state.Roster) ?? _agreement?.Describe();
                Effects.Send(sender, (object?)status ?? new JobProtocol.NoRound());
                break;
            case Signal.WriteFailed failed:
                Fail(FileFaults.JournalFailed, $"Could not write to the journal: {failed.Reason}");
                break;
            case Signal.Crashed crashed:
                Fail(InternalFaults.Unexpected, $"An unexpected error occurred: {crashed.Place}.");
                break;
            default:
                if (_job is not null)
                    Continue(_job, input, sender);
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
                Fail(FileFaults.JournalFailed, "The journal of the aggregation cannot be read.");
                break;
            case PauseEnded when job.IsResting:
                job.IsResting = false;
                BeginNextStep(job);
                break;
            case JobProtocol.LedgersSeen seen:
                job.Witness = job.Witness.Remember(seen.Heads);
                job.NeedsNewKeys = true;
                break;
            case RoundProtocol.Reported reported:
                KeepReport(reported.Progress);
                break;
            case RoundProtocol.SumsRequested wanted:
                _archive.Serve(wanted, _state);
                break;
            case RoundProtocol.StartRequested wanted when _state.Generation is { } generation:
                _archive.Serve(wanted, job.Start, generation, _hub.Hospitals);
                break;
            case RoundProtocol.ModelSent sent when _state.Generation is { } generation:
                _archive.Relay(sent, generation);
                break;
            case BlobProtocol.Stored or BlobProtocol.Found or BlobProtocol.Missing or BlobProtocol.BlobFailed:
                if (_archive.Receive(input) is { } error)
                    Fail(FileFaults.JournalFailed, $"A sum or a result could not be saved: {error}");
                break;
            default:
                PassToCurrentStep(job, input);
                break;
        }
    }

    private void PassToCurrentStep(RunningJob job, object input)
    {
        if (_opening is { } opening)
        {
            opening.Receive(input, Now);
            AdvanceKeyAgreement(job, opening);
        }
        else if (_agreement is { } agreement)
        {
            agreement.Receive(input, Now);
            AdvanceConclusion(job, agreement);
        }
        else if (input is IRoundAnswer answer)
            OnProbeAnswered(job, answer);
    }

    private void Dismiss(JobProtocol.Dismiss dismiss)
    {
        Release(isFinal: false);
        var isUnfinished = _state.Job is not null && _state.Result?.IsFinal != true;
        if (isUnfinished && dismiss.Ended is { } submission)
            TellHospitals(DescribeClosing(isFinal: false) with { IsPause = false, Submission = submission });
        Effects.Stop(Peer.Self);
    }

    // A supervisor can stop before a question reaches it.
    private void ForgetSupervisor()
    {
        _supervisor = null;
        _statusRequests.Reply(new JobProtocol.NoRound());
    }

    private JobProtocol.JobRecords DescribeRecords() =>
        new([.. _state.Rounds.Select(round => round.Record)], [.. _state.Failures])
        {
            CommittedAt = _state.Rounds.LastOrDefault()?.At,
            Progress = [.. _state.Progress, .. _unsavedReports],
            Result = _state.Result?.Result,
        };

    private void Start(JobProtocol.StartJob start, Peer submitter)
    {
        _submitter = submitter;
        _name = start.Job.Terms.FullName;
        var decision = _state.DecideJob(_name, start.Job.Hash, start.Roster, Now);
        if (decision is Decision<FederationEvent>.Rejected rejected)
        {
            Effects.Send(submitter, new JobProtocol.JobRefused(_name, rejected.Reason));
            return;
        }

        Record(((Decision<FederationEvent>.Accepted)decision).Events);
        Record(_state.DecideRevision(start.Revision, start.Job.Outline.HasNoise, Now));
        var job = new RunningJob(start, _state.Revision, _hub, Now);
        _job = job;
        var heads = _state.Witness.Of(_state.Roster);
        job.Witness = job.Witness.Remember(heads);
        _haveExplained.Clear();
        _hospitalsHoldJob = true;
        var records = DescribeRecords();
        var started = new JobProtocol.JobStarted(_name, records.Committed) { CommittedAt = records.CommittedAt };
        Effects.Send(submitter, started with { Ledgers = heads });
        Effects.Add(new AllowFiles(_name, FileBytesForTables + FileBytesPerModelByte * start.Job.Outline.ModelBytes));
        Record(_state.CloseAttemptBefore(job.SubmittedAt, Now));
        ResumeFromJournal(job, start.WantsNewestModel);
    }

    // After a restart, the journal may have the result already, or an offer that the hospitals have answered.
    private void ResumeFromJournal(RunningJob job, bool wantsNewestModel)
    {
        var result = _state.Result;
        if (result is not null && (result.IsFinal || wantsNewestModel))
            Finish(result);
        else if (_state.Open is not null && !wantsNewestModel)
        {
            job.NeedsNewKeys = false;
            Supervise(job, _state.Open.Offer);
        }
        else
            BeginNextStep(job);
    }

    private void BeginNextStep(RunningJob job)
    {
        if (job.AbortReason is { } reason)
            Fail(HubFaults.JobAborted, reason);
        else if (FindReasonToWait(job) is { } obstacle)
            Wait(job, obstacle);
        else if (NeedsNewKeys(job))
            BeginKeyAgreement(job);
        else
            ContinueWithKeys(job);
    }

    private string? FindReasonToWait(RunningJob job)
    {
        if (job.IsConcluding)
            return null;
        if (!HospitalSet.IsSubset(_state.Roster, _hub.Hospitals.Members))
            return "A hospital in the study has left the federation.";
        return (job.Invite(_state, generation: null) as Invitation.Blocked)?.Reason;
    }

    // A hospital that has left the study must not have the next key.
    private bool NeedsNewKeys(RunningJob job)
    {
        var generation = _state.Generation;
        if (job.NeedsNewKeys || generation is null)
            return true;
        if (!_hub.HospitalsUseMasks)
            return false;
        var hasLeavers = _refusals.Values.Any(refusal =>
            refusal.LacksApproval && HospitalSet.Contains(generation.Members, refusal.Hospital));
        return hasLeavers || _hub.Identity.Roster.HashKeys(generation.Members) != generation.MemberKeys;
    }

    private void BeginKeyAgreement(RunningJob job)
    {
        job.NeedsNewKeys = false;
        _opening = new KeyAgreementRelay(_state.Next, job, _hub, Effects);
        _opening.Begin(job.ListCandidates(_state, _refusals), Now);
        AdvanceKeyAgreement(job, _opening);
    }

    private void AdvanceKeyAgreement(RunningJob job, KeyAgreementRelay opening)
    {
        if (!opening.IsOver)
            return;
        _opening = null;
        // The scheduler decides what becomes of a job after an update.
        if (!job.IsConcluding && job.Revisions.Updated.ToList() is [_, ..] updated)
        {
            Wait(job, $"{string.Join(", ", updated)} updated to a newer revision of the analysis.");
            return;
        }

        job.ExcludedHospitals.Clear();
        foreach (var dropout in opening.Excluded)
            NoteOutside(job, dropout);
        if (opening.Generation is not { } generation)
        {
            var quorum = job.Signed.Quorum;
            var dropped = _state.Roster.Select(hospital => ExplainAbsence(job, hospital))
                .Where(drop => drop.Detail.Length > 0);
            OnAttemptFailed(job, QuorumCheck.Explain(_state.Next, [], quorum, _state.Roster.Length, [.. dropped]));
            return;
        }

        // A hospital that takes part in the key agreement has approved the job by now.
        var approved = generation.Members.Where(member => _refusals.GetValueOrDefault(member)?.LacksApproval == true);
        _refusals = _refusals.RemoveRange(approved);
        job.HasReviewer = job.HasReviewer == true || opening.HasReviewer;
        Record(new FederationEvent.GenerationBegun(Now, generation));
        ContinueWithKeys(job);
    }

    private void ContinueWithKeys(RunningJob job)
    {
        if (job.IsConcluding)
            Conclude(job);
        else
            SelectParticipants(job);
    }

    private void SelectParticipants(RunningJob job)
    {
        switch (job.Invite(_state, _state.Generation))
        {
            case Invitation.Complete invitation:
                MakeOffer(job, invitation.Participants);
                break;
            case Invitation.Blocked blocked:
                Wait(job, blocked.Reason);
                break;
        }
    }

    private void MakeOffer(RunningJob job, ImmutableArray<HospitalId> participants)
    {
        var offer = job.CreateOffer(_state, participants, _refusals);
        var quorum = job.ChooseQuorum(_state, participants);
        if (!QuorumCheck.IsMet(offer.Invited, quorum, participants.Length))
        {
            var absent = ListAbsent(job, offer);
            OnAttemptFailed(job, QuorumCheck.Explain(offer.Id, offer.Invited, quorum, participants.Length, absent));
            return;
        }

        Record(new FederationEvent.OfferMade(Now, offer));
        Supervise(job, offer);
        var candidates = job.ListCandidates(_state, _refusals);
        foreach (var outsider in job.TakeHospitalsToProbe(candidates, _state.Generation!, Now))
            Effects.Tell(outsider, KeyAgreementRelay.CreateQuestion(offer.Id, Now.UtcTicks, job, outsider));
    }

    private void Supervise(RunningJob job, RoundOffer offer)
    {
        var previous = _state.Rounds.IsEmpty ? null : _state.Rounds[^1];
        var offered = new RoundProtocol.Offered(offer, job.TakeOfferStage())
        {
            // The hospitals download a large sum separately.
            Previous = previous?.Sum.Vector.Words.IsLarge == false ? previous.Sum : null,
            Reported = LastReportedRound,
        };
        _supervisorCount++;
        _supervisor = new Peer.Child(
            $"{ActorNames.RoundSupervisor}-{offer.Id.Round}-{offer.Id.Attempt}-{_supervisorCount}");
        Effects.Add(new StartSupervisor(_supervisor, offer, IsMeasured: job.HasReviewer == false));
        Effects.Send(_supervisor, new SupervisionProtocol.BeginRound(offered, job.Signed, ListAbsent(job, offer))
        {
            Previous = previous?.Record.Included ?? [],
            AwaitsAll = job.AwaitsAll(_state),
            Refusals = [.. _refusals.Values.OrderBy(refusal => refusal.Hospital)],
        });
    }

    private ImmutableArray<Dropout> ListAbsent(RunningJob job, RoundOffer offer)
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
        return job.ExcludedHospitals.GetValueOrDefault(hospital)
            ?? Dropout.NotAsked(hospital, RoundPhase.Training, "it joins with the next keys");
    }

    // A hospital outside the key generation joins before the next round, if it can.
    private void OnProbeAnswered(RunningJob job, IRoundAnswer answer)
    {
        if (_state.Generation is not { } generation)
            return;
        if (HospitalSet.Contains(generation.Members, answer.Hospital))
            return;
        if (answer is KeyProtocol.AnnouncementSent sent)
            job.NeedsNewKeys |= Nullable.Compare(sent.Revision, _state.Revision) >= 0;
        else if (answer is RoundProtocol.Declined declined)
            NoteOutside(job, Dropout.Of(declined, RoundPhase.Keys));
    }

    private void NoteOutside(RunningJob job, Dropout dropout)
    {
        var known = _refusals.GetValueOrDefault(dropout.Hospital);
        var isRepeated = known?.Reason == dropout.Reason && known.Number == dropout.Number;
        if (dropout.Reason != DropReason.Silent && !isRepeated)
            Effects.Warn("Job {Job}: {Hospital} dropped out: {Reason}, {Detail}",
                _name, dropout.Hospital, dropout.Reason, dropout.Detail);
        job.ExcludedHospitals[dropout.Hospital] = dropout;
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
            case SupervisionProtocol.Agreed agreed:
                OnRoundDeclined(job, agreed);
                break;
        }
    }

    // Enough hospitals have declined the round for the same reason.
    private void OnRoundDeclined(RunningJob job, SupervisionProtocol.Agreed agreed)
    {
        switch (agreed.Reason)
        {
            case DropReason.Rejected:
                ImmutableArray<Dropout> rejecting =
                    [.. agreed.Dropped.Where(drop => drop.Reason == DropReason.Rejected)];
                var names = string.Join(", ", rejecting.Select(drop => drop.Hospital));
                var reason =
                    $"The sum failed the check at {names}. The hub's copy or a hospital's vector was wrong.";
                OnAttemptFailed(job, new SupervisionProtocol.RoundFailed(
                    _state.Rounds[^1].Record.Id, SumFaults.SecaggBadSum, reason, rejecting));
                break;
            case DropReason.OtherDraw when job.WantedDraw is null:
                job.WantedDraw = Math.Max(0, agreed.Subject);
                BeginNextStep(job);
                break;
            case DropReason.Done when !_state.Rounds.IsEmpty:
                job.IsConcluding = true;
                BeginNextStep(job);
                break;
            default:
                OnAttemptFailed(job, new SupervisionProtocol.RoundFailed(
                    agreed.Id, SumFaults.SecaggPlanMismatch, "The hospitals expect a different aggregation.",
                    agreed.Dropped));
                break;
        }
    }

    // The next offer is part of the same write.
    private void Commit(RunningJob job, SupervisionProtocol.RoundClosed ended)
    {
        var notes = ended.Sum.Contributions.Select(part => part.Note).OfType<SignedLedgerHead>();
        var heads = job.Witness.SelectNewVerifiedHeads([.. notes], _hub.Identity.Roster);
        var followers = job.ListCandidates(_state, _refusals);
        var committed = _state.CreateCommitEvent(ended, heads, followers, _hub.KeptSumBytes, Now, _hub.RoundPause);
        Record(committed);
        SaveReports();
        job.Witness = job.Witness.Remember(heads);
        job.WantedDraw = null;
        job.NeedsNewKeys |= ended.Dropped.Any(drop => drop.Reason == DropReason.NeedsKeys);
        if (!_refusals.IsEmpty)
            _refusals = _refusals.RemoveRange(committed.Record.Included);
        RememberRefusals(ended.Dropped);
        Effects.Send(_submitter, new JobProtocol.RoundReported(committed.Record)
        {
            Ledgers = heads,
            HasReviewer = job.HasReviewer,
        });
        Effects.Info("Committed aggregation {Round} with {Hospitals} hospitals for job {Job}",
            committed.Record.Id.Round, committed.Record.Included.Length, _name);
        job.IsResting = _hub.RoundPause > TimeSpan.Zero;
        if (job.IsResting)
            Effects.StartTimer(new PauseEnded(), _hub.RoundPause);
        else
            BeginNextStep(job);
    }

    private void RememberRefusals(ImmutableArray<Dropout> dropped)
    {
        foreach (var dropout in dropped.Where(dropout => dropout.IsRefusal))
            _refusals = _refusals.SetItem(dropout.Hospital, dropout);
    }

    // The hub takes each round's progress report once, from the first invited hospital. A report for round 0 explains
    // a refusal, and the hub takes one from each hospital.
    private void KeepReport(EncryptedProgress report)
    {
        if (report.CountBytes() > EncryptedProgress.MaxBytes)
            return;
        var isNewRound = report.Round > LastReportedRound && report.Round <= _state.Rounds.Count;
        if (isNewRound && report.Hospital == _state.Open?.Offer.Invited[0])
            _unsavedReports.Add(report);
        else if (report.Round == 0 && _haveExplained.Add(report.Hospital))
            _unsavedReports.Add(report);
    }

    private void SaveReports()
    {
        if (_unsavedReports.Count > 0)
            Record(new FederationEvent.ProgressStored(Now, [.. _unsavedReports]));
        _unsavedReports.Clear();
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
        SaveReports();
        Record(new FederationEvent.AttemptFailed(Now, failed.Id, failed.Number, failed.Reason, failed.Dropped));
        RememberRefusals(failed.Dropped);
        var fatal = JobFailurePolicy.FindFatalFault(
            job.ChooseQuorum(_state, participants), participants, failed,
            [.. _state.ListFailuresSince(job.SubmittedAt)]);
        if (job.Start.WantsNewestModel)
            fatal ??= new Fault(failed.Number, failed.Reason, "", "Export the job again.");

        var report = new JobProtocol.AttemptReported(failed.Id, failed.Number, failed.Reason, failed.Dropped)
        {
            Ledgers = job.Witness.Of(_state.Roster),
            EndsJob = fatal is not null,
        };
        Effects.Send(_submitter, report);
        if (job.AbortReason is { } reason)
            Fail(HubFaults.JobAborted, reason);
        else if (fatal is not null)
            Fail(fatal);
        // The hub pauses briefly, then asks its hospitals again whether they approve the job.
        else
            Wait(job, $"Aggregation {failed.Id.Round} will be retried within seconds. {failed.Reason}");
    }

    private ImmutableArray<HospitalId> ChooseParticipants(RunningJob job) =>
        (job.Invite(_state, generation: null) as Invitation.Complete)?.Participants ?? _state.Roster;

    private void Conclude(RunningJob job)
    {
        var signers = _state.Rounds.SelectMany(round => round.Record.Included).Distinct().Order();
        var participants = _state.Rounds[^1].Sum.Offer.Participants;
        var threshold = job.Signed.Quorum.ChooseThresholds(participants.Length).SignatureThreshold;
        _agreement = new ResultAgreement(
            _state.Next, _state.Generation!, [.. signers], threshold, job, _hub, Effects);
        _agreement.Begin(Now);
        AdvanceConclusion(job, _agreement);
    }

    private void AdvanceConclusion(RunningJob job, ResultAgreement agreement)
    {
        var needsNewKeys = agreement.WantsKeys && job.SigningGenerations < MaxSigningGenerations;
        var isOver = agreement.Released is not null || agreement.Failure is not null;
        if (!needsNewKeys && !isOver)
            return;
        agreement.Cancel();
        _agreement = null;
        if (needsNewKeys)
        {
            job.SigningGenerations++;
            BeginKeyAgreement(job);
        }
        else if (agreement.Released is { } released)
            _archive.KeepResult(released, _state, kept => KeepResult(job, kept));
        else
            OnAttemptFailed(job, agreement.Failure!);
    }

    // Without differential privacy, the hospitals go no further after a result.
    private void KeepResult(RunningJob job, ReleasedResult result)
    {
        var mayContinue = job.Start.WantsNewestModel && job.Signed.Outline.HasNoise && !result.Result.HasFailed;
        SaveReports();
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
        else if (_opening is not null || _agreement is not null)
            Fail(HubFaults.JobAborted, reason);
    }

    // The scheduler starts the job again when it can continue.
    private void Wait(RunningJob job, string reason)
    {
        Effects.Send(_submitter, new JobProtocol.JobWaits(_name, reason)
        {
            Required = job.ListFixedHospitals(_state),
            HasNoRounds = _state.Rounds.IsEmpty,
        });
        _job = null;
        _archive.Clear();
    }

    private void Fail(FaultNumber number, string reason) =>
        Fail(new Fault(number, reason, "", JobFailurePolicy.ResubmitAdvice));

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
        if (_hospitalsHoldJob)
            TellHospitals(DescribeClosing(isFinal));
        if (_supervisor is not null)
            Effects.Stop(_supervisor);
        _opening?.Cancel();
        _agreement?.Cancel();
        _archive.Clear();
        _opening = null;
        ForgetSupervisor();
        _agreement = null;
        _job = null;
        _hospitalsHoldJob = false;
        _refusals = [];
    }
}
