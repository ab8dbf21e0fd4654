using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Protocol.SecureSum;

/// <summary>The key streams that one vector gets or loses. The object owns their keys.</summary>
public sealed class Masks : IDisposable
{
    private readonly List<SecretKey> _keys = [];
    private readonly List<bool> _isSubtracted = [];

    /// <summary>Adds the mask that this key expands to.</summary>
    public void Add(SecretKey key) => Include(key, isSubtracted: false);

    /// <summary>Subtracts the mask that this key expands to.</summary>
    public void Subtract(SecretKey key) => Include(key, isSubtracted: true);

    /// <summary>The mask of a pair, as <paramref name="self"/> applies it. The other hospital applies its opposite.
    /// </summary>
    /// <param name="together">S: the hospitals that mask together.</param>
    public void AddPair(SecretKey seed, HospitalId self, HospitalId other, Digest together) =>
        Include(seed.Derive(new CanonicalWriter("FA/pair/v1").Digest(together)), isSubtracted: self > other);

    /// <summary>The key of a hospital's own mask in a guarded attempt.</summary>
    /// <inheritdoc cref="AddPair" path="/param"/>
    public static SecretKey DeriveOwn(SecretKey seed, Digest together) =>
        seed.Derive(new CanonicalWriter("FA/own/v1").Digest(together));

    /// <summary>Names the hospitals that mask together.</summary>
    public static Digest Name(ImmutableArray<HospitalId> together) =>
        new CanonicalWriter("FA/together/v1").Hospitals(together).Seal();

    /// <summary>Changes the words in place on all cores, and returns the changed tag.</summary>
    public UInt128 Apply(UInt128 tag, Memory<byte> words, int wordBits)
    {
        using var keys = new SecretBuffer(_keys.Count * SecretKey.Size);
        foreach (var (index, key) in _keys.Index())
            key.Span.CopyTo(keys[(index * SecretKey.Size)..]);
        return MaskStream.ApplyInParallel(tag, words, wordBits, keys.Span, _isSubtracted.ToArray());
    }

    /// <summary>Erases the secrets.</summary>
    public void Dispose()
    {
        foreach (var key in _keys)
            key.Dispose();
    }

    private void Include(SecretKey key, bool isSubtracted)
    {
        _keys.Add(key);
        _isSubtracted.Add(isSubtracted);
    }
}
