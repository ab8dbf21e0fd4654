using FedActors.Core.Privacy;
using FedActors.Core.Steps;
using FedActors.Hospital.Approvals;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Hospital.Agent;

/// <summary>
/// One hospital. Each job has its own <see cref="Participation"/>. This machine owns what the jobs share: the journal
/// with all signed survivor sets, the privacy budget that is kept for jobs about to begin, and the trainers.
/// Secrets are in memory only. After a restart, the hospital repeats what it stored, or drops out of the attempt.
/// </summary>
public sealed class HospitalMachine : StateMachine
{
    /// <summary>Host → machine. The data officer has changed the policy. The host looks for this before each message.
    /// So nothing leaves under rules that no longer hold.</summary>
    /// <param name="Next">The message that the machine handles afterwards.</param>
    public sealed record PolicyChanged(SitePrivacy Privacy, object Next);

    /// <summary>Host → machine. The book of studies has a new entry. The host looks for this before each message too.
    /// </summary>
    /// <param name="Next">The message that the machine handles afterwards.</param>
    public sealed record BookChanged(StudyBook Book, object Next);

    /// <summary>Connection → machine. The machine sends this message back as soon as it is not computing the job's next
    /// state from a sum. The job's <see cref="ModelCache"/> then has that state, unless the sum gave none.</summary>
    public sealed record NextStateAwaited(string Job);

    /// <summary>Starts the actor that runs a <see cref="JobTrainer"/>.</summary>
    public sealed record StartTrainer(Peer.Child Child) : Effect.StartChild(Child);

    /// <summary>Starts the actor that runs each <see cref="MaskingTask"/>.</summary>
    public sealed record StartMasker(Peer.Child Child) : Effect.StartChild(Child);

    /// <summary>Starts the actor that runs the <see cref="StudyInbox"/>.</summary>
    public sealed record StartInbox(Peer.Child Child) : Effect.StartChild(Child);

    /// <summary>Sends chunks of a masked vector from the spool, as <see cref="ReadMasked"/> returns them.</summary>
    public sealed record UploadMasked(Peer To, Digest Session, int FirstChunk, int MostChunks) : Effect;

    /// <summary>Deletes a masked vector from the spool.</summary>
    public sealed record DeleteMasked(Digest Session) : Effect;

    private sealed record Sweep;

    /// <summary>The most jobs that a hospital keeps in memory. A further job replaces the one that was silent longest.
    /// An honest hub runs half as many.</summary>
    public const int MostJobs = 64;

    private static readonly TimeSpan SweepInterval = TimeSpan.FromMinutes(10);

    private readonly OrderedDictionary<string, Participation> _jobs = [];
    private HospitalSite _site;
    private StudyBook _book = StudyBook.Empty;
    private Roster? _judgedRoster;
    private DateTime _judgedDay;
    private Peer.Child? _masker;
    private Peer.Child? _inbox;

    public HospitalMachine(HospitalSite site, ModelCaches models)
    {
        _site = site;
        Models = models;
        Trainers = new Trainers(site.Hospital, site.ProgramsAtOnce, Effects);
    }

    /// <summary>The site with the current list of members.</summary>
    internal HospitalSite Site => _site.Renewed();

    internal HospitalId Id => _site.Hospital;

    internal ModelCaches Models { get; }

    internal Trainers Trainers { get; }

    /// <summary>The state of the journal. Every session checks its survivor set against this one copy.</summary>
    internal MaskingLedger Ledger { get; private set; } = MaskingLedger.Empty;

    public override void Apply(object @event) => Ledger = Ledger.Apply((MaskingEvent)@event);

    public override object TakeSnapshot() => Ledger.ToSnapshot();

    public override void Dispose()
    {
        foreach (var job in _jobs.Values)
            job.Dispose();
        base.Dispose();
    }

    /// <summary>The messages that an <see cref="UploadMasked"/> stands for. This reads the disk.</summary>
    public static IEnumerable<MaskedChunk> ReadMasked(UploadMasked upload, HospitalSite site) =>
        site.Security.Spool.Read(upload.Session, upload.FirstChunk * ChunkSize, ChunkSize, upload.MostChunks)
            .Select((piece, index) => new MaskedChunk(upload.Session, site.Hospital, upload.FirstChunk + index, piece));

