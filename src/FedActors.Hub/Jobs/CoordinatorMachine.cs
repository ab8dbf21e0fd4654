using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Hub.Adding;
using FedActors.Hub.Faults;
using FedActors.Hub.Rounds;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Jobs;

/// <summary>
/// Runs one job, round after round. Its journal holds the roster, the committed rounds and the failed attempts. A
/// round is committed only after its state is stored. Messages: <see cref="JobProtocol"/>.
/// </summary>
public sealed class CoordinatorMachine : StateMachine
{
    /// <summary>Starts the supervisor of one attempt.</summary>
    public sealed record StartSupervisor(Peer.Child Child, RoundId Id, CohortRules Rules) : Effect.StartChild(Child);

    private sealed record LookForSigners;

    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1);

    private readonly HubContext _hub;
    private readonly StateStore _store;
    private readonly HashSet<Peer> _children = [];
    private FederationState _state = FederationState.Empty;
    private Peer _submitter = Peer.Nobody;
    private string _name = "";
    private RunningJob? _job;
    private Attempt? _attempt;
    private Signing? _signing;
    private ImmutableDictionary<HospitalId, Dropout> _refusals = [];     // the newest of each hospital
    private bool _hasOffered;                                                   // hospitals keep memory for the job
    private bool _isDismissed;

    /// <param name="journal">The name of the journal. The job's blobs belong to it.</param>
    public CoordinatorMachine(HubContext hub, string journal)
    {
        _hub = hub;
        _store = new StateStore(journal, Effects);
    }

    public override void Apply(object @event) => _state = _state.Apply((FederationEvent)@event);

    protected override void React(object input, Peer sender)
    {
        switch (input)
        {
            case JobProtocol.StartJob start:
                Start(start, sender);
                break;
            case JobProtocol.AbortJob abort:
                Abort(abort);
                break;
            case JobProtocol.Dismiss:
                Dismiss();
                break;
            case JobProtocol.LedgersSeen seen:
                _job?.Remember(seen.Heads);
                break;
            case SupervisionProtocol.RoundEnded ended when IsAwaited(ended.Id):
                Fold(ended);
                break;
            case SupervisionProtocol.RoundFailed failed when IsAwaited(failed.Id):
                OnAttemptFailed(failed);
                break;
            case SigningProtocol.ResultAnswered answered:
                _signing?.Answers.Receive(answered);
                EndIfSigned();
                break;
            case LookForSigners:
                EndIfSigned();
                break;
            case BlobProtocol.Stored stored:
                _store.Receive(stored.Name, []);
                break;
            case BlobProtocol.Found found:
                _store.Receive(found.Name, found.Bytes);
                break;
            case BlobProtocol.Missing missing:
                Fail(FileFaults.BlobDamaged, $"The model {missing.Name} is missing or damaged.");
                break;
            case BlobProtocol.Failed failed:
                Fail(FileFaults.JournalFailed, $"A model could not be saved: {failed.Reason}");
                break;
            case Signal.ChildFailed failed when sender == _attempt?.Supervisor && IsAwaited(_state.Next):
                OnAttemptFailed(new SupervisionProtocol.RoundFailed(_state.Next, failed.Number, failed.Reason, []));
                break;
            case Signal.ChildStopped:
                OnChildStopped(sender);
                break;
            case Signal.WriteFailed failed:
                Fail(FileFaults.JournalFailed, $"The journal refused a write: {failed.Reason}");
                break;
            case Signal.Crashed crashed:
                Fail(OwnFaults.Unexpected, $"An unexpected error occurred: {crashed.Place}.");
                break;
            default:
                Answer(input, sender);
                break;
        }
    }

    private void Answer(object question, Peer asker)
    {
        switch (question)
        {
            case JobProtocol.RecordsWanted:
                var records = new JobProtocol.JobRecords([.. _state.Rounds], [.. _state.Failures]);
                Effects.Send(asker, records with { Evidence = _state.Evidence });
                break;
            case JobProtocol.ModelWanted when _state.Model != default:
                Effects.Forward(Peer.Blobs, new BlobProtocol.Get(_state.Model), asker);
                break;
            case RoundStatusWanted when _attempt is not null:
                Effects.Forward(_attempt.Supervisor, question, asker);
                break;
            case JobProtocol.ModelWanted or RoundStatusWanted:
                Effects.Send(asker, new JobProtocol.NoRound());
                break;
        }
    }

    private bool IsAwaited(RoundId id) => _attempt is { Ended: null } && id == _state.Next;

    private void Start(JobProtocol.StartJob start, Peer submitter)
    {
        _submitter = submitter;
        _name = start.Run.Job.Name;
        var job = new RunningJob(start, _hub.Hospitals, Now);
        var first = job.Run.Start(start.Weights);
        var decision = _state.DecideJob(_name, start.Run.Hash, start.Roster, first.Weights.Hash, Now);
        if (decision is Decision<FederationEvent>.Rejected rejected)
        {
            Effects.Send(submitter, new JobProtocol.JobRefused(_name, rejected.Reason));
            return;
        }
        _job = job;
        if (_state.Rounds.IsEmpty)
            _store.Save(first, committed: State.Empty, () => Begin(decision, first));
        else
            _store.Load(_state.Rounds[^1], state => Begin(decision, state));
    }

    private void Begin(Decision<FederationEvent> accepted, State state)
    {
        Record(((Decision<FederationEvent>.Accepted)accepted).Events);
        var started = new JobProtocol.JobStarted(_name, [.. _state.Rounds]) { Ledgers = ListLedgers() };
        Effects.Send(_submitter, started);
        Publish(state);
        // Hospitals in the hub's own process share this memory. They may have lost the end of their journals.
        if (!_state.Rounds.IsEmpty)
            _hub.Models.Open(_name).Trust(new ModelClaim(_job!.Run.Hash, _state.Next.Round, state.Hash));
        OpenNext();
    }

    private ImmutableArray<SignedLedgerHead> ListLedgers() => _state.Witness.Of(_state.Roster);

    private void Publish(State state)
    {
        _job!.State = state;
        _hub.Models.Open(_name).Add(state);
    }

    private void OpenNext()
    {
        try
        {
            // Hospitals forget a job that pauses. After its last round, they could then never sign the result.
            if (_job!.AbortReason is { } reason && !IsReadyToSign(_job))
                Fail(HubFaults.JobAborted, reason);
            else if (_job.Run.NextStep(_job.State) is { } step)
                Open(_job, step);
            else
                Finish(_job);
        }
        catch (FaultException e)
        {
            Fail(e.Faults[0]);
        }
    }

    private static bool IsReadyToSign(RunningJob job) => job.Run.NextStep(job.State) is null;

    private void Open(RunningJob job, Step step)
    {
        if (job.TakeFirstModel(step) is { } model)
            Effects.Send(_submitter, new JobProtocol.ModelDecided(model.Description));
        if (!HospitalSet.IsSubset(_state.Roster, _hub.Hospitals.Members))
        {
            Wait("A hospital of the study has left the federation.");
            return;
        }

        switch (job.Invite(step, _state.Roster))
        {
            case Invitation.Blocked blocked:
                Wait(blocked.Reason);
                break;
            case Invitation.Ready invited:
                OpenAttempt(job, invited);
                break;
        }
    }

    private void OpenAttempt(RunningJob job, Invitation.Ready invited)
    {
        var id = _state.Next;
        var cohort = invited.Cohort;
        var round = job.Run.PlanRound(job.State, cohort);
        var rules = round.Quorum.Cohort;
        if (invited.NeedsAll)
            rules = rules with { Require = cohort };
        var previousSum = _state.Rounds.IsEmpty ? Digest.Of([]) : _state.Rounds[^1].Sum;
        var order = new SupervisionProtocol.OpenRound(
            id, job.Run.Compiled, _state.Model, previousSum, cohort, round.Shape)
        {
            Findings = job.State.Findings.Hash,
            State = job.State.Hash,
            Start = job.Run.NameStart(),
            Ledgers = _state.Witness.Remember(job.Ledgers).Of(cohort),
            AsksFirst = job.MustAskBefore(round.Step),
            Refusals = [.. _refusals.Values.OrderBy(refusal => refusal.Hospital)],
        };

        var supervisor = new Peer.Child($"round-{id.Round}-{id.Attempt}");
        _attempt = new Attempt(supervisor, round);
        _children.Add(supervisor);
        _hasOffered = true;
        Effects.Add(new StartSupervisor(supervisor, id, rules));
        Effects.Send(supervisor, order);
    }

    // The scheduler starts the job again when it can continue.
    private void Wait(string reason)
    {
        Effects.Send(_submitter, new JobProtocol.JobWaits(_name, reason) { Required = _job!.FixedHospitals ?? [] });
        _job = null;
        _hub.Models.Forget(_name);
    }

    private void Fold(SupervisionProtocol.RoundEnded ended)
    {
        var job = _job!;
        UpdateBuffers.Settle(job.State.Weights.Bytes);
        _attempt = _attempt! with { Ended = ended };
        try
        {
            var round = PlanAgain(_attempt.Round, ended);
            if (round.Code.Decode(ended.Residues.AsMemory(), ended.Survivors.Length) is not { } sum)
                Reject(ended, SumFaults.SecaggBadSum, "The open sum is inconsistent.");
            else if (round.FindShortage(sum) is { } shortage)
                Reject(ended, HubFaults.TooFewHospitals, shortage);
            else
                SaveNext(round, ended, sum);
        }
        catch (FaultException e)
        {
            Discard(ended, e.Faults[0]);
        }
    }

    // A restarted round keeps its hospitals, even if this machine would now invite others.
    private static RoundTask PlanAgain(RoundTask round, SupervisionProtocol.RoundEnded ended)
    {
        var cohort = ended.Survivors.Union(ended.Dropped.Select(drop => drop.Hospital)).Order().ToImmutableArray();
        return cohort.SequenceEqual(round.Cohort) ? round : round.Run.PlanRound(round.State, cohort);
    }

    // The sum does not count. Another attempt may give a better one.
    private void Reject(SupervisionProtocol.RoundEnded ended, FaultNumber number, string reason) =>
        OnAttemptFailed(new(ended.Id, number, reason, ended.Dropped) { Ledgers = ended.Ledgers });

    // The sum ends the job. If the job is submitted again, a new attempt asks the hospitals.
    private void Discard(SupervisionProtocol.RoundEnded ended, Fault fault)
    {
        RecordFailure(new(ended.Id, fault.Number, fault.What, ended.Dropped) { Ledgers = ended.Ledgers });
        Fail(fault with { What = $"Round {ended.Id.Round}: {fault.What}" });
    }

    private void SaveNext(RoundTask round, SupervisionProtocol.RoundEnded ended, DecodedSum sum)
    {
        var next = round.Run.Fold(round, sum);
        var record = round.Describe(ended.Id, ended.Survivors, sum, next) with
        {
            Dropped = ended.Dropped,
            Sum = ended.SumHash,
            BytesUp = ended.BytesUp,
            BytesDown = (long)next.Weights.Bytes * round.Cohort.Length,
        };
        _store.Save(next, committed: round.State, () => Commit(record, ended, next));
    }

    private void Commit(RoundRecord described, SupervisionProtocol.RoundEnded ended, State next)
    {
        var record = described with { Duration = Now - ended.OpenedAt };
        Record(((Decision<FederationEvent>.Accepted)_state.DecideCommit(record, Now, ended.Ledgers)).Events);
        _refusals = _refusals.RemoveRange(record.Included);
        RememberRefusals(record.Dropped);
        Publish(next);

        Effects.Send(_submitter, new JobProtocol.RoundReported(record) { Ledgers = ended.Ledgers });
        CloseAttempt(ended.Id, record.Model);
        OpenNext();
    }

    private void RememberRefusals(ImmutableArray<Dropout> dropped)
    {
        foreach (var dropout in dropped.Where(dropout => dropout.IsRefusal))
            _refusals = _refusals.SetItem(dropout.Hospital, dropout);
    }

    private void OnAttemptFailed(SupervisionProtocol.RoundFailed failed)
    {
        var round = _attempt!.Round;
        RecordFailure(failed);
        Fault? end = null;
        // A failure from before the job was submitted again does not count: its cause may be gone.
        if (failed.At < _job!.SubmittedAt)
            _refusals = [];
        else
            end = JobEnd.After(round, failed, _state.AttemptsSince(_job.SubmittedAt));
        var report = new JobProtocol.AttemptReported(failed.Id, failed.Number, failed.Reason, failed.Dropped);
        Effects.Send(_submitter, report with { Ledgers = failed.Ledgers, EndsJob = end is not null });
        if (_job.AbortReason is { } reason)
            Fail(HubFaults.JobAborted, reason);
        else if (end is not null)
            Fail(end);
        // The hub pauses briefly, then asks its hospitals again whether they approve the job.
        else
            Wait($"The next attempt at round {failed.Id.Round} starts within seconds. The last attempt failed: "
                + failed.Reason);
    }

    private void RecordFailure(SupervisionProtocol.RoundFailed failed)
    {
        Record(((Decision<FederationEvent>.Accepted)_state.DecideFailure(failed, Now)).Events);
        RememberRefusals(failed.Dropped);
        CloseAttempt(failed.Id, committed: null);
    }

    private void CloseAttempt(RoundId id, Digest? committed)
    {
        Effects.Send(_attempt!.Supervisor, new SupervisionProtocol.CloseRound(id, committed));
        _attempt = null;
    }

    private void Finish(RunningJob job)
    {
        var result = job.Run.Finish(job.State, _state.Rounds, job.Origin.Study.Plan.Hospitals);
        _store.SaveResult(_name, job.State, result, stored =>
        {
            var finished = new JobProtocol.JobFinished(_name, job.State, result, stored);
            // After a restart, the journal may have the signatures already.
            if (_state.Evidence?.Claim.Result != stored)
                AskForSignatures(job.Origin, finished);
            else
                End(finished);
        });
    }

    private void AskForSignatures(JobProtocol.JobOrigin origin, JobProtocol.JobFinished finished)
    {
        var model = finished.Result.Parameters;
        var claim = new ResultClaim(origin.Study, origin.Job, finished.Stored, model);
        var hospitals = _state.Rounds.SelectMany(round => round.Included).Distinct().Order().ToImmutableArray();
        _signing = new Signing(finished, new SignatureCollection(claim, hospitals, Now, isAfterRestart: !_hasOffered));
        var rounds = _state.Rounds.Select(round => round.WithoutReasons());
        var offer = new SigningProtocol.ResultOffered(_state.Next, [.. finished.Result.ToBytes()], model, [.. rounds]);
        foreach (var hospital in hospitals)
            Effects.Tell(hospital, offer);
        _hasOffered = true;
        Effects.Repeat(new LookForSigners(), LookInterval);
    }

    private void EndIfSigned()
    {
        if (_signing is not { } signing || !signing.Answers.IsOver(_hub.Hospitals, Now))
            return;
        var identity = _hub.Identity;
        var evidence = signing.Answers.Close(identity.Roster, [.. identity.ReadMembersFile()]);
        Record(new FederationEvent.ResultSigned(Now, evidence));
        End(signing.Finished);
    }

    private void End(JobProtocol.JobFinished finished)
    {
        Effects.Send(_submitter, finished with { Evidence = _state.Evidence });
        Release();
    }

    // Aborts the open attempt first. If its sum is already known, the round is committed before the job ends.
    private void Abort(JobProtocol.AbortJob asked)
    {
        if (asked.Job != _name || _job is not { AbortReason: null })
            return;
        _job.AbortReason = asked.Reason;
        if (_attempt is { Ended: null })
            Effects.Send(_attempt.Supervisor, new SupervisionProtocol.AbortRound(_state.Next, asked.Reason));
    }

    private void Fail(FaultNumber number, string reason) => Fail(new Fault(number, reason, "", JobEnd.Again));

    private void Fail(Fault fault)
    {
        Effects.Send(_submitter, new JobProtocol.JobFailed(_name, fault));
        // Only a recovery can show which events the journal holds. The open attempt then continues.
        if (fault.Number == FileFaults.JournalFailed)
            Effects.Stop(Peer.Self);
        else
            Release();
    }

    // Frees the job's memory here and at the hospitals. The next start asks every hospital again.
    private void Release()
    {
        if (_hasOffered)
        {
            var closed = new RoundProtocol.JobClosed(_state.Next);
            foreach (var hospital in _state.Roster)
                Effects.Tell(hospital, closed);
        }
        if (_job is not null)
            _hub.Models.Forget(_name);
        if (_signing is not null)
            Effects.CancelTimer(new LookForSigners());
        _signing = null;
        _job = null;
        _hasOffered = false;
        _refusals = [];
    }

    // A supervisor first tells the hospitals that its attempt is over. So wait until it has stopped.
    private void Dismiss()
    {
        _isDismissed = true;
        Release();
        if (_children.Count == 0 || _attempt is not null)
            Effects.Stop(Peer.Self);
    }

    private void OnChildStopped(Peer child)
    {
        _children.Remove(child);
        if (child == _attempt?.Supervisor)
            Fail(FileFaults.JournalFailed, "The journal of the round cannot be read.");
        else if (_isDismissed && _children.Count == 0)
            Effects.Stop(Peer.Self);
    }

    /// <summary>The job is finished, and waits for the hospitals' signatures.</summary>
    private sealed record Signing(JobProtocol.JobFinished Finished, SignatureCollection Answers);

    /// <summary>The attempt that is open.</summary>
    private sealed record Attempt(Peer.Child Supervisor, RoundTask Round)
    {
        /// <summary>Null until the sum is open.</summary>
        public SupervisionProtocol.RoundEnded? Ended { get; init; }
    }
}
