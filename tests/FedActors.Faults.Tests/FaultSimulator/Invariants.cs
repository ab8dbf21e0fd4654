using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using FedActors.Core.Faults;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Releases;
using FedActors.Hospital.Site;
using FedActors.Hospital.Steps;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Faults;
using FedActors.Hub.RoundSupervisors;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>
/// What must hold at every moment, whatever the faults. The checks see only disks, messages and the hospitals' clear
/// updates. They ask no machine.
/// <list type="bullet">
/// <item>Invariant 2: a hospital folds only the integer sum over exactly the hospitals that the sum names, even if the
/// hub lies. All hospitals of a job sign the same result.</item>
/// <item>The hub sees no key, vector, sum, state or result, and no unkeyed hash of one.</item>
/// <item>No masks cover two vectors. No hospital signs two lists of survivors. The hub never gets enough shares of both
/// secrets of a hospital.</item>
/// <item>Invariant 3: a ledger is charged before anything leaves, never decreases, and stays within its limit.</item>
/// <item>Invariant 7: nothing acknowledged is lost. A sum and its offer are saved before they are sent. A hospital
/// releases nothing from an <see cref="OldDisk"/> that a witness can reveal, until its officer has decided again.
/// </item>
/// <item>Invariant 10: a hospital answers only a job that a named person signed, within a study that it
/// approved. A job of an amendment waits for the approval of that version, and no old version returns.</item>
/// <item>No hospital lets a researcher read a result or its progress before each reviewing officer with patients in it
/// has accepted it. The hub's metrics count no round of such a hospital.</item>
/// <item>The release record has one entry for each update and each signature, before they leave.</item>
/// <item>The leading hub sends nothing to a hospital that its journal has suspended.</item>
/// <item>A node that has resigned neither claims, writes nor answers. No command runs after its operator has given up.
/// <see cref="Cluster"/>, <see cref="SimulatedLeader"/> and <see cref="SimulatedGateway"/> check this.</item>
/// <item>The sessions lose no message, and keep the order: see <see cref="Deliveries"/>. No hospital returns to a
/// former leader. After the faults, all hospitals are attached to the one node that may write.</item>
/// </list>
/// </summary>
internal sealed class Invariants(FaultSimulator world)
{
    private readonly Dictionary<(string Job, int Round, HospitalId Hospital), List<Update>> _updates = [];
    private readonly Dictionary<(RoundId Id, HospitalId Hospital), int> _releases = [];
    private readonly Dictionary<string, List<FederationEvent.RoundCommitted>> _committed = [];
    private readonly Dictionary<RoundId, RoundOffer> _offers = [];
    private readonly Dictionary<HospitalId, PrivacyBudget> _spent = [];
    private readonly Dictionary<(string Job, HospitalId Hospital), Digest> _snapshots = [];
    private readonly Dictionary<(Digest View, HospitalId Hospital), ByteString> _uploads = [];
    private readonly Dictionary<(RoundId Id, HospitalId Hospital), ImmutableArray<ByteString>> _shares = [];
    private readonly Dictionary<string, ReleasedResult> _released = [];
    private readonly HashSet<(string Job, HospitalId Folder, HospitalId Part)> _folded = [];
    private readonly HashSet<HospitalId> _suspended = [];

    public HubView HubView { get; } = new();

    public HashSet<string> Submitted { get; } = [];

