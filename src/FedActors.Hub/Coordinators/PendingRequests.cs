using FedActors.Protocol.Machines;

namespace FedActors.Hub.Coordinators;

/// <summary>The senders of requests that are waiting for the same reply.</summary>
internal sealed class PendingRequests(ReactionBuilder effects)
{
    private readonly List<Peer> _senders = [];

    public void Add(Peer sender) => _senders.Add(sender);

    /// <summary>Replies to all senders, and forgets them.</summary>
    public void Reply(object reply)
    {
        foreach (var sender in _senders)
            effects.Send(sender, reply);
        _senders.Clear();
    }
}
