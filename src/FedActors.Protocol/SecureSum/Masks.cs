using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Protocol.SecureSum;

/// <summary>
/// The secure aggregation masks to add to or subtract from one vector, each a pseudorandom stream expanded from a key.
/// This object collects and owns the keys, and applies all the masks in one pass.
/// </summary>
internal sealed class Masks : IDisposable
{
    private readonly List<SecretKey> _keys = [];
    private readonly List<bool> _isSubtracted = [];

    /// <summary>Adds the mask that this key expands to.</summary>
    public void Add(SecretKey key) => Include(key, isSubtracted: false);

    /// <summary>Subtracts the mask that this key expands to.</summary>
    public void Subtract(SecretKey key) => Include(key, isSubtracted: true);

    /// <summary>A pairwise mask, as <paramref name="self"/> applies it. The other hospital applies it with the opposite
    /// sign, so that the two cancel in the sum.</summary>
    /// <param name="together">The hash of the hospitals that mask together: see <see cref="HashHospitals"/>.</param>
    public void AddPair(SecretKey seed, HospitalId self, HospitalId other, Digest together) =>
        Include(seed.Derive(new CanonicalWriter("FA/pair/v1").Digest(together)), isSubtracted: self > other);

    /// <summary>The key of a hospital's self mask, which only an attempt with dropout recovery has.</summary>
    /// <inheritdoc cref="AddPair" path="/param"/>
    public static SecretKey DeriveSelfMaskKey(SecretKey seed, Digest together) =>
        seed.Derive(new CanonicalWriter("FA/own/v1").Digest(together));

    /// <summary>Hashes the set of hospitals that mask together (S in SecureAggregation.md).</summary>
    public static Digest HashHospitals(ImmutableArray<HospitalId> together) =>
        new CanonicalWriter("FA/together/v1").Hospitals(together).ToDigest();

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
