using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.Studies;

namespace FedActors.Protocol.Keys;

/// <summary>
/// A hospital's progress report to the researchers of a running job. The hub stores it but cannot read it.
/// </summary>
/// <param name="Round">The newest round that the progress report describes; 0 if it explains a refusal.</param>
/// <param name="Boxes">The progress report's key, for each reader.</param>
/// <param name="Content">Encrypted: the hospital's signature, and then the text.</param>
public sealed record EncryptedProgress(
    HospitalId Hospital, int Round, ImmutableArray<WrappedKey> Boxes, ByteString Content)
{
    /// <summary>The hub drops a progress report with more bytes.</summary>
    public const int MaxBytes = 1 << 19;

    public long CountBytes() => Content.Length + Boxes.Sum(wrappedKey => wrappedKey.CountBytes());

    /// <summary>The text. Null if the progress report was changed, or if its hospital has not signed it for this
    /// job.</summary>
    /// <param name="key">From one of the <see cref="Boxes"/>.</param>
    /// <param name="job">As <see cref="SignedJob.Hash"/>.</param>
    /// <param name="isSigned">Whether the progress report's hospital has made this signature of this statement.</param>
    public byte[]? Read(SecretKey key, Digest job, Func<Digest, Signature, bool> isSigned)
    {
        if (Cipher.DecryptPadded(key, Content) is not { Length: >= Signature.Size } bytes)
            return null;
        var text = bytes[Signature.Size..];
        var signature = new Signature(bytes.AsSpan(0, Signature.Size));
        return isSigned(ComputeHash(job, Hospital, Round, text), signature) ? text : null;
    }

    internal static Digest ComputeHash(Digest job, HospitalId hospital, int round, ReadOnlySpan<byte> text) =>
        new CanonicalWriter("FA/letter/v1").Digest(job).Hospital(hospital).Int32(round).Bytes(text).ToDigest();
}

/// <summary>
/// Encrypts a hospital's progress reports on one job for a fixed set of readers. All reports share one key, so only the
/// first needs a key agreement.
/// </summary>
public sealed class ProgressEncryptor : IDisposable
{
    private readonly Digest _job;
    private readonly HospitalId _hospital;
    private readonly IRandomSource _random;
    private readonly SecretKey _key;
    private readonly ImmutableArray<WrappedKey> _wrappedKeys;

    public ProgressEncryptor(Digest job, HospitalId hospital, ImmutableArray<Person> readers, IRandomSource random)
    {
        _job = job;
        _hospital = hospital;
        _random = random;
        _key = SecretKey.Generate(random);
        _wrappedKeys = WrappedKey.WrapForAll(_key, readers, random);
    }

    /// <param name="length">The progress report looks as if its text had this length. The text must not be
    /// longer.</param>
    public EncryptedProgress Write(int round, ReadOnlySpan<byte> text, int length, SigningKey signer)
    {
        var signature = signer.Sign(EncryptedProgress.ComputeHash(_job, _hospital, round, text));
        var content = Cipher.EncryptPadded(_key, [.. signature.Span, .. text], _random, Signature.Size + length);
        return new EncryptedProgress(_hospital, round, _wrappedKeys, content);
    }

    public void Dispose() => _key.Dispose();
}
