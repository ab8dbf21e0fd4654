using System.Collections.Immutable;
using FedActors.Hub.RoundSupervisors;
using FedActors.Hub.Services;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using static FedActors.Protocol.Messages.ResultProtocol;

namespace FedActors.Hub.Coordinators;

/// <summary>
/// The hub's side of the <see cref="ResultProtocol"/>: one hospital proposes the result, all compare and sign it, and
/// those that agree release it. The hub sees only who agrees. Nothing is journaled here, because the hospitals simply
/// sign the same result again after a restart.
/// </summary>
/// <param name="id">The attempt after the last round.</param>
/// <param name="signers">The hospitals that are in at least one sum, sorted.</param>
/// <param name="signatureThreshold">As <see cref="Thresholds.SignatureThreshold"/>, for the last round.</param>
internal sealed class ResultAgreement(
    RoundId id, GenerationName generation, ImmutableArray<HospitalId> signers, int signatureThreshold, RunningJob job,
    HubContext hub, ReactionBuilder effects)
{
    // A hospital may have to catch up before it signs. That takes longer than a phase of a round.
    private static readonly TimeSpan MinWait = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan OfficerPollInterval = TimeSpan.FromSeconds(5);

    private readonly TimeSpan _stepTimeout = job.Terms.PhaseDeadline > MinWait ? job.Terms.PhaseDeadline : MinWait;
    private readonly ImmutableArray<HospitalId> _asked = job.Revisions.ChooseSigners(signers, signatureThreshold);
    private readonly SortedDictionary<HospitalId, SealedVerdict> _verdicts = [];
    private readonly SortedDictionary<HospitalId, ImmutableArray<WrappedKey>> _wrappedKeys = [];
    private readonly SortedDictionary<HospitalId, Dropout> _dropouts = [];

    // The hospitals that hold the result for their officer's review, and when each last said so.
    private readonly Dictionary<HospitalId, DateTimeOffset> _held = [];

    // The hospitals whose officer has decided since the hub last asked them.
    private readonly HashSet<HospitalId> _decided = [];
    private Queue<HospitalId> _proposers = [];
    private PendingHospitals _pending = null!;
    private Step _step;
    private SealedResult? _result;
    private Digest _resultHash;
    private HospitalId _modelSender;
    private Payload? _model;
    private bool _wasDisputed;

    private enum Step { Proposing, Signing, Releasing }

    public DateTimeOffset OpenedAt { get; private set; }

    /// <summary>Null until the hospitals have released the result.</summary>
    public ReleasedResult? Released { get; private set; }

    /// <summary>Null unless there will be no result in this attempt.</summary>
    public SupervisionProtocol.RoundFailed? Failure { get; private set; }

    /// <summary>Whether a hospital could sign after a new key generation.</summary>
    public bool WantsKeys { get; private set; }

    private IEnumerable<HospitalId> Agreeing =>
        _verdicts.Values.Where(verdict => verdict.Agrees).Select(verdict => verdict.Hospital);

    public void Begin(DateTimeOffset now)
    {
        OpenedAt = now;
        _proposers = new(_asked.Intersect(generation.Members));
        AskNextProposer(now);
    }

    public RoundStatus Describe() => new(
        id, RoundPhase.Signing, OpenedAt, _pending.Deadline, signers, [.. _verdicts.Keys], [.. _dropouts.Values]);

    /// <summary>Takes an answer of a hospital, or the message of a timer.</summary>
    public void Receive(object input, DateTimeOffset now)
    {
        switch (input)
        {
            case IRoundAnswer answer when answer.Id == id && _pending.Awaited.Contains(answer.Hospital):
                OnAnswer(answer, now);
                break;
            case Signal.Undelivered { Message: ResultRequested or ResultOffered or ReleaseRequested } lost
                when _pending.Awaited.Contains(lost.Hospital):
                _pending.DropAbsent(lost.Hospital);
                break;
            case PendingHospitals.Tick when _pending.AwaitsOnlyGone:
            case PendingHospitals.Due when !_pending.TryExtend(now):
                _pending.DropSilent();
                break;
            case PendingHospitals.Tick:
                AskOfficersAgain(now);
                break;
            case JobProtocol.OfficerDecided decided:
                OnOfficerDecided(decided.Hospital);
                break;
        }
        if (_pending.Awaited.Count == 0)
            AdvanceStep(now);
    }

    /// <summary>Stops the timers.</summary>
    public void Cancel() => _pending?.End();

    private void OnAnswer(IRoundAnswer answer, DateTimeOffset now)
    {
        var hospital = answer.Hospital;
        switch (answer)
        {
            case ResultProposed { Result: var result } when _step == Step.Proposing && result.Content.IsInMemory:
                _result = result;
                _resultHash = result.ComputeHash();
                _pending.Take(hospital);
                break;
            case ResultAnswered { Verdict: var verdict } when _step == Step.Signing && verdict.Result == _resultHash
                && verdict.Answer.Length <= SealedVerdict.MaxBytes:
                _verdicts[hospital] = verdict;
                _pending.Take(hospital);
                break;
            case Released released
                when _step == Step.Releasing && released.Result == _resultHash && released.Model.IsInMemory
                && released.Boxes.Sum(wrappedKey => wrappedKey.CountBytes()) <= EncryptedProgress.MaxBytes:
                _wrappedKeys[hospital] = released.Boxes;
                _model = hospital == _modelSender ? released.Model : _model;
                _pending.Take(hospital);
                break;
            // An officer may take days.
            case RoundProtocol.Declined { Reason: DropReason.Held } when _step == Step.Signing:
                _held[hospital] = now;
                _pending.Restart(_stepTimeout, now);
                if (_decided.Remove(hospital))
                    AskAgain(hospital);
                break;
            case RoundProtocol.Declined declined:
                WantsKeys |= declined.Reason == DropReason.NeedsKeys;
                _pending.Drop(_pending.Describe(declined));
                break;
        }
    }

    // The notice of an officer's decision can arrive before the hospital's answer that it holds the result.
    private void OnOfficerDecided(HospitalId hospital)
    {
        if (_held.ContainsKey(hospital))
            AskAgain(hospital);
        else if (_step == Step.Signing)
            _decided.Add(hospital);
    }

    // Poll the hospitals, because the notice of a decision can get lost.
    private void AskOfficersAgain(DateTimeOffset now)
    {
        foreach (var (hospital, _) in _held.Where(asked => now - asked.Value >= OfficerPollInterval).ToArray())
            AskAgain(hospital);
    }

    private void AskAgain(HospitalId hospital)
    {
        _held.Remove(hospital);
        if (_step == Step.Signing && _pending.Awaited.Contains(hospital))
            effects.Tell(hospital, new ResultOffered(id, generation.Id, _result!));
    }

    private void AdvanceStep(DateTimeOffset now)
    {
        foreach (var dropout in _pending.Dropped)
            _dropouts[dropout.Hospital] = dropout;
        if (_result is null)
            AskNextProposer(now);
        else if (_step == Step.Proposing)
            OfferResult(_result, now);
        else if (_step == Step.Signing)
            CountVerdicts(now);
        else if (_model is not null)
            Finish(_result, _model);
        else
            AskForRelease([.. _wrappedKeys.Keys.Take(1)], now);
    }

    private void Ask(
        Step step, IReadOnlyList<HospitalId> hospitals, Func<HospitalId, IRoundMessage> question, DateTimeOffset now)
    {
        _step = step;
        _pending = new PendingHospitals(id.Job, _stepTimeout, hub.Hospitals, effects);
        _pending.Begin(RoundPhase.Signing, hospitals, _stepTimeout, now);
        foreach (var hospital in hospitals)
            effects.Tell(hospital, question(hospital));
    }

    private void AskNextProposer(DateTimeOffset now)
    {
        _result = null;
        _verdicts.Clear();
        _held.Clear();
        if (_proposers.TryDequeue(out var next))
            Ask(Step.Proposing, [next], _ => new ResultRequested(id, generation.Id), now);
        else if (_wasDisputed)
            Fail(StudyFaults.ResultDisputed, "The hospitals do not agree on any result.");
        else
            Fail(SumFaults.ResultHeld, "No hospital has offered a result that the others will sign.");
    }

    private void OfferResult(SealedResult result, DateTimeOffset now)
    {
        var offered = new ResultOffered(id, generation.Id, result);
        Ask(Step.Signing, hub.HospitalsUseMasks ? _asked : [signers[0]], _ => offered, now);
    }

    private void CountVerdicts(DateTimeOffset now)
    {
        var agreeing = Agreeing.ToList();
        var isDisputed = _verdicts.Count - agreeing.Count >= signatureThreshold;
        _wasDisputed |= isDisputed;
        // One signature is not enough: a dishonest proposer would sign a result that no other hospital can decrypt.
        var requiredSignatures = hub.HospitalsUseMasks ? signatureThreshold : 1;
        if (isDisputed || agreeing.Count < requiredSignatures)
            AskNextProposer(now);
        else
            AskForRelease(agreeing, now);
    }

    // The first of these hospitals sends the model too. If it fails, another one that has released is asked.
    private void AskForRelease(List<HospitalId> hospitals, DateTimeOffset now)
    {
        if (hospitals.Count == 0)
        {
            Fail(SumFaults.ResultHeld, "No hospital has released the result.");
            return;
        }

        _modelSender = hospitals[0];
        _wrappedKeys.Remove(_modelSender);
        var request = new ReleaseRequested(id, _resultHash, [.. _verdicts.Values], WithModel: false);
        Ask(Step.Releasing, hospitals, hospital => request with { WithModel = hospital == _modelSender }, now);
    }

    private void Finish(SealedResult result, Payload model)
    {
        Cancel();
        Released = new ReleasedResult(
            result, signers, [.. _verdicts.Values], [.. _wrappedKeys.Values.SelectMany(boxes => boxes)], model);
    }

    private void Fail(FaultNumber number, string reason)
    {
        Cancel();
        ImmutableArray<Dropout> lost = [.. _dropouts.Values];
        Failure = new SupervisionProtocol.RoundFailed(id, number, QuorumCheck.AddReasons(reason, lost), lost);
    }
}
