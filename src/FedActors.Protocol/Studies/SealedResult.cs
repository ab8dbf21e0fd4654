using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.Randomness;

namespace FedActors.Protocol.Studies;

/// <summary>
/// A job's outcome, encrypted under a random key R. Hospitals obtain R through the job key, and researchers from a
/// <see cref="WrappedKey"/>.
/// </summary>
/// <param name="WrappedKey">R, encrypted under a key that follows from the key generation's job key, and from the sums
/// that the result belongs to. So the hub cannot make a hospital dispute the true result of another round.</param>
/// <param name="HasFailed">Whether a sum has ended the job. The reason is within the content.</param>
public sealed record SealedResult(ByteString WrappedKey, bool HasFailed, Payload Content)
{
    /// <summary>Identifies these encrypted bytes.</summary>
    public Digest ComputeHash() =>
        new CanonicalWriter("FA/sealed-result/v1").Bytes(WrappedKey).Flag(HasFailed)
            .Digest(Content.WithHash().FileHash!.Value)
            .ToDigest();

    /// <param name="history">The running hash of all folded sums.</param>
    /// <param name="key">R.</param>
    /// <param name="paddedLength">The outcome is padded to this length.</param>
    public static SealedResult Encrypt(
        SecretKey jobKey, Digest history, SecretKey key, ReadOnlySpan<byte> outcome, int paddedLength, bool hasFailed,
        IRandomSource random)
    {
        using var wrapping = DeriveWrappingKey(jobKey, history);
        var wrapped = Cipher.Encrypt(wrapping, key.Span, random);
        var content = ResultPart.Outcome.Encrypt(key, outcome, random, paddedLength);
        return new SealedResult(wrapped, hasFailed, Payload.Of(content));
    }

    /// <summary>R; null if it was wrapped under another job key, or after other sums.</summary>
    public SecretKey? Unwrap(SecretKey jobKey, Digest history)
    {
        using var wrapping = DeriveWrappingKey(jobKey, history);
        return Cipher.DecryptKey(wrapping, WrappedKey);
    }

    private static SecretKey DeriveWrappingKey(SecretKey jobKey, Digest history) =>
        jobKey.Derive(new CanonicalWriter("FA/result-key/v2").Digest(history));
}

/// <summary>
/// The kinds of message encrypted under one key. Each kind derives its own subkey, so none can be passed off as
/// another.
/// </summary>
public sealed class ResultPart
{
    private readonly string _label;

    private ResultPart(string label) => _label = label;

    /// <summary>Under R: the result or the fault, and the records of the rounds.</summary>
    public static ResultPart Outcome { get; } = new("FA/outcome/v1");

    /// <summary>Under R: a hospital's <see cref="ResultAnswer"/>.</summary>
    public static ResultPart Verdict { get; } = new("FA/verdict/v1");

    /// <summary>Under R: the weights.</summary>
    public static ResultPart Model { get; } = new("FA/model/v1");

    /// <summary>Under the job key of a later job: the result that this job starts from.</summary>
    public static ResultPart Start { get; } = new("FA/start/v1");

    /// <param name="paddedLength">The message is padded at least to this length.</param>
    public ByteString Encrypt(SecretKey key, ReadOnlySpan<byte> message, IRandomSource random, int paddedLength = 0)
    {
        using var own = key.Derive(new CanonicalWriter(_label));
        return Cipher.EncryptPadded(own, message, random, paddedLength);
    }

    /// <summary>Null if the bytes were changed, or have another key.</summary>
    public byte[]? Decrypt(SecretKey key, ByteString encrypted)
    {
        using var own = key.Derive(new CanonicalWriter(_label));
        return Cipher.DecryptPadded(own, encrypted);
    }
}

/// <summary>
/// A hospital's <see cref="ResultAnswer"/>, encrypted under the result key R. The hub learns only whether the hospital
/// agrees.
/// </summary>
/// <param name="Result">As <see cref="SealedResult.ComputeHash"/>.</param>
public sealed record SealedVerdict(HospitalId Hospital, Digest Result, bool Agrees, ByteString Answer)
{
    /// <summary>The hub drops an answer with more bytes.</summary>
    public const int MaxBytes = 1 << 13;

    public Signature Signature { get; init; }

    /// <param name="job">As <see cref="SignedJob.Hash"/>.</param>
    public SealedVerdict SignedBy(SigningKey key, Digest job) => this with { Signature = key.Sign(ComputeHash(job)) };

    /// <inheritdoc cref="SignedBy" path="/param"/>
    public bool HasValidSignature(Roster roster, Digest job) =>
        roster.KeyOf(Hospital)?.Verify(ComputeHash(job), Signature) == true;

    /// <summary>The answer; null if R does not open it, or if it is not this hospital's. No signature is checked.
    /// </summary>
    public ResultAnswer? Open(SecretKey key)
    {
        var answer = ResultPart.Verdict.Decrypt(key, Answer) is { } bytes ? ResultAnswer.Parse(bytes) : null;
        return answer?.Hospital == Hospital ? answer : null;
    }

    private Digest ComputeHash(Digest job) => new CanonicalWriter("FA/sealed-verdict/v1")
        .Digest(job).Hospital(Hospital).Digest(Result).Flag(Agrees).Bytes(Answer).ToDigest();
}

/// <summary>Everything that the hub stores about a finished job's result.</summary>
/// <param name="Hospitals">Those that are in at least one sum, sorted.</param>
/// <param name="Verdicts">From those of them that have answered, sorted.</param>
/// <param name="Boxes">R, from each hospital that agrees, for each researcher.</param>
/// <param name="Model">The weights under R; empty if the job has none.</param>
public sealed record ReleasedResult(
    SealedResult Result, ImmutableArray<HospitalId> Hospitals, ImmutableArray<SealedVerdict> Verdicts,
    ImmutableArray<WrappedKey> Boxes, Payload Model)
{
    /// <summary>R, and the bytes of the outcome. Null if no wrapped key opens the result for this reader. Anybody can
    /// make such a wrapped key, so the caller must check the verdicts.</summary>
    /// <param name="name">As <see cref="WrappedKey.Reader"/>.</param>
    public (SecretKey Key, byte[] Outcome)? Open(Digest name, HybridKey reader)
    {
        foreach (var key in Boxes.Where(wrappedKey => wrappedKey.Reader == name).Select(box => box.Unwrap(reader))
            .OfType<SecretKey>())
        {
            if (ResultPart.Outcome.Decrypt(key, Result.Content.Bytes) is { } outcome)
                return (key, outcome);
            key.Dispose();
        }
        return null;
    }

    /// <summary>The hospitals that agree, or those that do not.</summary>
    public ImmutableArray<HospitalId> List(bool agrees) =>
        [.. Verdicts.Where(verdict => verdict.Agrees == agrees).Select(verdict => verdict.Hospital)];
}
