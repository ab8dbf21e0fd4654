using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using FedActors.Core.Faults;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Hub.Faults;
using FedActors.Hub.Jobs;
using FedActors.Hub.Rounds;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Simulation.Tests.FaultSimulator;

/// <summary>
/// What must hold at every moment, whatever the faults. The checks see only disks, messages and the hospitals' clear
/// updates. They ask no machine.
/// <list type="bullet">
/// <item>Invariant 2: a committed round equals the integer sum over exactly the hospitals that it names. Each round is
/// committed once.</item>
/// <item>Invariant 3: a ledger is charged before anything leaves, never decreases, and stays within its limit.</item>
/// <item>Invariant 7: nothing acknowledged is lost. A model is saved before anything is computed from it.</item>
/// <item>Invariant 10: a hospital answers only a job that a named person signed, within a study that it
/// approved.</item>
/// <item>The release record has one entry for each update and each signature, before they leave.</item>
/// <item>The leading hub sends nothing to a hospital that its journal has suspended.</item>
/// </list>
/// </summary>
internal sealed class Invariants(FaultSimulator world)
{
    private readonly Dictionary<(RoundId Id, HospitalId Hospital), List<Update>> _updates = [];
    private readonly Dictionary<string, List<RoundRecord>> _committed = [];
    private readonly Dictionary<Digest, RoundId> _sessions = [];
    private readonly Dictionary<string, Digest> _results = [];
    private readonly Dictionary<HospitalId, PrivacyBudget> _spent = [];
    private readonly Dictionary<(string Job, HospitalId Hospital), Digest> _snapshots = [];
    private readonly Dictionary<(Digest Session, HospitalId Hospital), Digest> _masked = [];
    private readonly HashSet<HospitalId> _suspended = [];

    /// <summary>How each job has ended. A job that was submitted again is missing until it ends again.</summary>
    public Dictionary<string, SchedulerEvent.JobEnded> Ends { get; } = [];

    public List<FederationEvent.AttemptFailed> Failures { get; } = [];

    public static void Require([DoesNotReturnIf(false)] bool holds, string violation)
    {
        if (!holds)
            throw new InvalidOperationException(violation);
    }

    /// <summary>The checks after each move.</summary>
    public void CheckState()
    {
        foreach (var hospital in world.Hospitals.Values)
        {
            var (spent, before) = (hospital.Ledger.Ledger.Spent, _spent.GetValueOrDefault(hospital.Id));
            Require(spent.Epsilon >= before.Epsilon && spent.Delta >= before.Delta, "Invariant 3: a ledger decreased.");
            Require(spent.Epsilon <= world.Scenario.Budget.Epsilon, "Invariant 3: a ledger is above its limit.");
            Require(hospital.Ledger.Ledger.Contradiction is null, "A ledger that was never restored is blocked.");
            Require(hospital.RunningPrograms <= 1, "Two programs train at the same time.");
            _spent[hospital.Id] = spent;
        }
        foreach (var (job, rounds) in _committed)
        {
            // The findings hold open sums, so the hub deletes them once a job is done.
            var needsFindings = Ends.GetValueOrDefault(job)?.Stage != JobStage.Done;
            Require(IsStored(rounds[^1].Model) && (!needsFindings || IsStored(rounds[^1].Findings)),
                "Invariant 7: the database lacks the state of a job's last committed round.");
        }
        Require(_results.Values.All(IsStored), "Invariant 7: the database lacks the result of a job that is done.");
    }

    /// <summary>A trainer has made an update.</summary>
    /// <param name="charges">How many charges the ledger has stored for it.</param>
    public void CheckUpdate(HospitalNode hospital, JobTrainer.Train task, byte[] update, int charges)
    {
        var id = task.Offer.Id;
        var job = task.Round.Run.Job;
        var price = job.HasNoise ? 1 : 0;
        Require(charges == price, $"Invariant 3: {hospital} made an update for {id} with {charges} charges.");
        Require(job.ShortName != Scenario.Refused, $"{hospital} paid for a job that a required hospital refuses.");
        CheckPermit(hospital, task);
        if (id.Round > 1)
        {
            var before = _committed.GetValueOrDefault(id.Job)?.ElementAtOrDefault(id.Round - 2);
            Require(before?.Model == task.Round.State.Weights.Hash,
                $"Invariant 7: {hospital} trains {id} on a model that is not committed.");
        }
        _updates.TryAdd((id, hospital.Id), []);
        _updates[(id, hospital.Id)].Add(new Update(task.Round, [.. update]));
        Require(CountRecorded(hospital, id) == _updates[(id, hospital.Id)].Count,
            $"The release record of {hospital} does not list each update for {id} once.");
    }