    protected override void React(object input, Peer sender)
    {
        CheckApprovalsIfOutdated();
        switch (input)
        {
            case RoundProtocol.RoundOffered offer:
                Join(offer.Id.Job).Receive(offer, sender);
                break;
            case RoundProtocol.IRoundMessage message:
                OnRoundMessage(message, sender);
                break;
            case FromCoordinator message:
                OnSessionMessage(message, sender);
                break;
            case JobTrainer.Result result:
                _jobs.GetValueOrDefault(result.Offer.Id.Job)?.OnTrained(result);
                Trainers.OnAnswered(result);
                break;
            case Trainers.ReminderDue due:
                Trainers.Remind(due.Job);
                break;
            case Signal.ChildStopped:
                Trainers.OnStopped(sender);
                break;
            case MaskingTask.NotStored notStored:
                Abandon(notStored.Reason);
                notStored.Discard();
                Effects.Stop(Peer.Self);
                break;
            case MaskingTask.Outcome outcome:
                OnMaskerDone(outcome);
                break;
            case NextStateAwaited awaited when _jobs.TryGetValue(awaited.Job, out var job):
                job.Receive(awaited, sender);
                break;
            case NextStateAwaited:
                Effects.Send(sender, input);
                break;
            case WitnessProtocol.LedgersAsked asked:
                var patients = _site.Privacy?.Policy.NominalPatients ?? 0;
                Effects.Send(sender, new WitnessProtocol.LedgersRemembered(Id, Ledger.Witness.Of(asked.Of), patients));
                break;
            case StudyProtocol.IQuestion question when _site.Studies is not null:
                AskInbox(question, sender);
                break;
            case BookChanged changed:
                _book = changed.Book;
                CheckApprovals();
                React(changed.Next, sender);
                break;
            case PolicyChanged changed:
                _site = _site.With(changed.Privacy);
                Reconsider();
                React(changed.Next, sender);
                break;
            case Signal.Recovered:
                foreach (var name in Ledger.JobsWithSessions)
                    Join(name);
                if (_site.Privacy?.PolicyFault is not null)
                    Reconsider();
                CheckApprovals();
                break;
            case Signal.WriteFailed failed:
                Abandon(failed.Reason);
                break;
            case Sweep:
                foreach (var silent in _jobs.Values.Where(job => job.IsAbandoned).ToArray())
                    Leave(silent);
                break;
        }
    }

    private void Reconsider()
    {
        foreach (var job in _jobs.Values)
            job.Reconsider();
    }

    // A person can be revoked, and a study can end, while nobody writes a file at this hospital.
    private void CheckApprovalsIfOutdated()
    {
        if (_site.Studies is null)
            return;
        var roster = Site.Security.Roster;
        if (ReferenceEquals(roster, _judgedRoster) && Now.UtcDateTime.Date == _judgedDay)
            return;
        _judgedRoster = roster;
        _judgedDay = Now.UtcDateTime.Date;
        CheckApprovals();
    }

    // A job without approval keeps no patients, no program and no stored update.
    private void CheckApprovals()
    {
        if (CreateJudge() is not { } judge)
            return;
        foreach (var job in _jobs.Values.ToArray())
        {
            var answer = judge.Judge(_book.FindJob(job.Name)?.Hash ?? default);
            if (answer.Verdict == Verdict.Approved)
                continue;
            job.Revoke(answer);
            Leave(job);
        }
    }

    /// <summary>Null without <see cref="HospitalSite.Studies"/>.</summary>
    internal StudyJudge? CreateJudge() =>
        _site.Studies is { Reader: var reader } ? new StudyJudge(reader, _book, _site.Describe(Now)) : null;

    /// <summary>The permit of a job that the judge has approved; null without a judge.</summary>
    internal Permit? FindPermit(string job) => CreateJudge()?.GrantPermit(_book.FindJob(job)!);

    private void AskInbox(StudyProtocol.IQuestion question, Peer hub)
    {
        if (_inbox is null)
        {
            _inbox = new Peer.Child("studies");
            Effects.Add(new StartInbox(_inbox));
        }
        Effects.Forward(_inbox, question, hub);
    }

    private void OnRoundMessage(RoundProtocol.IRoundMessage message, Peer sender)
    {
        if (_jobs.TryGetValue(message.Id.Job, out var job))
            job.Receive(message, sender);
        else if (message is RoundProtocol.SignatureWanted wanted)
            SignModel(wanted, sender);
        else if (message is SigningProtocol.ResultOffered result)
            Effects.Send(sender, ResultWitness.DeclineUnknown(result, Id));
    }

    // The messages of a secure sum name their session, but not their job.
    private void OnSessionMessage(FromCoordinator message, Peer sender)
    {
        var session = message.Session;
        var job = _jobs.Values.FirstOrDefault(job => job.Owns(session, (message as RoundOpen)?.Spec));
        if (job is not null)
            job.Receive(message, sender);
        else if (message is RoundOpen)
            Withdraw(message, AbortCode.PlanMismatch, sender);
        else if (message is not (Result or Abort))
            Withdraw(message, AbortCode.SecretsLost, sender);
    }

