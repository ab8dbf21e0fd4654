using FedActors.Hub.Services;
using FedActors.Protocol.Machines;
using static FedActors.Hub.SecureAggregators.AggregationProtocol;

namespace FedActors.Hub.RoundSupervisors;

/// <summary>
/// Manages the aggregator for one attempt. Hospitals upload only to the leader, which adds large vectors itself because
/// forwarding them would cost more. Small vectors go to the hub's aggregator node, if there is one, and are also kept
/// locally so that the leader can take over.
/// </summary>
internal sealed class AttemptAggregator(ReactionBuilder effects)
{
    private List<IAggregationMessage>? _unanswered = [];                        // null if they cannot be sent again
    private Peer.Child? _child;
    private int _started;

    public bool Is(Peer peer) => peer == _child;

    public void Ask(IAggregationMessage message)
    {
        if (message is AddVector { Vector.Words.IsLarge: true } or UnmaskRequested { Sum.Words.IsLarge: true })
            KeepHere();
        _unanswered?.Add(message);
        effects.Send(_child ?? Start(mayBeRemote: _unanswered is not null), message);
    }

    /// <summary>The aggregator has given a sum, and keeps nothing.</summary>
    public void OnAnswered() => _unanswered?.Clear();

    /// <summary>Lets a new aggregator on this node do the lost one's work. Returns false if that is not possible, or
    /// was done before.</summary>
    public bool TryReplace()
    {
        if (_unanswered is not { } lost)
            return false;
        _unanswered = null;
        _child = null;
        foreach (var message in lost)
            Ask(message);
        return true;
    }

    private void KeepHere()
    {
        if (_unanswered is null)
            return;
        if (_child is not null)
            effects.Stop(_child);
        TryReplace();
    }

    // The name of a failed aggregator is not free until that actor has stopped.
    private Peer.Child Start(bool mayBeRemote)
    {
        _child = new Peer.Child($"{ActorNames.SecureAggregator}-{++_started}");
        effects.Add(new StartAggregator(_child, mayBeRemote));
        return _child;
    }
}
