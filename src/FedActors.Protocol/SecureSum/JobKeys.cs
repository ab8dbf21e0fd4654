using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Protocol.SecureSum;

/// <summary>The keys of all epochs of one job, in the order of their arrival. A hospital needs the older ones to
/// catch up. Not thread-safe.</summary>
public sealed class JobKeys : IDisposable
{
    /// <summary>The most keys of a job. A hub must not fill a hospital's disk by beginning epochs.</summary>
    public const int Most = 4096;

    private readonly OrderedDictionary<Digest, SecretKey> _keys = [];

    /// <summary>Null if the hospital has no key with this id. Do not dispose the key.</summary>
    public SecretKey? Find(Digest id) => _keys.GetValueOrDefault(id);

    /// <summary>Adds the keys that are new.</summary>
    /// <param name="keys">As <see cref="Export"/> writes them.</param>
    /// <exception cref="FaultException">FA-5021: the bytes are not keys, or there are too many.</exception>
    public void Import(ReadOnlySpan<byte> keys)
    {
        if (keys.Length % SecretKey.Size != 0)
            throw SumFaults.Refuse(SumFaults.SecaggMalformed, "A list of job keys has a wrong length.");
        for (; !keys.IsEmpty; keys = keys[SecretKey.Size..])
        {
            if (_keys.Count >= Most)
                throw SumFaults.Refuse(SumFaults.SecaggMalformed, $"The job has had {Most} epochs.");
            var key = SecretKey.Copy(keys[..SecretKey.Size]);
            if (!_keys.TryAdd(key.Identify(), key))
                key.Dispose();
        }
    }

    /// <summary>All keys, one after the other.</summary>
    /// <param name="last">A further key; null for none.</param>
    public SecretBuffer Export(SecretKey? last = null)
    {
        var keys = _keys.Values.Append(last).OfType<SecretKey>().ToList();
        var bytes = new SecretBuffer(keys.Count * SecretKey.Size);
        foreach (var (index, key) in keys.Index())
            key.Span.CopyTo(bytes[(index * SecretKey.Size)..]);
        return bytes;
    }

    /// <summary>Erases the secrets.</summary>
    public void Dispose()
    {
        foreach (var key in _keys.Values)
            key.Dispose();
        _keys.Clear();
    }

    /// <summary>A name without any secret.</summary>
    public override string ToString() => "job keys";
}