    /// <summary>An event is about to reach the disk.</summary>
    public void CheckEvent(object @event, Journal journal, Node node)
    {
        switch (@event)
        {
            case FederationEvent.RoundCommitted committed:
                CheckCommit(committed.Record);
                CheckDropouts(committed.Record.Dropped);
                break;
            case FederationEvent.AttemptFailed failed:
                Failures.Add(failed);
                Require(!failed.Number.IsAnyOf(SumFaults.SecaggLedgerBehind, JobFaults.JobFailed, FileFaults.BlobDamaged),
                    $"{failed.Id} failed for a false reason: {failed.Reason}");
                CheckDropouts(failed.Dropped);
                break;
            case FederationEvent.ResultSigned { Evidence: var evidence }:
                Require(evidence.FindDispute() is null, $"Honest nodes disagree: {evidence.FindDispute()}");
                Require(world.HasHadFaults || evidence.FindLackOfSigners() is null,
                    "No hospital signed, without a fault.");
                break;
            case SchedulerEvent.JobSubmitted submitted:
                Ends.Remove(submitted.Job);
                break;
            case SchedulerEvent.JobEnded ended:
                CheckEnd(ended, journal);
                break;
            case SchedulerEvent.HospitalSuspended suspended:
                _suspended.Add(suspended.Hospital);
                break;
            case SchedulerEvent.HospitalResumed resumed:
                _suspended.Remove(resumed.Hospital);
                break;
            case SchedulerEvent.StartChosen chosen:
                CheckStart(chosen.Job, journal);
                break;
            case MaskingEvent.SurvivorSetSigned signed:
                CheckSurvivors(signed, (HospitalNode)node);
                break;
        }
    }

    /// <summary>The hub has told an operator that a command has changed something.</summary>
    public void CheckAcknowledged(object command)
    {
        var isWritten = world.Database.Open("scheduler").Events.Any(@event => (command, @event) switch
        {
            (SchedulerProtocol.Submit submit, SchedulerEvent.JobSubmitted e) => e.Signed.Hash == submit.Job.Hash,
            (SchedulerProtocol.Propose propose, SchedulerEvent.StudyProposed e) => e.Study.Hash == propose.Study.Hash,
            (SchedulerProtocol.Abort abort, SchedulerEvent.AbortAsked e) => e.Job == abort.Job,
            (SchedulerProtocol.Pause pause, SchedulerEvent.JobPaused e) => e.Job == pause.Job,
            (SchedulerProtocol.Resume resume, SchedulerEvent.JobResumed e) => e.Job == resume.Job,
            (SchedulerProtocol.Suspend { Reason: null } asked, SchedulerEvent.HospitalResumed e) =>
                $"{e.Hospital}" == asked.Hospital,
            (SchedulerProtocol.Suspend asked, SchedulerEvent.HospitalSuspended e) => $"{e.Hospital}" == asked.Hospital,
            _ => false,
        });
        Require(isWritten, $"Invariant 7: {command} was acknowledged, but is not in the journal.");
    }

    /// <summary>The hub is about to send a new message. A former leader cannot know of later suspensions.</summary>
    public void CheckReceiver(Effect.TellHospital told, HubNode hub) =>
        Require(!hub.MayWrite || !_suspended.Contains(told.Hospital),
            $"{hub} sends {told.Message.GetType().Name} to {told.Hospital}, which is suspended.");

    /// <summary>A message is about to leave the hub.</summary>
    public void CheckHubMessage(IWireMessage message, Mailbox sender)
    {
        if (message is RoundProtocol.RoundOffered offer)
        {
            Require(FindEvents<RoundEvent.Opened>(offer.Id).Any(), $"Invariant 7: {offer.Id} is offered, not opened.");
            // A former leader may offer a round that the next one has finished since.
            Require(IsStored(offer.Model) || !sender.Node.MayWrite || IsOver(offer.Id),
                $"Invariant 7: the model of {offer.Id} is offered, but not saved.");
        }
        if (message is RoundOpen { Spec: var spec })
            _sessions[spec.SessionId()] = FindAttempt(spec);
        if (message is Survivors survivors)
        {
            var written = FindEvents<RoundEvent.SurvivorSetFixed>(_sessions[survivors.Session]).ToList();
            Require(written is [var only] && only.Survivors.SequenceEqual(survivors.Hospitals),
                "Invariant 7: the hub announces a survivor set that is not the one in its journal.");
        }
    }

