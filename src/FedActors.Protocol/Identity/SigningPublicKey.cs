using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using FedActors.Protocol.Buffers;
using FedActors.Protocol.Cryptography;

namespace FedActors.Protocol.Identity;

/// <summary>A hospital's or the coordinator's ECDSA P-256 public key, with value equality. Thread-safe.</summary>
public sealed class SigningPublicKey : IEquatable<SigningPublicKey>
{
    // Enough for 16 full studies. All keys share it, because each reading of a members file creates new key objects.
    private static readonly LruCache<(P256Point Key, Signed Signed), bool> Verdicts = new(limit: 16_384);

    // The platform's key objects are not thread-safe, and creating one takes as long as two verifications. So unused
    // ones are kept for the next call.
    private readonly ConcurrentBag<ECDsa> _idle = [];

    // Only in a simulation: the last signatures of the private key, which is in the same process.
    private readonly Signed?[] _signed = new Signed?[16];
    private int _next;
    private int _verifications;

    private SigningPublicKey(P256Point point) => Point = point;

    public P256Point Point { get; }

    /// <summary>Names the key. A new certificate for the same key does not change it.</summary>
    public Digest Hash => Digest.Of(Point.Span);

    /// <summary>How many signatures this object has verified by computation.</summary>
    internal int Verifications => _verifications;

    /// <summary>The platform imports the key only when it is first used, because a roster can have thousands.</summary>
    /// <exception cref="ArgumentException">The point is the default value.</exception>
    public static SigningPublicKey Of(P256Point point) => point.Span.IsEmpty
        ? throw new ArgumentException("Not a P-256 public key.", nameof(point))
        : new SigningPublicKey(point);

    /// <summary>The public part of a key, for example from a certificate.</summary>
    /// <exception cref="ArgumentException">The key is not a P-256 key.</exception>
    public static SigningPublicKey Of(ECDsa key) =>
        Of(P256Point.Of(key.ExportParameters(includePrivateParameters: false)));

    /// <param name="point">X || Y, 64 bytes.</param>
    public static bool TryParse(ReadOnlySpan<byte> point, [NotNullWhen(true)] out SigningPublicKey? key)
    {
        key = P256Point.TryParse(point, out var parsed) ? Of(parsed) : null;
        return key is not null;
    }

    /// <summary>
    /// Whether <paramref name="signature"/> was made with this key for <paramref name="statement"/>, the SHA-256 of a
    /// canonical encoding.
    /// </summary>
    public bool Verify(Digest statement, Signature signature)
    {
        if (signature.Span.Length != Signature.Size)
            return false;
        if (_next > 0 && Array.IndexOf(_signed, new Signed(statement, signature)) >= 0)
            return true;
        Interlocked.Increment(ref _verifications);
        Span<byte> hash = stackalloc byte[Digest.Size];
        statement.CopyTo(hash);
        if (!_idle.TryTake(out var key))
            key = ECDsa.Create(Point.ToParameters());
        try
        {
            return key.VerifyHash(hash, signature.Span, DSASignatureFormat.IeeeP1363FixedFieldConcatenation);
        }
        finally
        {
            _idle.Add(key);
        }
    }

    /// <summary>As <see cref="Verify"/>, for a stored signature that is checked again and again. The process remembers
    /// the verdict for exactly this key, statement and signature. Whether the key still counts is not remembered.
    /// </summary>
    public bool VerifyOnce(Digest statement, Signature signature) =>
        Verdicts.GetOrAdd((Point, new Signed(statement, signature)), () => Verify(statement, signature));

    public bool Equals(SigningPublicKey? other) => other is not null && Point == other.Point;

    public override bool Equals(object? obj) => Equals(obj as SigningPublicKey);

    public override int GetHashCode() => Point.GetHashCode();

    public override string ToString() => $"P-256 key {Hash.ToString()[..16]}";

    /// <summary>For a simulation: makes the public key recognise a signature, so that nobody computes again whether it
    /// is valid.</summary>
    internal void CacheValidSignature(Digest statement, Signature signature) =>
        _signed[(uint)Interlocked.Increment(ref _next) % _signed.Length] = new Signed(statement, signature);

    private sealed record Signed(Digest Statement, Signature Signature);
}
