using System.Security.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Numerics;

namespace FedActors.Protocol.SecureSum;

//  Share envelope
//      Seals two shares of one hospital for another, so that the hub cannot read them. The envelope opens only for that
//      holder, session, set of keys and position.
//  Source:   AES-256-GCM (SP 800-38D), a key for one envelope only (KeySchedule.Envelope),
//            96-bit random nonce, 128-bit tag.
//  Size:     92 bytes: nonce 12, shares 32 + 32, tag 16.
//  Bound:    session, U1, dealer, holder, position, threshold and number of holders are associated data.
//  Proof:    ShareEnvelope.md

/// <summary>Seals and opens pairs of shares.</summary>
public static class ShareEnvelope
{
    /// <summary>The length of a sealed envelope in bytes.</summary>
    public const int Size = NonceSize + PlainSize + TagSize;

    /// <summary>The length of the content in bytes: the share of the seed, then the share of the mask key.</summary>
    public const int PlainSize = 2 * ShamirSecretSharing.Size;

    private const int NonceSize = 12;
    private const int TagSize = 16;

    /// <summary>Seals <paramref name="shares"/>.</summary>
    /// <param name="key">32 bytes. Never use this key for anything else.</param>
    /// <param name="shares">64 bytes.</param>
    public static ByteString Seal(
        ReadOnlySpan<byte> key, in EnvelopeContext context, ReadOnlySpan<byte> shares, IRandomSource random)
    {
        var sealedBytes = new byte[Size];
        var nonce = sealedBytes.AsSpan(0, NonceSize);
        random.Fill(nonce);
        using var cipher = new AesGcm(key, TagSize);
        cipher.Encrypt(nonce, shares, sealedBytes.AsSpan(NonceSize, PlainSize),
            sealedBytes.AsSpan(NonceSize + PlainSize), context.Encode());
        return ByteString.Own(sealedBytes);
    }

    /// <summary>Opens an envelope. Returns false if it was changed, or sealed with another key or for another
    /// context.</summary>
    /// <param name="shares">64 bytes; overwritten, with zeros if the result is false.</param>
    public static bool TryOpen(
        ReadOnlySpan<byte> key, in EnvelopeContext context, ByteString envelope, Span<byte> shares)
    {
        shares.Clear();
        if (envelope.Length != Size)
            return false;
        var bytes = envelope.Span;
        using var cipher = new AesGcm(key, TagSize);
        try
        {
            cipher.Decrypt(bytes[..NonceSize], bytes.Slice(NonceSize, PlainSize), bytes[(NonceSize + PlainSize)..],
                shares, context.Encode());
            return true;
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }
    }
}

/// <summary>The context of an envelope. The envelope opens only with the same context.</summary>
/// <param name="Session">The session's id.</param>
/// <param name="U1">Hash of the keys.</param>
/// <param name="Dealer">The hospital whose secrets were shared.</param>
/// <param name="Holder">The hospital that can open the envelope.</param>
/// <param name="Position">The holder's point, from 1.</param>
/// <param name="Threshold">The number of shares that recover the secret.</param>
/// <param name="Holders">The number of holders.</param>
public readonly record struct EnvelopeContext(
    Digest Session, Digest U1, HospitalId Dealer, HospitalId Holder, int Position, int Threshold, int Holders)
{
    internal byte[] Encode()
    {
        using var writer = new CanonicalWriter("FA/share/v1");
        return writer.Digest(Session).Digest(U1).Hospital(Dealer).Hospital(Holder)
            .Int32(Position).Int32(Threshold).Int32(Holders).ToArray();
    }
}