    /// <summary>A message is about to leave a hospital.</summary>
    public void CheckHospitalMessage(IWireMessage message, HospitalNode hospital)
    {
        var isRelease = message is Masked or MaskedChunk;
        Require(!isRelease || !hospital.IsForbidden, $"{hospital} releases an update although its policy is faulty.");
        if (FindReleasingJob(message) is { } job)
            CheckApproval(hospital, job, hospital.Officer.Events.Take(hospital.KnownEntries).ToList());
        Require(IsRecorded(message, hospital),
            $"{hospital} sends {message.GetType().Name}, but its release record lacks the entry.");
        var events = hospital.Journal.Events;
        var isWritten = message switch
        {
            Masked sent => events.OfType<MaskingEvent.MaskedReady>().Any(e => e.Message.Statement() == sent.Statement()),
            Consistency sent => events.OfType<MaskingEvent.SurvivorSetSigned>().Any(e => e.Session == sent.Session),
            UnmaskResponse sent => events.OfType<MaskingEvent.SharesReleased>().Any(e => e.Session == sent.Session),
            RoundProtocol.SumApplied applied => events.OfType<MaskingEvent.ModelKnown>().Any(e =>
                e.Round == applied.Id.Round + 1 && _updates[(applied.Id, hospital.Id)][0].Training == e.Training),
            _ => true,
        };
        Require(isWritten, $"Invariant 7: {hospital} sends {message.GetType().Name}, but its journal lacks the event.");
        if (message is not Masked masked)
            return;
        _masked.TryAdd((masked.Session, hospital.Id), masked.Vector);
        Require(_masked[(masked.Session, hospital.Id)] == masked.Vector, $"{hospital} masks twice in one session.");
    }

    private bool IsRecorded(IWireMessage message, HospitalNode hospital) => message switch
    {
        Masked masked => CountRecorded(hospital, _sessions[masked.Session]) > 0,
        SigningProtocol.ResultAnswered { Answer.Verdict: not ResultVerdict.Unsigned } signed =>
            ListRecorded(hospital, signed.Id.Job).Any(entry => entry.Kind == ReleaseKind.Signature),
        _ => true,
    };

    private static int CountRecorded(HospitalNode hospital, RoundId id) =>
        ListRecorded(hospital, id.Job).Count(entry => entry.Round == id.Round && entry.Attempt == id.Attempt);

    private static IEnumerable<ReleaseEntry> ListRecorded(HospitalNode hospital, string job) =>
        hospital.Releases.Entries.Where(entry => $"{entry.Study}.{entry.Job}" == job);

    private string? FindReleasingJob(IWireMessage message) => message switch
    {
        MaskedChunk chunk => _sessions[chunk.Session].Job,
        Masked or UnmaskResponse => _sessions[((FromHospital)message).Session].Job,
        _ => null,
    };

    // A trainer reads patients. The release itself is checked when it leaves.
    private void CheckPermit(HospitalNode hospital, JobTrainer.Train task)
    {
        var job = task.Offer.Id.Job;
        Require(task.Permit?.Job.IsGenuine(world.Identity.Roster) == true
            && task.Permit.Job.Job.Identity == task.Offer.Job.Identity,
            $"Invariant 10: {hospital} computes {job}, which nobody has signed.");
        _snapshots.TryAdd((job, hospital.Id), task.Permit.Snapshot);
        Require(hospital.Officer.Events.OfType<StudyEvent.JobBegun>().Count(begun => begun.Job == job) == 1,
            $"Invariant 10: {hospital} computes {job}, but its book does not say so once.");
    }

