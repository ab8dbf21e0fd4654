using System.Collections.Immutable;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Releases;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.Messages.WitnessProtocol;

namespace FedActors.Hospital.Site;

/// <summary>
/// Detects that a hospital's disk was rolled back (invariant 7). It signs the heads of two hash chains, the study log
/// and the release record, and compares the chains with each head that a witness (the hub or another hospital) sends
/// back. If a chain lacks such a head, the node is marked as restored, which ends all approvals. It also acts as a
/// witness for other hospitals. An instance serves one start of the node. Its methods block on the disk, so only the
/// agent's workers call them. Thread-safe.
/// </summary>
/// <param name="site">It has studies and a release record.</param>
/// <param name="remembered">The other hospitals' heads, as <see cref="Save"/> got them last.</param>
public sealed class RollbackDetector(
    HospitalSite site, IHashChain studyLog, IHashChain releases, ImmutableArray<RecordHead> remembered,
    Action<Effect.Log> log)
{
    /// <summary>Agent → worker. Calls <see cref="Exchange"/>.</summary>
    public sealed record Turn(HeadsShown? Shown);

    /// <summary>Worker → agent.</summary>
    public sealed record Exchanged(HeadsRemembered Answer);

    private readonly Lock _gate = new();
    private readonly Digest _runId = GenerateRunId(site);
    private readonly List<RecordHead> _uncheckedHeads = [];                          // until the records can be used
    private RecordWitness _peerHeads = RecordWitness.Empty.Remember(remembered);
    private RecordWitness _headsAtHub = RecordWitness.Empty;
    private RecordHead? _lastSignedHead;
    private RecordHead? _announcedHead;
    private RecordHead? _lastGap;
    private bool _isUnsaved;
    private volatile bool _hasReceivedAllHeads;
    private volatile Fault? _problem;

    /// <summary>Stores the other hospitals' heads. It returns false if it cannot.</summary>
    public Func<ImmutableArray<RecordHead>, bool> Save { get; init; } = _ => true;

    /// <summary>Hears how many entries of the study log the hub has stored.</summary>
    public Action<long> OnWitnessed { get; init; } = _ => { };

    /// <summary>Whether the hub has shown all heads since this start.</summary>
    public bool HasReceivedAllHeads => _hasReceivedAllHeads;

    /// <summary>Why the records cannot be compared or marked; null if they can. Nothing leaves meanwhile.</summary>
    public Fault? Problem => _problem;

    private IStoredStudyLog StudyLog => site.Studies!.StudyLog;

    private DateTimeOffset Now => site.Studies!.Clock.GetUtcNow();

    /// <summary>Takes the hub's heads, and gives the answer. It never throws because of the disk.</summary>
    /// <param name="shown">Null to announce the newest head unasked.</param>
    public Exchanged Exchange(HeadsShown? shown)
    {
        using var scope = _gate.EnterScope();
        if (shown is not null)
        {
            AcceptHeads(shown.Heads);
            _headsAtHub = RecordWitness.Empty.Remember(shown.Heads.Take(RecordWitness.MaxHeads));
        }
        var localHead = TrySign();
        _hasReceivedAllHeads |= shown?.Complete == _runId;
        if (localHead is not null
            && _headsAtHub.GetHeads(site.Hospital).Exists(head => head.StudyLog == localHead.StudyLog))
            OnWitnessed(localHead.StudyLog.Entries);
        // A job adds releases in each round. If each answer named them, the hub would show the new head to the other
        // hospitals, and these would answer with theirs, without end. So an answer repeats the last own head,
        // unless the study log has changed, or the hospital announces its head unasked.
        if (shown is null || localHead?.StudyLog != _announcedHead?.StudyLog)
            _announcedHead = localHead;
        var heads = _peerHeads.ListAll().Where(_headsAtHub.Lacks).Prepend(_announcedHead).OfType<RecordHead>();
        var waiting = _hasReceivedAllHeads ? default : _runId;
        return new Exchanged(new HeadsRemembered(site.Hospital, waiting, [.. heads.Take(RecordWitness.MaxHeads)]));
    }

    /// <summary>Takes the heads in the envelopes of a key generation, before that key generation serves any
    /// sum.</summary>
    /// <inheritdoc cref="RequireCompared" path="/exception"/>
    public RecordHead Receive(ImmutableArray<KeyEnvelope> envelopes)
    {
        using var scope = _gate.EnterScope();
        foreach (var envelope in envelopes)
            AcceptHeads(envelope.Heads.Take(RecordWitness.MaxRuns + 1));
        return Sign();
    }

    /// <summary>The heads for the envelope to one member of a key generation.</summary>
    /// <param name="localHead">As <see cref="Sign"/> has returned it.</param>
    /// <param name="members">Sorted.</param>
    public ImmutableArray<RecordHead> ListHeadsFor(
        RecordHead localHead, HospitalId receiver, ImmutableArray<HospitalId> members)
    {
        using var scope = _gate.EnterScope();
        var receiverHeads = LedgerWitness.ListWatchedHospitals(site.Hospital, members).Contains(receiver)
            ? _peerHeads.GetHeads(receiver)
            : [];
        return LedgerWitness.ListWatchedHospitals(receiver, members).Contains(site.Hospital)
            ? [localHead, .. receiverHeads]
            : [.. receiverHeads];
    }

    /// <summary>Compares the records with the heads that a fault of the disk has left unchecked.</summary>
    /// <returns>The newest head; null before the first.</returns>
    /// <exception cref="FaultException">The records cannot be read, or the restore cannot be written.</exception>
    public RecordHead? RequireCompared()
    {
        using var scope = _gate.EnterScope();
        return _uncheckedHeads.Count > 0 ? Sign() : _lastSignedHead;
    }

    /// <summary>The head of the records as they are now.</summary>
    /// <inheritdoc cref="RequireCompared" path="/exception"/>
    public RecordHead Sign()
    {
        using var scope = _gate.EnterScope();
        try
        {
            var head = CompareAndSign();
            _problem = null;
            return head;
        }
        catch (FaultException e)
        {
            if (_problem?.Number != e.Faults[0].Number)
                log(new Effect.Log(Severity.Error,
                    "Nothing can leave this hospital until the records can be compared with their witnesses: {Fault}",
                        [e.Faults[0]]));
            _problem = e.Faults[0];
            throw;
        }
    }

    private static Digest GenerateRunId(HospitalSite site)
    {
        Span<byte> bytes = stackalloc byte[Digest.Size];
        site.Security.Random.Fill(bytes);
        return new Digest(bytes);
    }

    private RecordHead? TrySign()
    {
        try
        {
            return Sign();
        }
        catch (FaultException)
        {
            return null;
        }
    }

    // A former key may be stolen. So only the present key's heads count, or a thief could end all approvals.
    private void AcceptHeads(IEnumerable<RecordHead> heads)
    {
        var headsByIsLocal = heads.Take(RecordWitness.MaxHeads).ToLookup(head => head.Hospital == site.Hospital);
        foreach (var head in headsByIsLocal[true].Where(head => !_uncheckedHeads.Exists(head.HasSameEnds)))
        {
            if (_uncheckedHeads.Count < RecordWitness.MaxHeads && head.IsSignedBy(site.Security.Key.Public))
                _uncheckedHeads.Add(head);
        }

        var newHeads =
            _peerHeads.SelectNewVerifiedHeads(headsByIsLocal[false], site.WithCurrentRoster().Security.Roster);
        _peerHeads = _peerHeads.Remember(newHeads);
        if (_isUnsaved || !newHeads.IsEmpty)
            _isUnsaved = !Save(_peerHeads.ListAll());
    }

    // Files can also be replaced under a running node. So the last head of this run is always among the witnesses'.
    private RecordHead CompareAndSign()
    {
        var studyLogLinks = studyLog.ReadLinks();
        var releaseLinks = releases.ReadLinks();
        var state = StudyLog.Read();
        var lostHead = _uncheckedHeads.Append(_lastSignedHead).OfType<RecordHead>()
            .Where(head => !head.StudyLog.IsIn(studyLogLinks) || !head.Releases.IsIn(releaseLinks))
            .Where(head => !state.IsKnownLoss(head)).MaxBy(head => head.Rank());
        if (lostHead is not null)
        {
            MarkRestored(lostHead, state, releaseLinks.Count);
            return CompareAndSign();
        }

        _uncheckedHeads.Clear();
        var head = new RecordHead(
            site.Hospital, _runId, state.Restore?.Generation
                ?? 0, Now, ChainHead.Of(studyLogLinks), ChainHead.Of(releaseLinks))
        {
            Decisions = state.Decisions,
            RulesAt = state.Rules.LastOrDefault()?.At ?? default,
            Left = state.ListRefusedStudies(),
        };
        if (_lastSignedHead?.HasSameEnds(head) != true)
            _lastSignedHead = head.SignedBy(site.Security.Key);
        return _lastSignedHead!;
    }

    // Records the gap before the restore. After a crash between the two writes, the rollback is then detected again.
    private void MarkRestored(RecordHead lostHead, StudyLog state, int releasedEntries)
    {
        var lacksRules = lostHead.RulesAt != default && !state.Rules.Exists(rules => rules.At == lostHead.RulesAt);
        var loss = new RollbackLoss(lostHead, state.Decisions, releasedEntries, lacksRules);
        if (!ReferenceEquals(_lastGap, lostHead))
            site.ReleaseRecord!.Append(ReleaseEntry.DescribeGap(loss.Describe()));
        _lastGap = lostHead;
        StudyLog.Write(current =>
        {
            var jobs = current.Studies.SelectMany(study => study.Jobs).Select(job => job.Name);
            var finished = jobs.Where(job => site.Store.Read(job, JobFileKind.Result) is not null);
            // The ledger detects its rollbacks separately. Only carry over a reconciliation that an earlier restore
            // requires.
            return new StudyEvent.Restored(Now, BackupAt: null, current.Restore?.LedgerRecord, [.. finished])
            {
                Generation = current.ChooseGeneration(Now, lostHead.Generation),
                Loss = loss,
            };
        });
        log(new Effect.Log(Severity.Error, "{Fault}", [StudyLog.Read().CreateRollbackFault(loss)]));
        site.Studies!.OnEnded();
    }
}
