namespace FedActors.Infrastructure.Transport;

/// <summary>
/// Limits the number of open connections. A new connection is always accepted: if there is no room, the peer with the
/// most connections loses its oldest, so idle connections cannot lock anyone out. Thread-safe.
/// </summary>
/// <param name="each">The most connections of one peer.</param>
/// <param name="inAll">The most connections of all peers together.</param>
public sealed class ConnectionLimit<TPeer>(int each, int inAll) where TPeer : notnull
{
    private readonly Lock _lock = new();
    private readonly Dictionary<TPeer, LinkedList<Place>> _open = [];
    private int _count;
    private long _entered;

    /// <param name="abort">Ends this connection if it loses its place.</param>
    /// <returns>Dispose it to free the place. It may be disposed twice.</returns>
    public IDisposable Enter(TPeer peer, Action abort)
    {
        Place place;
        Place? lost;
        lock (_lock)
        {
            if (!_open.TryGetValue(peer, out var own))
                _open[peer] = own = [];
            own.AddLast(place = new Place(this, peer, ++_entered, abort));
            _count++;
            var crowded = own.Count > each ? own : null;
            if (_count > inAll)
                crowded ??= _open.Values.MaxBy(places => (places.Count, -places.First!.Value.Number));
            lost = crowded?.First!.Value;
            lost?.Dispose();
        }
        lost?.Abort();
        return place;
    }

    private void Leave(TPeer peer, Place place)
    {
        lock (_lock)
        {
            if (!_open.TryGetValue(peer, out var own) || !own.Remove(place))
                return;
            _count--;
            if (own.Count == 0)
                _open.Remove(peer);
        }
    }

    private sealed class Place(ConnectionLimit<TPeer> limit, TPeer peer, long number, Action abort) : IDisposable
    {
        public long Number => number;

        public void Abort() => abort();

        public void Dispose() => limit.Leave(peer, this);
    }
}
