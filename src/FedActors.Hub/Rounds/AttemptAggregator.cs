using FedActors.Hub.Adding;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.Rounds;

/// <summary>Starts an aggregator for a secure sum, and gives it its task.</summary>
/// <param name="MayBeRemote">Whether it runs on the hub's aggregator node, if there is one.</param>
public sealed record StartAggregator(Peer.Child Child, SupervisionProtocol.BeginSession Task, bool MayBeRemote)
    : Effect.StartChild(Child);

/// <summary>
/// The current aggregator of one attempt, and the node that it runs on. Hospitals upload only to the leading node. So
/// that node adds large vectors itself, because forwarding them all would cost more. Their sum is a single vector and
/// is cheap to forward. So another node opens the sum if many masks must be removed.
/// </summary>
internal sealed class AttemptAggregator(HubContext hub, ReactionBuilder effects)
{
    private RoundSpec? _spec;
    private int _started;

    /// <summary>Nobody while the attempt has no aggregator.</summary>
    public Peer Peer { get; private set; } = Peer.Nobody;

    /// <summary>Whether an earlier aggregator has failed. The next one runs on this node.</summary>
    public bool WasLost { get; private set; }

    private bool IsLarge => _spec?.Ring.Bytes > RoundProtocol.LargeBytes;

    public void Start(SupervisionProtocol.BeginSession task, RoundState round)
    {
        _spec = task.Spec;
        effects.Add(new StartAggregator(NameNext(), task, MayBeRemote(round)));
    }

    /// <summary>Whether another node should open the sum that this node has collected.</summary>
    public bool IsWorthMoving(RoundState round) => IsLarge && MayBeRemote(round) && hub.HasAggregatorNode();

    public void Lose()
    {
        WasLost = true;
        Peer = Peer.Nobody;
    }

    private bool MayBeRemote(RoundState round) => !WasLost && (!IsLarge || CountMasks(round) >= hub.MasksWorthMoving);

    private long CountMasks(RoundState round)
    {
        var survivors = round.Survivors.Length;
        if (survivors == 0)
            return 0;
        var sharers = round.Session.OfType<AggregationEvent.SharesFixed>().Single().Sharers.Length;
        return _spec!.Graph.MasksToTakeOff(survivors, sharers - survivors);
    }

    // The name of a failed aggregator is not free until that actor has stopped.
    private Peer.Child NameNext()
    {
        var child = new Peer.Child($"aggregator-{++_started}");
        Peer = child;
        return child;
    }
}
