using System.Security.Cryptography;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.SecureSum;

//  Key schedule
//      Derives every key of a session from a shared secret or a seed. The key also depends on both parties' view of the
//      round.
//  Source:   HKDF-SHA256 (RFC 5869); salt = session id, info = canonical encoding of a label and the context.
//  Size:     32 bytes a key.
//  Reason:   if the hub shows two hospitals different keys, members or models, they derive different masks. These masks
//            do not cancel, and the hub learns only noise.
//  Proof:    KeyAgreement.md

/// <summary>Derives the keys of one session.</summary>
public static class KeySchedule
{
    /// <summary>Bytes of every key.</summary>
    public const int KeySize = 32;

    /// <summary>HKDF-Extract with the session as salt.</summary>
    /// <param name="secret">A raw shared secret or a seed.</param>
    /// <param name="extracted">32 bytes; overwritten.</param>
    public static void Extract(Digest session, ReadOnlySpan<byte> secret, Span<byte> extracted)
    {
        Span<byte> salt = stackalloc byte[Digest.Size];
        session.CopyTo(salt);
        HKDF.Extract(HashAlgorithmName.SHA256, secret, salt, extracted);
    }

    /// <summary>The key of the one envelope from <paramref name="dealer"/> to <paramref name="holder"/>.</summary>
    public static void Envelope(
        ReadOnlySpan<byte> extracted, HospitalId dealer, HospitalId holder, Digest u1, Span<byte> key)
    {
        using var info = new CanonicalWriter("FA/enc/v1");
        Expand(extracted, info.Hospital(dealer).Hospital(holder).Digest(u1), key);
    }

    /// <summary>The key of the mask that two hospitals share. Both derive the same key.</summary>
    public static void Pair(
        ReadOnlySpan<byte> extracted, HospitalId one, HospitalId other, in MaskContext context, Span<byte> key)
    {
        using var info = new CanonicalWriter("FA/pair/v1");
        info.Hospital(one < other ? one : other).Hospital(one < other ? other : one);
        info.Int32(context.WordBits).Int64(context.Coordinates);
        info.Digest(context.U1).Digest(context.U2).Digest(context.Model);
        Expand(extracted, info, key);
    }

    /// <summary>The key of a hospital's own mask, from its seed.</summary>
    public static void Self(
        Digest session, ReadOnlySpan<byte> seed, HospitalId hospital, in MaskContext context, Span<byte> key)
    {
        Span<byte> extracted = stackalloc byte[KeySize];
        Extract(session, seed, extracted);
        using var info = new CanonicalWriter("FA/self/v1");
        info.Hospital(hospital).Int32(context.WordBits).Int64(context.Coordinates).Digest(context.U2);
        Expand(extracted, info, key);
        CryptographicOperations.ZeroMemory(extracted);
    }

    /// <summary>
    /// The commitment to a hospital's seed. It allows checking a seed that was recovered from shares.
    /// </summary>
    public static Digest SeedCommitment(Digest session, HospitalId hospital, ReadOnlySpan<byte> seed)
    {
        using var writer = new CanonicalWriter("FA/cb/v1");
        return writer.Digest(session).Hospital(hospital).Bytes(seed).Hash();
    }

    private static void Expand(ReadOnlySpan<byte> extracted, CanonicalWriter info, Span<byte> key) =>
        HKDF.Expand(HashAlgorithmName.SHA256, extracted, key[..KeySize], info.ToArray());
}

/// <summary>The values that the masks of a session depend on, besides the session id.</summary>
/// <param name="WordBits">32 or 64.</param>
/// <param name="Coordinates">Length of the vector.</param>
/// <param name="U1">Hash of the keys.</param>
/// <param name="U2">Hash of the hospitals that shared.</param>
/// <param name="Model">Hash of the model the update starts from.</param>
public readonly record struct MaskContext(int WordBits, int Coordinates, Digest U1, Digest U2, Digest Model);
