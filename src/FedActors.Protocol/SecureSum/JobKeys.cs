using System.Buffers.Binary;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Keys;

namespace FedActors.Protocol.SecureSum;

/// <summary>
/// One job's keys from all its key generations. A hospital needs the older keys to catch up, but former members know
/// them too, so each key has a last valid round that never increases. See SecureAggregation.md, "Key generation". Not
/// thread-safe.
/// </summary>
public sealed class JobKeys : IDisposable
{
    /// <summary>The most keys of a job. A hub must not fill a hospital's disk by beginning key generations.</summary>
    public const int Max = 4096;

    /// <summary>The bytes of one key in <see cref="Export"/>: the key, and its last round as a little-endian integer.
    /// </summary>
    public const int EntrySize = SecretKey.Size + sizeof(int);

    private const int NoEnd = int.MaxValue;

    private readonly OrderedDictionary<Digest, Entry> _entries = [];

    /// <summary>Null if the hospital has no key with this id. Do not dispose the key.</summary>
    public SecretKey? Find(Digest id) => _entries.GetValueOrDefault(id)?.Key;

    /// <summary>The key that may open the sum of this offer; null if it is unknown, or has ended before that round. Do
    /// not dispose it.</summary>
    public SecretKey? FindValid(RoundOffer offer)
    {
        if (_entries.GetValueOrDefault(offer.KeyId) is not { } entry || offer.Id.Round > entry.LastRound)
            return null;
        return entry.Key;
    }

    /// <summary>Adds a copy of a new key generation's key, which has no last round yet.</summary>
    /// <inheritdoc cref="Import" path="/exception"/>
    public void Add(ReadOnlySpan<byte> key) => Merge(key, NoEnd, NoEnd);

    /// <summary>Adds the keys that are new. A known key keeps the earlier of its two last rounds.</summary>
    /// <param name="keys">As <see cref="Export"/> writes them.</param>
    /// <param name="latestEnd">No new key gets a later last round than this one.</param>
    /// <exception cref="FaultException">FA-5021: the bytes are not keys, or there are too many.</exception>
    public void Import(ReadOnlySpan<byte> keys, int latestEnd = NoEnd)
    {
        if (keys.Length % EntrySize != 0)
            throw SumFaults.Refuse(SumFaults.SecaggMalformed, "A list of job keys has the wrong length.");
        for (; !keys.IsEmpty; keys = keys[EntrySize..])
            Merge(keys[..SecretKey.Size], BinaryPrimitives.ReadInt32LittleEndian(keys[SecretKey.Size..]), latestEnd);
    }

    /// <summary>All keys with their last rounds, one after the other.</summary>
    /// <param name="newKey">Follows them, without a last round; null for none.</param>
    public SecretBuffer Export(SecretKey? newKey = null)
    {
        var bytes = new SecretBuffer(_entries.Count * EntrySize + (newKey is null ? 0 : SecretKey.Size));
        var rest = bytes.Span;
        foreach (var entry in _entries.Values)
        {
            entry.Key.Span.CopyTo(rest);
            BinaryPrimitives.WriteInt32LittleEndian(rest[SecretKey.Size..], entry.LastRound);
            rest = rest[EntrySize..];
        }
        newKey?.Span.CopyTo(rest);
        return bytes;
    }

    /// <summary>Erases the secrets.</summary>
    public void Dispose()
    {
        foreach (var entry in _entries.Values)
            entry.Key.Dispose();
        _entries.Clear();
    }

    /// <summary>A name without any secret.</summary>
    public override string ToString() => "job keys";

    private void Merge(ReadOnlySpan<byte> bytes, int lastRound, int latestEnd)
    {
        using var key = SecretKey.Copy(bytes);
        var id = key.ComputeKeyId();
        if (_entries.TryGetValue(id, out var known))
            _entries[id] = known with { LastRound = Math.Min(known.LastRound, lastRound) };
        else if (_entries.Count < Max)
            _entries.Add(id, new Entry(SecretKey.Copy(bytes), Math.Min(lastRound, latestEnd)));
        else
            throw SumFaults.Refuse(SumFaults.SecaggMalformed, $"The job has had {Max} key generations.");
    }

    private sealed record Entry(SecretKey Key, int LastRound);
}
