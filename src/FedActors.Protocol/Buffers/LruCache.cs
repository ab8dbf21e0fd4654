using System.Diagnostics.CodeAnalysis;

namespace FedActors.Protocol.Buffers;

/// <summary>
/// A cache that drops its least recently used entry when it is full. It needs no clock, so pure code can use it.
/// Thread-safe.
/// </summary>
/// <param name="limit">The most entries, at least 1.</param>
/// <param name="weigh">Says as how many entries a value counts; null for one. The newest value always stays.</param>
public sealed class LruCache<TKey, TValue>(int limit, Func<TValue, int>? weigh = null)
    where TKey : notnull
{
    private readonly Lock _gate = new();
    private readonly Dictionary<TKey, LinkedListNode<Entry>> _entries = [];
    private readonly LinkedList<Entry> _byUse = [];                             // the least recently used one first
    private long _weight;

    /// <summary>The value of a key. Two threads may both create it, but both get the same one.</summary>
    /// <param name="create">Runs outside the lock. If it throws, nothing is stored.</param>
    public TValue GetOrAdd(TKey key, Func<TValue> create)
    {
        if (TryGet(key, out var known))
            return known;
        var created = create();
        using var turn = _gate.EnterScope();
        if (TryGet(key, out known))
            return known;
        var entry = new Entry(key, created, weigh?.Invoke(created) ?? 1);
        _weight += entry.Weight;
        while (_weight > limit && _byUse.First is { Value: var oldest })
        {
            _weight -= oldest.Weight;
            _entries.Remove(oldest.Key);
            _byUse.RemoveFirst();
        }
        _entries[key] = _byUse.AddLast(entry);
        return created;
    }

    /// <summary>Finds the value of a key. This counts as a use.</summary>
    public bool TryGet(TKey key, [MaybeNullWhen(false)] out TValue value)
    {
        using var turn = _gate.EnterScope();
        value = default;
        if (!_entries.TryGetValue(key, out var node))
            return false;
        _byUse.Remove(node);
        _byUse.AddLast(node);
        value = node.Value.Value;
        return true;
    }

    private readonly record struct Entry(TKey Key, TValue Value, int Weight);
}
