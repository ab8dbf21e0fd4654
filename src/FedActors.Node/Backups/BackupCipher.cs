//  The encryption of a backup
//      preamble, salt, pieces. The key is PBKDF2-SHA-256 of passphrase and salt, so each file has its own key.
//  Pieces:   AES-256-GCM of 64 KiB, with the piece's number as the nonce. So no piece can move. Only the last piece is
//            shorter, and it may be empty. So a file that ends elsewhere is refused, and so is one with more bytes.
//  Source:   NIST SP 800-38D; the STREAM construction of Hoang, Reyhanitabar, Rogaway and Vizár, CRYPTO 2015.

using System.Buffers.Binary;
using System.Security.Cryptography;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Backups;

/// <summary>Encrypts a stream with a passphrase, and finds every change to the result.</summary>
internal static class BackupCipher
{
    internal const int PieceBytes = 1 << 16;

    private const int SaltBytes = 32, KeyBytes = 32, NonceBytes = 12, TagBytes = 16;

    // OWASP's advice for PBKDF2 with SHA-256 (2023).
    private const int Iterations = 600_000;

    private static ReadOnlySpan<byte> Preamble => "FedActors backup 3\n"u8;

    /// <exception cref="IOException">A stream fails.</exception>
    public static void Encrypt(Stream plain, Stream encrypted, string passphrase)
    {
        var salt = RandomNumberGenerator.GetBytes(SaltBytes);
        encrypted.Write([.. Preamble, .. salt]);
        using var cipher = CreateCipher(passphrase, salt);
        var piece = new byte[PieceBytes + TagBytes];
        for (long number = 0, length = PieceBytes; length == PieceBytes; number++)
        {
            length = plain.ReadAtLeast(piece.AsSpan(0, PieceBytes), PieceBytes, throwOnEndOfStream: false);
            var text = piece.AsSpan(0, (int)length);
            cipher.Encrypt(CreateNonce(number), text, text, piece.AsSpan(text.Length, TagBytes), Preamble);
            encrypted.Write(piece, 0, text.Length + TagBytes);
        }
    }

    /// <summary>Use the output only if this method returns.</summary>
    /// <param name="where">The name of the input, for a fault.</param>
    /// <exception cref="FaultException">FA-8401: the input is damaged, or the passphrase is wrong.</exception>
    /// <exception cref="IOException">A stream fails.</exception>
    public static void Decrypt(Stream encrypted, Stream plain, string passphrase, string where)
    {
        var header = new byte[Preamble.Length + SaltBytes];
        encrypted.ReadAtLeast(header, header.Length, throwOnEndOfStream: false);
        if (!header.AsSpan().StartsWith(Preamble))
            throw new FaultException(new Fault(NodeFaults.BackupUnreadable,
                "This is not a backup of FedActors 4.0 or later, or its beginning is damaged. Nothing was changed.",
                where, "Try another copy of the file. Restore an older backup with the version that took it."));
        using var cipher = CreateCipher(passphrase, header[Preamble.Length..]);
        var piece = new byte[PieceBytes + TagBytes];
        for (long number = 0, length = piece.Length; length == piece.Length; number++)
        {
            length = encrypted.ReadAtLeast(piece, piece.Length, throwOnEndOfStream: false);
            if (!TryOpen(cipher, number, piece.AsSpan(0, (int)length)))
                throw Refuse(number == 0 ? "The passphrase is wrong, or the backup is damaged."
                    : "The backup is damaged or truncated.", where);
            plain.Write(piece, 0, (int)length - TagBytes);
        }
    }

    private static bool TryOpen(AesGcm cipher, long number, Span<byte> piece)
    {
        if (piece.Length < TagBytes)
            return false;
        try
        {
            cipher.Decrypt(CreateNonce(number), piece[..^TagBytes], piece[^TagBytes..], piece[..^TagBytes], Preamble);
            return true;
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }
    }

    private static AesGcm CreateCipher(string passphrase, byte[] salt)
    {
        var key = Rfc2898DeriveBytes.Pbkdf2(passphrase, salt, Iterations, HashAlgorithmName.SHA256, KeyBytes);
        try
        {
            return new AesGcm(key, TagBytes);
        }
        finally
        {
            CryptographicOperations.ZeroMemory(key);
        }
    }

    private static byte[] CreateNonce(long number)
    {
        var nonce = new byte[NonceBytes];
        BinaryPrimitives.WriteInt64BigEndian(nonce, number);
        return nonce;
    }

    private static FaultException Refuse(string what, string where) => new(new Fault(
        NodeFaults.BackupUnreadable, $"{what} Nothing was changed.", where,
        "Check the passphrase, then try another copy of the file, or an earlier backup."));
}