    /// <param name="book">The entries that the hospital's agent could know.</param>
    private void CheckApproval(HospitalNode hospital, string job, List<StudyEvent> book)
    {
        var plan = FindTerms(job);
        var decision = book.LastOrDefault(entry =>
            (entry as StudyEvent.StudyApproved)?.Study == plan.Study
                || (entry as StudyEvent.StudyRefused)?.Study == plan.Study);
        Require(decision is StudyEvent.StudyApproved,
            $"Invariant 10: {hospital} releases for {job} without an approved study.");
        Require(((StudyEvent.StudyApproved)decision).Snapshot == _snapshots[(job, hospital.Id)],
            $"Invariant 10: {hospital} releases for {job} after its snapshot was replaced.");
        var decided = book.OfType<StudyEvent.JobDecided>().Select(entry => entry.Job);
        var unasked = book.OfType<StudyEvent.JobBegun>().Select(entry => entry.Job).Except(decided)
            .Where(world.Scenario.IsUnplanned);
        var withoutNoise = unasked.Distinct()
            .Where(name => FindTerms(name).Study == plan.Study && !world.Scenario.Open(name).Job.HasNoise);
        Require(withoutNoise.Count() <= world.Scenario.Allowance,
            $"Invariant 10: {hospital} answers more unplanned jobs than its officer has allowed.");
    }

    private JobTerms FindTerms(string job) => world.Scenario.Jobs.Single(one => one.Terms.FullName == job).Terms;

    private RoundId FindAttempt(RoundSpec spec)
    {
        var job = _updates.First(pair => pair.Value[0].Training == spec.Training).Key.Id.Job;
        return new RoundId(job, (int)spec.Round, spec.Attempt);
    }

    private IEnumerable<T> FindEvents<T>(RoundId id) =>
        world.Database.Open(SupervisorMachine.NameJournal(id)).Events.OfType<T>();

    private bool IsOver(RoundId id) => _committed.GetValueOrDefault(id.Job)?.Count >= id.Round;

    private bool IsStored(Digest blob) => blob == default || world.Database.Find(blob) is not null;

    private void CheckCommit(RoundRecord record)
    {
        _committed.TryAdd(record.Id.Job, []);
        var rounds = _committed[record.Id.Job];
        Require(record.Id.Round == rounds.Count + 1, $"Invariant 2: {record.Id} is committed after {rounds.Count} rounds.");
        rounds.Add(record);
        var made = record.Included.Select(hospital => _updates.GetValueOrDefault((record.Id, hospital), [])).ToList();
        var sum = ListSums(made).FirstOrDefault(sum => Digest.Of(sum.Bytes) == record.Sum);
        Require(sum is not null, $"Invariant 2: {record.Id} is not the sum over {string.Join(", ", record.Included)}.");
        var next = sum.Round.Run.Fold(sum.Round, sum.Round.Code.Decode(sum.Bytes, record.Included.Length)!);
        Require(next.Weights.Hash == record.Model && next.Findings.Hash == record.Findings,
            $"Invariant 2: the state of {record.Id} does not follow from its sum.");
        var named = record.Included.Concat(record.Dropped.Select(dropout => dropout.Hospital)).Order();
        Require(named.SequenceEqual(sum.Round.Cohort), $"Invariant 2: {record.Id} does not name each hospital once.");
    }

    // A hospital that has restarted may have made several updates for one attempt, each with its own noise.
    private static List<Update> ListSums(List<List<Update>> made) =>
        made.Skip(1).Aggregate(made[0], (sums, next) => [.. from sum in sums from update in next select sum.Add(update)]);

    // Nobody lies in a simulation, and no ledger or database is restored from a copy.
    private static void CheckDropouts(ImmutableArray<Dropout> dropped)
    {
        foreach (var dropout in dropped)
        {
            var isAccused = dropout.Reason is DropReason.Malformed or DropReason.Failed or DropReason.Ahead
                || dropout.Number == PrivacyFaults.LedgerRollback
                || dropout.Detail.Contains(nameof(AbortCode.LedgerBehind), StringComparison.Ordinal);
            Require(!isAccused, $"An honest hospital is accused: {dropout}");
        }
    }

    private void CheckSurvivors(MaskingEvent.SurvivorSetSigned signed, HospitalNode hospital)
    {
        var masked = hospital.Journal.Events.OfType<MaskingEvent.MaskedReady>().Single(e => e.Session == signed.Session);
        if (masked.Spec.Noise.Kind != NoiseKind.None || world.Scenario.WithoutNoise != WithoutNoise.SameHospitals)
            return;
        Require(signed.Hospitals.SequenceEqual(world.Scenario.Hospitals),
            $"{hospital} signs a sum without noise that lacks a hospital of the study.");
    }