    /// <summary>The bytes of each <c>result.json</c> that a hospital has signed.</summary>
    public Dictionary<string, ImmutableArray<byte>> Results { get; } = [];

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
            Require(hospital.RunningScripts <= 1, "Two programs train at the same time.");
            _spent[hospital.Id] = spent;
        }
        foreach (var (job, rounds) in _committed.Where(pair => !_released.ContainsKey(pair.Key)))
            Require(rounds.Count == 0 || IsStored(rounds[^1].Sum.Vector.Words), $"Invariant 7: {job} has lost a sum.");
        Require(_released.Values.All(result => IsStored(result.Result.Content) && IsStored(result.Model)),
            "Invariant 7: the database lacks the result of a job that is done.");
    }

    /// <summary>A trainer has answered.</summary>
    /// <param name="update">Null if the hospital has kept its vector from an earlier attempt.</param>
    /// <param name="charges">How many charges the ledger has stored for it.</param>
    public void CheckUpdate(HospitalNode hospital, StepExecutor.RunStep task, byte[]? update, int charges)
    {
        var id = task.Offer.Id;
        var job = task.Round.Run.Context;
        var price = task.Round.Step.Noise?.Parts ?? 0;
        Require(charges == price, $"Invariant 3: {hospital} made an update for {id} with {charges} charges.");
        Require(update is not null || !job.HasNoise, $"{hospital} sends old noise for {id}.");
        Require(job.ShortName != Scenario.Refused || world.Liar.HasLied,
            $"{hospital} paid for a job that a required hospital refuses.");
        CheckPermit(hospital, task);

        var releases = _releases[(id, hospital.Id)] = _releases.GetValueOrDefault((id, hospital.Id)) + 1;
        Require(CountRecorded(hospital, id) == releases,
            $"The release record of {hospital} does not list each update for {id} once.");
        if (update is null)
            return;
        _updates.TryAdd((id.Job, id.Round, hospital.Id), []);
        var updates = _updates[(id.Job, id.Round, hospital.Id)];
        Require(job.HasNoise || updates.TrueForAll(other => other.Round.State.Hash == task.Round.State.Hash),
            $"{hospital} answers round {id.Round} for two states.");
        updates.Add(new Update(id.Attempt, task.Round, [.. update]));
        HubView.NoteSecret($"a vector of {hospital}", update);
    }

    /// <summary>A sum has passed a hospital's check.</summary>
    public void CheckUpdate(HospitalNode hospital, JobHistory before, SealedSum sum, JobHistory? next)
    {
        var id = sum.Offer.Id;
        var made = sum.ListHospitals().Select(one => ListUpdates(id, one)).ToList();
        var truth = ListSums(made).Find(total => before.Update(sum, total.Bytes)?.State.Hash == next?.State.Hash);
        Require(truth is not null && next is not null,
            $"Invariant 2: {hospital} folds something else than the sum of {id} over its hospitals.");
        Require(truth.Round.State.Hash == before.State.Hash, $"Invariant 2: {hospital} folds {id} into another state.");
        Require(sum.Offer.IsGuarded || sum.Contributions.Length == sum.Offer.Invited.Length,
            $"Invariant 2: {hospital} folds a direct sum that lacks a hospital.");
        var needsAll = !before.Run.Context.HasNoise && world.Scenario.NeedsAll;
        Require(!needsAll || sum.ListHospitals().SequenceEqual(world.Scenario.Hospitals),
            $"{hospital} folds a sum without differential privacy that lacks a hospital of the study.");

        _folded.UnionWith(sum.ListHospitals().Select(part => (id.Job, hospital.Id, part)));
        HubView.NoteSecret($"the sum of {id}", truth.Bytes);
        HubView.NoteHash($"the state after {id}", next.State.Hash);
        HubView.NoteSecret($"the model after {id}", next.State.Weights.ToBytes().AsSpan());
    }

    /// <summary>A hospital has signed a result.</summary>
    public void CheckResult(string job, ImmutableArray<byte> result)
    {
        Results.TryAdd(job, result);
        HubView.NoteSecret($"the result of {job}", result.AsSpan());
        var isSame = Results[job].SequenceEqual(result);
        world.Time.After(TimeSpan.Zero, () => Require(isSame, $"Invariant 2: {job} has two signed results."));
    }

    /// <summary>An event is about to reach the disk.</summary>
    public void CheckEvent(object @event, Journal journal)
    {
        switch (@event)
        {
            case FederationEvent.OfferMade { Offer: var offer }:
                _offers[offer.Id] = offer;
                break;
            case FederationEvent.RoundCommitted committed:
                CheckCommit(committed);
                CheckDropouts(committed.Record.Dropped);
                break;
            case FederationEvent.AttemptFailed failed:
                Failures.Add(failed);
                var isFalse = failed.Number.IsAnyOf(
                    SumFaults.SecaggLedgerBehind, SumFaults.SecaggBadSum, JobFaults.JobFailed, FileFaults.BlobDamaged);
                Require(!isFalse || world.Liar.HasLied, $"{failed.Id} failed for a false reason: {failed.Reason}");
                _committed.GetValueOrDefault(failed.Id.Job)?.RemoveAll(round => round.Record.Id == failed.Id);
                CheckDropouts(failed.Dropped);
                break;
            case FederationEvent.ResultReleased released:
                CheckRelease(journal.Events.OfType<FederationEvent.JobOpened>().Single().Job, released.Result);
                break;
            case SchedulerEvent.JobSubmitted submitted:
                Submitted.Add(submitted.Job);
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

    /// <summary>The gateway or a connection has logged a warning. Nobody forges a signature in a simulation.</summary>
    public void CheckWarningOfSession(string text)
    {
        Require(world.HasHadFaults, $"A session has trouble without a fault: {text}");
        Require(!text.Contains("claiming to be from", StringComparison.Ordinal),
            $"An honest message is refused: {text}");
    }

    /// <summary>The last fault is long ago.</summary>
    public void CheckConnected()
    {
        var hub = world.Cluster.Chosen;
        Require(hub is { Root: not null, MayWrite: true }, $"{hub} has the turn, but does not lead.");
        foreach (var hospital in world.Scenario.Hospitals.Where(hospital => hospital != world.Accomplice.Revoked))
        {
            Require(hub.Lead!.IsAttached(hospital), $"{hospital} does not return to its hub.");
            hub.Lead.Down[hospital].CheckNoneIsStuck();
            hub.Lead.Up[hospital].CheckNoneIsStuck();
        }
    }

    /// <summary>A message is about to leave the hub, before any lie.</summary>
    public void CheckHubMessage(IWireMessage message)
    {
        if (message is RoundProtocol.Offered offered)
            Require(_offers.ContainsKey(offered.Id), $"Invariant 7: {offered.Id} is offered, but not in the journal.");
        if (message is not RoundProtocol.Survivors survivors)
            return;
        var journal = world.Database.Open(SupervisorMachine.NameJournal(_offers[survivors.Id]));
        var written = journal.Events.OfType<RoundEvent.SurvivorsFixed>().ToList();
        Require(written is [var only] && only.Sum.ListHospitals().SequenceEqual(survivors.Hospitals),
            "Invariant 7: the hub announces a survivor set that is not the one in its journal.");
    }

    /// <summary>A message is about to leave a hospital.</summary>
    public void CheckHospitalMessage(IWireMessage message, HospitalNode hospital)
    {
        if (message is RoundProtocol.Upload or RoundProtocol.Deal or RoundProtocol.UnmaskResponse)
        {
            var id = ((IRoundMessage)message).Id;
            Require(!hospital.IsForbidden, $"{hospital} releases an update although its policy is faulty.");
            Require(CountRecorded(hospital, id) > 0, $"{hospital} answers {id}, but its release record has no entry.");
            Require(
                hospital.Store.Read(id.Job, JobFileKind.Keys) is not null,
                $"{hospital} answers {id} without key file.");
            CheckApproval(hospital, id.Job, hospital.Officer.Events.Take(hospital.KnownEntries).ToList());
            world.OldDisk.CheckRelease(hospital, _offers.GetValueOrDefault(id)?.Invited ?? []);
        }
        switch (message)
        {
            case RoundProtocol.Upload upload:
                _uploads.TryAdd((upload.View, hospital.Id), upload.Vector.Tag);
                Require(
                    _uploads[(upload.View, hospital.Id)] == upload.Vector.Tag, $"{hospital} masks twice for a view.");
                break;
            case RoundProtocol.UnmaskResponse response:
                _shares.TryAdd((response.Id, hospital.Id), response.Shares);
                Require(_shares[(response.Id, hospital.Id)].SequenceEqual(response.Shares),
                    $"{hospital} releases two sets of shares for {response.Id}.");
                break;
            case ResultProtocol.Released released:
                CheckReview(hospital, released.Id.Job);
                world.OldDisk.CheckRelease(hospital, partners: []);
                break;
            case RoundProtocol.Reported reported:
                CheckReview(hospital, reported.Id.Job);
                break;
            case ResultProtocol.ResultAnswered answered:
                Require(ListRecorded(hospital, answered.Id.Job).Any(entry => entry.Kind == ReleaseKind.Signature),
                    $"{hospital} signs a result, but its release record lacks the entry.");
                break;
        }
    }

    private void CheckReview(HospitalNode sender, string job)
    {
        foreach (var reviewer in world.Scenario.Reviewers.Where(one => _folded.Contains((job, sender.Id, one))))
            Require(world.Hospitals[reviewer].Officer.Events.OfType<StudyEvent.ResultAccepted>().Any(
                seen => seen.Job == job),
                $"{sender} opens {job} to its researcher before the officer of {reviewer} has seen the result.");
    }

    private static int CountRecorded(HospitalNode hospital, RoundId id) =>
        ListRecorded(hospital, id.Job)
            .Count(entry => entry.Kind == ReleaseKind.Vector && entry.Round == id.Round && entry.Attempt == id.Attempt);

    private static IEnumerable<ReleaseEntry> ListRecorded(HospitalNode hospital, string job) =>
        hospital.Releases.Entries.Concat(hospital.LostReleases).Where(entry => $"{entry.Study}.{entry.Job}" == job);

    // A trainer reads patients. The release itself is checked when it leaves.
    private void CheckPermit(HospitalNode hospital, StepExecutor.RunStep task)
    {
        var job = task.Offer.Id.Job;
        Require(task.Authorization.SignedJob.HasValidSignature(world.Identity.Roster)
            && task.Authorization.SignedJob.Compiled.Identity == task.Round.Run.Compiled.Identity,
            $"Invariant 10: {hospital} computes {job}, which nobody has signed.");
        _snapshots.TryAdd((job, hospital.Id), task.Authorization.Snapshot);
        Require(hospital.Officer.Events.OfType<StudyEvent.JobBegun>().Count(begun => begun.Job == job) == 1,
            $"Invariant 10: {hospital} computes {job}, but its book does not say so once.");
    }

    /// <param name="studyLog">The entries that the hospital's agent could know.</param>
    private void CheckApproval(HospitalNode hospital, string job, List<StudyEvent> studyLog)
    {
        var plan = FindTerms(job);
        var decision = studyLog.LastOrDefault(entry => entry is StudyEvent.Restored
            || (entry as StudyEvent.StudyApproved)?.Study == plan.Study
            || (entry as StudyEvent.StudyRefused)?.Study == plan.Study);
        Require(decision is StudyEvent.StudyApproved,
            $"Invariant 10: {hospital} releases for {job} without an approved study.");
        Require(((StudyEvent.StudyApproved)decision).Snapshot == _snapshots[(job, hospital.Id)],
            $"Invariant 10: {hospital} releases for {job} after its snapshot was replaced.");
        var versions = studyLog.OfType<StudyEvent.StudyReceived>().Select(entry => entry.Study.Plan)
            .Where(study => study.Name == plan.Study).Select(study => study.Version).ToList();
        Require(versions.SequenceEqual(versions.Distinct().Order()), $"An old version has returned at {hospital}.");
        if (((StudyEvent.StudyApproved)decision).Version > 1)
            return;
        var decided = studyLog.OfType<StudyEvent.JobDecided>().Select(entry => entry.Job);
        var unasked = studyLog.OfType<StudyEvent.JobBegun>().Select(entry => entry.Job).Except(decided)
            .Where(world.Scenario.IsUnplanned);
        var counts = unasked.Distinct().Where(name => FindTerms(name).Study == plan.Study)
            .CountBy(name => world.Scenario.Open(name).Context.HasNoise);
        Require(counts.All(count => count.Value <= world.Scenario.Allowance),
            $"Invariant 10: {hospital} answers more unplanned jobs than its officer has allowed.");
    }

    private JobTerms FindTerms(string job) => world.Scenario.Jobs.Single(one => one.Terms.FullName == job).Terms;

    private bool IsStored(Payload payload) =>
        payload.IsInMemory || world.Database.Find(payload.FileHash!.Value) is not null;

    private void CheckCommit(FederationEvent.RoundCommitted committed)
    {
        var record = committed.Record;
        _committed.TryAdd(record.Id.Job, []);
        var rounds = _committed[record.Id.Job];
        Require(record.Id.Round == rounds.Count + 1,
            $"Invariant 2: {record.Id} is committed after {rounds.Count} rounds.");
        rounds.Add(committed);

        var named = record.Included.Concat(record.Dropped.Select(dropout => dropout.Hospital)).Order();
        Require(named.SequenceEqual(committed.Sum.Offer.Participants),
            $"Invariant 2: {record.Id} does not name each hospital once.");
    }

    private void CheckRelease(string job, ReleasedResult result)
    {
        _released[job] = result;
        Require(result.List(agrees: false).IsEmpty || world.Liar.HasLied, $"Honest hospitals disagree about {job}.");
        Require(world.HasHadFaults || result.List(agrees: true).SequenceEqual(result.Hospitals),
            "A hospital has not signed, without a fault.");
        Require(world.Open(result)?.Result?.SequenceEqual(Results[job]) == true,
            $"The researcher cannot read the result of {job}.");
    }

    // Without noise, a hospital computes one vector for all attempts at a round.
    private List<Update> ListUpdates(RoundId id, HospitalId hospital)
    {
        var updates = _updates.GetValueOrDefault((id.Job, id.Round, hospital), []);
        if (updates is [{ Round.Run.Context.HasNoise: true }, ..])
            return updates.FindAll(update => update.Attempt == id.Attempt);
        return [.. updates.Where(update => update.Attempt <= id.Attempt).DistinctBy(update => Digest.Of(update.Bytes))];
    }

    // A hospital that has restarted may have made several updates for one attempt, each with its own noise.
    private static List<Update> ListSums(List<List<Update>> made) =>
        made.Skip(1)
            .Aggregate(made[0], (sums, next) => [.. from sum in sums from update in next select sum.Add(update)]);

    // No hospital lies in a simulation, and no ledger or database is restored from a copy.
    private void CheckDropouts(ImmutableArray<Dropout> dropped)
    {
        foreach (var dropout in dropped)
        {
            var isAccused = dropout.Reason is DropReason.Malformed or DropReason.Ahead or DropReason.Rejected
                || dropout.Number == PrivacyFaults.LedgerRollback || dropout.Number == SumFaults.SecaggLedgerBehind;
            Require(!isAccused || world.Liar.HasLied, $"An honest hospital is accused: {dropout}");
        }
    }

    private void CheckEnd(SchedulerEvent.JobEnded ended, Journal journal)
    {
        Ends.Add(ended.Job, ended);
        var run = world.Scenario.Open(ended.Job);
        var isTrue = ended.Stage switch
        {
            JobStage.Done => HasAllRounds(ended.Job, run),
            JobStage.Aborted => journal.Events.LastOrDefault(@event =>
                (@event as SchedulerEvent.AbortAsked)?.Job == ended.Job
                || (@event as SchedulerEvent.JobSubmitted)?.Job == ended.Job) is SchedulerEvent.AbortAsked,
            _ => world.Liar.HasLied || IsTrueReason(ended.Fault!.Number, run.Context),
        };
        Require(isTrue, $"Job {ended.Job} is {ended.Stage} for a false reason: {ended.Reason}");
    }

    private bool HasAllRounds(string job, AnalysisRun run)
    {
        var rounds = _committed.GetValueOrDefault(job, []);
        if (!rounds.Exists(round => round.Sum.Offer.EndsStage))
            return rounds.Count == run.Limits.MaxRounds;
        return world.Liar.HasLied || IsTrueReason(PrivacyFaults.GrantExhausted, run.Context);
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
            return ledgers.Any(ledger =>
                ledger.Grants.Any(grant => grant.Job == job.Name && grant.RemainingReleases == 0));
        // The disk has lost the withdrawal. Or the hospital had signed the result, and now takes the job for done.
        if (world.OldDisk.HasLost && reason.IsAnyOf(StudyFaults.ApprovalRefused, StudyFaults.JobRunsOnce))
            return true;
        if (reason == StudyFaults.ApprovalRefused)
            return books.Any(
                studyLog => studyLog.OfType<StudyEvent.StudyRefused>().Any(refused => refused.Study == study));
        if (reason == StudyFaults.JobRunsOnce)
            return books.Any(book => CountSnapshots(book, study) > 1);
        if (reason == JobFaults.NoModelToStartFrom)
            return Ends.GetValueOrDefault(job.Terms.EarlierJob!)?.Stage != JobStage.Done;
        // After faults, only absent hospitals may have released the earlier result. The operator submits again later.
        if (reason == SumFaults.SecaggStartUnknown)
            return job.Terms.EarlierJob is { } earlier && world.Hospitals.Values.Any(one => one.HoldsBack(earlier));

        return world.HasHadFaults && reason.IsAnyOf(
            JobFaults.TooFewHospitals, HubFaults.HospitalRequired, SumFaults.SecaggTooFew,
            SumFaults.SecaggSecretsLost, SumFaults.ResultHeld, HubFaults.DirectAttemptLost,
            StudyFaults.LedgerUnavailable, HospitalFaults.StudyLogUnusable, JobFaults.SignerUnknown);
    }

    private static int CountSnapshots(List<StudyEvent> studyLog, string study) =>
        studyLog.OfType<StudyEvent.StudyApproved>()
        .Where(approval => approval.Study == study).DistinctBy(approval => approval.Snapshot).Count();

    /// <summary>A clear update, or a sum of such updates.</summary>
    private sealed record Update(int Attempt, RoundTask Round, byte[] Bytes)
    {
        public Update Add(Update other)
        {
            var (sum, size) = (new byte[Bytes.Length], Round.Encoding.RingBits / 8);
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
