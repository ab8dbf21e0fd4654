using System.Collections.Immutable;
using FedActors.Hub.SecureAggregators;
using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Hub.RoundSupervisors;

/// <summary>
/// The last two phases of an attempt with dropout recovery: the survivors sign the sets of dealers and survivors, and
/// then release the secret shares that remove the masks. Nothing is journaled here, because the hospitals can repeat
/// their answers.
/// </summary>
/// <param name="masked">The sum of the survivors' uploads.</param>
/// <param name="deals">Of all dealers, sorted.</param>
internal sealed class DropoutRecovery(
    SealedSum masked, ImmutableArray<Deal> deals, int quorum, Roster roster, PendingHospitals pending,
    ReactionBuilder effects)
{
    private readonly ImmutableArray<HospitalId> _survivors = masked.ListHospitals();
    private readonly SortedDictionary<HospitalId, Consistency> _signatures = [];
    private readonly SortedDictionary<HospitalId, UnmaskResponse> _responses = [];
    private UnmaskRequest? _request;
    private AggregationProtocol.SumRefused? _refusal;
    private TimeSpan _deadline;
    private int _responsesInLastRequest;
    private bool _isUnmasking;

    /// <summary>The survivors that have answered the current phase.</summary>
    public IEnumerable<HospitalId> Helpers => _request is null ? _signatures.Keys : _responses.Keys;

    private RoundId Id => masked.Offer.Id;

    public void Begin(TimeSpan deadline, DateTimeOffset now)
    {
        _deadline = deadline;
        pending.Begin(RoundPhase.Consistency, _survivors, deadline, now);
        foreach (var survivor in _survivors)
            effects.Tell(survivor, new Survivors(Id, _survivors));
    }

    public void Take(IRoundAnswer answer, DateTimeOffset now)
    {
        if (answer is Consistency consistency && !_signatures.ContainsKey(consistency.Hospital))
            Take(consistency, now);
        else if (answer is UnmaskResponse response && _request is not null)
            Take(response);
    }

    public void RecordRefusal(AggregationProtocol.SumRefused refusal)
    {
        _refusal = refusal;
        _isUnmasking = false;
    }

    /// <summary>The aggregator's next task; null if it has one, or if shares are missing. The first try needs only a
    /// quorum. If a share was wrong, the second try waits for all shares.</summary>
    public AggregationProtocol.UnmaskRequested? TakeRequest()
    {
        var isDue = _refusal is null
            ? _responses.Count >= quorum
            : pending.Awaited.Count == 0 && _responses.Count > _responsesInLastRequest;
        if (_isUnmasking || !isDue)
            return null;
        _isUnmasking = true;
        _responsesInLastRequest = _responses.Count;
        var masks = new UnmaskingKeys(
            masked.Offer.Invited, [.. deals.Select(deal => deal.Dealer)], _survivors, quorum, [.. _responses.Values]);
        return new AggregationProtocol.UnmaskRequested(Id, masked.Vector, masks);
    }

    /// <summary>Why the masks stay on the sum; null while they may still come off.</summary>
    public Fault? FindFailure()
    {
        if (_isUnmasking)
            return null;
        if (_refusal is { } refused)
            return pending.Awaited.Count == 0 ? new Fault(refused.Number, refused.Reason, "", "") : null;
        var possibleHelpers = pending.Awaited.Union(Helpers).Count();
        if (possibleHelpers >= quorum && pending.Awaited.Count > 0)
            return null;
        var hasRestarted = pending.Dropped.Any(drop => drop.Reason == DropReason.NeedsKeys);
        var what = $"Only {possibleHelpers} of the survivors can help to remove the masks, but {quorum} are needed.";
        if (hasRestarted)
            return new Fault(SumFaults.SecaggSecretsLost, what, "", "");
        return new Fault(SumFaults.SecaggTooFew, $"{what} {RoundDescriptions.RaisePhaseDeadline}", "", "");
    }

    private void Take(Consistency consistency, DateTimeOffset now)
    {
        var sets =
            GuardedAttempt.ComputeConsistencyHash(deals[0].View, [.. deals.Select(deal => deal.Hospital)], _survivors);
        if (roster.KeyOf(consistency.Hospital)?.Verify(sets, consistency.Signature) != true)
        {
            pending.Drop(consistency.Hospital, SumFaults.SecaggBadSignature,
                "It has not signed the list of survivors.");
            return;
        }

        _signatures[consistency.Hospital] = consistency;
        if (_request is not null)
        {
            effects.Tell(consistency.Hospital, _request);
            return;
        }

        if (_signatures.Count < quorum)
        {
            pending.Take(consistency.Hospital);
            return;
        }

        _request = new UnmaskRequest(Id, [.. _signatures.Values]);
        pending.Begin(RoundPhase.Unmask, _survivors, _deadline, now);
        foreach (var signer in _signatures.Keys)
            effects.Tell(signer, _request);
    }

    private void Take(UnmaskResponse response)
    {
        if (response.Shares.Length != deals.Length
            || response.Shares.Any(share => share.Length != ShamirSecretSharing.Size))
            pending.Drop(response.Hospital, SumFaults.SecaggMalformed, "Its shares have the wrong number or length.");
        else if (pending.Take(response.Hospital))
            _responses[response.Hospital] = response;
    }
}