    private void CheckStart(string job, Journal journal)
    {
        var end = Ends[FindTerms(job).EarlierJob!];
        var submitted = journal.Events.OfType<SchedulerEvent.JobSubmitted>().Last(e => e.Job == job);
        Require(end.Stage == JobStage.Done || submitted.At >= end.At, $"Job {job} starts unasked from an unfinished model.");
    }

    private void CheckEnd(SchedulerEvent.JobEnded ended, Journal journal)
    {
        Ends.Add(ended.Job, ended);
        var run = world.Scenario.Open(ended.Job);
        var isTrue = ended.Stage switch
        {
            JobStage.Done => _committed.GetValueOrDefault(ended.Job)?.Count == run.Limits.MostRounds,
            JobStage.Aborted => journal.Events.LastOrDefault(@event =>
                (@event as SchedulerEvent.AbortAsked)?.Job == ended.Job
                || (@event as SchedulerEvent.JobSubmitted)?.Job == ended.Job) is SchedulerEvent.AbortAsked,
            _ => IsTrueReason(ended.Fault!.Number, run.Job),
        };
        Require(isTrue, $"Job {ended.Job} is {ended.Stage} for a false reason: {ended.Reason}");
        if (ended.Stage == JobStage.Done)
            _results[ended.Job] = ended.Result!.Value;
    }

    private bool IsTrueReason(FaultNumber reason, JobContext job)
    {
        var ledgers = world.Hospitals.Values.Select(hospital => hospital.Ledger.Ledger);
        var books = world.Hospitals.Values.Select(hospital => hospital.Officer.Events);
        var study = job.Terms.Study;
        if (reason == HospitalFaults.RoundsAbovePolicy)
            return job.ShortName == Scenario.Refused;
        if (reason == PrivacyFaults.BudgetExhausted)
            return ledgers.Any(ledger => ledger.Spent.Epsilon + job.Privacy.Epsilon > world.Scenario.Budget.Epsilon);
        if (reason == PrivacyFaults.GrantExhausted)
            return ledgers.Any(ledger => ledger.Grants.Any(grant => grant.Job == job.Name && grant.Left == 0));
        if (reason == StudyFaults.ApprovalRefused)
            return books.Any(book => book.OfType<StudyEvent.StudyRefused>().Any(refused => refused.Study == study));
        if (reason == StudyFaults.JobRunsOnce)
            return books.Any(book => CountSnapshots(book, study) > 1);
        if (reason == JobFaults.NoModelToStartFrom)
            return Ends.GetValueOrDefault(job.Terms.EarlierJob!)?.Stage != JobStage.Done;

        return world.HasHadFaults && reason.IsAnyOf(
            HubFaults.TooFewHospitals, HubFaults.HospitalRequired, SumFaults.SecaggTooFew,
            SumFaults.SecaggNotEnoughSignatures, SumFaults.SecaggLedgerConflict, SumFaults.SecaggModelChainBroken,
            StudyFaults.LedgerUnavailable, HospitalFaults.PolicyUnusable, HospitalFaults.StudyBookUnusable,
            JobFaults.SignerUnknown, JobFaults.ApprovalPending);
    }

    private static int CountSnapshots(List<StudyEvent> book, string study) => book.OfType<StudyEvent.StudyApproved>()
        .Where(approval => approval.Study == study).DistinctBy(approval => approval.Snapshot).Count();

    /// <summary>A clear update, or a sum of such updates.</summary>
    private sealed record Update(RoundTask Round, byte[] Bytes)
    {
        public Digest Training => Round.Run.Hash;

        public Update Add(Update other)
        {
            var (sum, size) = (new byte[Bytes.Length], Round.Code.RingBits / 8);
            for (var at = 0; at < sum.Length; at += size)
            {
                var word = BitConverter.GetBytes(unchecked(ReadWord(at, size) + other.ReadWord(at, size)));
                word.AsSpan(0, size).CopyTo(sum.AsSpan(at));
            }
            return this with { Bytes = sum };
        }

        private ulong ReadWord(int at, int size) => size == sizeof(uint)
            ? BinaryPrimitives.ReadUInt32LittleEndian(Bytes.AsSpan(at))
            : BinaryPrimitives.ReadUInt64LittleEndian(Bytes.AsSpan(at));
    }
}
