using System.Buffers.Binary;
using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Payloads;

namespace FedActors.Protocol.SecureSum;

/// <summary>An encrypted vector that the hub can add but not read: words mod 2^w, and a MAC (the tag) mod 2^128.
/// </summary>
/// <param name="WordBits">w: 32 or 64.</param>
/// <param name="Tag">16 bytes, little-endian.</param>
/// <param name="Words">Little-endian.</param>
public sealed record SealedVector(int WordBits, ByteString Tag, Payload Words)
{
    /// <summary>The size of a tag, in bytes.</summary>
    public const int TagSize = 16;

    /// <summary>Whether the word size, the tag and the length are valid. Check this for each vector from a peer.
    /// </summary>
    public bool IsWellFormed => WordBits is (32 or 64) && Tag.Length == TagSize && HasValidLength;

    private bool HasValidLength =>
        Words.Length > 0 && Words.Length <= Array.MaxLength && Words.Length % (WordBits / 8) == 0;

    /// <param name="words">The vector keeps this array.</param>
    public static SealedVector Of(int wordBits, UInt128 tag, byte[] words)
    {
        var bytes = new byte[TagSize];
        BinaryPrimitives.WriteUInt128LittleEndian(bytes, tag);
        return new SealedVector(wordBits, ByteString.Wrap(bytes), Payload.Of(ByteString.Wrap(words)));
    }

    /// <summary>The tag as a number. Its bytes are little-endian.</summary>
    public UInt128 ReadTag() => BinaryPrimitives.ReadUInt128LittleEndian(Tag.Span);
}

/// <summary>One hospital's entry in a sum: the public values from which its one-time pad is derived.</summary>
/// <param name="Nonce">16 bytes. Another vector has another nonce.</param>
/// <param name="Note">The head of its privacy ledger; null in a job without differential privacy.</param>
public sealed record Contribution(HospitalId Hospital, ByteString Nonce, SignedLedgerHead? Note)
{
    /// <summary>The size of a nonce, in bytes.</summary>
    public const int NonceSize = 16;
}

/// <summary>
/// The encrypted result of one round's secure aggregation, as the hub stores and sends it. The masks have cancelled or
/// been removed, but the one-time pads remain, and only a hospital can remove them with <see cref="SumCipher"/>.
/// </summary>
/// <param name="Contributions">One for each hospital in the sum, sorted.</param>
public sealed record SealedSum(RoundOffer Offer, ImmutableArray<Contribution> Contributions, SealedVector Vector)
{
    /// <summary>The hospitals in the sum (U in SecureAggregation.md).</summary>
    public ImmutableArray<HospitalId> ListHospitals() => [.. Contributions.Select(part => part.Hospital)];

    /// <summary>The same sum, with its words in another form: in the message, or in a file.</summary>
    public SealedSum With(Payload words) => this with { Vector = Vector with { Words = words } };
}