    private void OnMaskerDone(MaskingTask.Outcome outcome)
    {
        if (outcome is MaskingTask.Failed failed)
            LogUnexpected(failed.Place);
        if (_jobs.GetValueOrDefault(outcome.Task.Job)?.TryTake(outcome) != true)
            outcome.Discard();
    }

    // The write has failed, so its messages were not sent. Leave all rounds, or the hub waits for those messages.
    private void Abandon(string reason)
    {
        Effects.Error("The journal of {Hospital} refused a write: {Reason}", Id, reason);
        foreach (var job in _jobs.Values)
            job.Withdraw();
    }

    private Participation Join(string name)
    {
        if (_jobs.TryGetValue(name, out var known))
            return known;
        if (_jobs.Count >= MostJobs)
            Leave(_jobs.Values.MinBy(job => job.LastHeard)!);
        if (_jobs.Count == 0)
            Effects.Repeat(new Sweep(), SweepInterval);
        return _jobs[name] = new Participation(this, name);
    }

    /// <summary>Frees all memory of a job. The journal keeps what protects the patients.</summary>
    internal void Leave(Participation job)
    {
        job.Close();
        _jobs.Remove(job.Name);
        if (_jobs.Count == 0)
            Effects.CancelTimer(new Sweep());
    }

    /// <summary>Signs a model that this hospital has computed itself. Otherwise answers without a signature.</summary>
    internal void SignModel(RoundProtocol.SignatureWanted wanted, Peer asker)
    {
        var key = _site.Security.Key;
        var signature = Ledger.Models.Supports(wanted.Claim) ? key.Sign(wanted.Claim.Statement()) : default;
        Effects.Send(asker, new RoundProtocol.ModelSigned(wanted.Id, Id, wanted.Claim, signature));
    }

    /// <summary>Tells the hub that this hospital cannot follow a session, so that nobody waits for it.</summary>
    internal void Withdraw(FromCoordinator message, AbortCode code, Peer aggregator)
    {
        var security = Site.Security;
        if (!security.Roster.Coordinator.Verifies(message.Statement(), message.Signature))
            return;
        Effects.Warn("{Hospital} cannot follow a session: {Code}", Id, code);
        Effects.Send(aggregator, new Withdrawal(message.Session, Id, code, Id, Digest.Of([])).SignedBy(security.Key));
    }

    /// <summary>Whether the ledger could pay for this round only with budget that is kept for another job.</summary>
    internal bool IsReservedForOthers(ChargeRequest request)
    {
        var others = _jobs.Values.Where(job => job.Name != request.Job).Select(job => job.Reservation)
            .OfType<ChargeRequest>().ToList();
        if (others.Count == 0 || _site.Privacy is not { Ledger.Ledger: var ledger, Policy.Lifetime: var limit })
            return false;
        // The trainer reports what the ledger itself refuses.
        if (ledger.Charge(request, limit, Now) is LedgerDecision.Refused)
            return false;
        foreach (var other in others.Where(other => !ledger.HasCharged(other)).ToArray())
        {
            if (ledger.Charge(other, limit, Now) is LedgerDecision.Accepted accepted)
                ledger = accepted.Next;
        }
        return ledger.Charge(request, limit, Now) is LedgerDecision.Refused;
    }

    /// <summary>The ledger's head for a job with noise. Hub and other hospitals remember it. So nobody can put back an
    /// older ledger unnoticed.</summary>
    internal SignedLedgerHead? SignLedgerHead()
    {
        if (_site.Privacy?.Ledger?.Ledger is not { } ledger)
            return null;
        return SignedLedgerHead.By(_site.Security.Key, Id, ledger.Scope, ledger.Head);
    }

    /// <summary>Deletes a session's stored messages. No more requests for them will come.</summary>
    internal void Forget(Digest session)
    {
        Ledger = Ledger.Close(session);
        Effects.Add(new DeleteMasked(session));
    }

    internal void Compute(MaskingTask task)
    {
        if (_masker is null)
        {
            _masker = new Peer.Child("masker");
            Effects.Add(new StartMasker(_masker));
        }
        Effects.Send(_masker, task);
    }

    internal void LogUnexpected(string place) => Effects.Error(
        "{Number}: an unexpected error stopped a step at {Hospital}: {Reason}",
        OwnFaults.Unexpected.Code(), Id, place);
}
