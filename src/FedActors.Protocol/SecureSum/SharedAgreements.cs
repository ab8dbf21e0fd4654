using System.Collections.Concurrent;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.SecureSum;

/// <summary>
/// Lets the hospitals of a simulation share their key agreements. Both hospitals of a pair need the same secret. In one
/// process, the first one computes it, and the second one takes it. No hospital needs to import the key of another one.
/// The class is thread-safe. Real hospitals never use it.
/// </summary>
/// <param name="capacity">The most secrets and the most keys to keep. When the limit is reached, all are removed,
/// because most are from past rounds.</param>
public sealed class SharedAgreements(int capacity = 1 << 14)
{
    private readonly ConcurrentDictionary<(ByteString Mine, ByteString Theirs), byte[]> _secrets = [];
    private readonly ConcurrentDictionary<ByteString, PeerKey> _keys = [];

    /// <summary>Leaves the public half of a key for the other hospitals.</summary>
    internal void Leave(EphemeralKey key)
    {
        if (_keys.Count >= capacity)
            _keys.Clear();
        _keys[new ByteString(key.Public.Span)] = key.ToPeerKey();
    }

    /// <summary>The key that another hospital left. The caller does not dispose it. Null if there is none.</summary>
    internal PeerKey? KeyOf(ByteString theirs) => _keys.GetValueOrDefault(theirs);

    /// <summary>Takes the secret that the other hospital left. Returns false if there is none.</summary>
    /// <param name="secret">32 bytes; overwritten.</param>
    public bool TryTake(ByteString mine, ByteString theirs, Span<byte> secret)
    {
        if (!_secrets.TryRemove((mine, theirs), out var known))
            return false;
        known.CopyTo(secret);
        return true;
    }

    /// <summary>Leaves the secret for the other hospital.</summary>
    public void Leave(ByteString mine, ByteString theirs, ReadOnlySpan<byte> secret)
    {
        if (_secrets.Count >= capacity)
            _secrets.Clear();
        _secrets[(theirs, mine)] = secret.ToArray();
    }
}
