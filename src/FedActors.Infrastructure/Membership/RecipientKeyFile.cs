using System.Security.Cryptography;
using FedActors.Files;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Keys;

namespace FedActors.Infrastructure.Membership;

/// <summary>
/// Stores the seed of a researcher's <see cref="HybridKey"/>. Once a passphrase is set, the file holds a preamble,
/// nonce, tag and the seed encrypted with AES-256-GCM, under a key derived from the researcher's private signing key
/// with HKDF-SHA-256. One passphrase thus protects both keys, and changing it rewrites only one file.
/// </summary>
internal static class RecipientKeyFile
{
    private const int KeyBytes = 32, NonceBytes = 12, TagBytes = 16;

    private static ReadOnlySpan<byte> Preamble => "fedactors encrypted reader key 1\n"u8;

    public static void Write(string path, HybridKey reader) =>
        AtomicFile.Write(path, file => file.Write(reader.Seed), isFlushed: true, temporary: $"{path}.tmp");

    public static void WriteEncrypted(string path, HybridKey reader, ECDsa signingKey)
    {
        var nonce = RandomNumberGenerator.GetBytes(NonceBytes);
        var tag = new byte[TagBytes];
        var encrypted = new byte[HybridKey.SeedSize];
        using var cipher = CreateCipher(signingKey);
        cipher.Encrypt(nonce, reader.Seed, encrypted, tag);
        PrivateFile.WriteAllBytes(path, [.. Preamble, .. nonce, .. tag, .. encrypted], isFlushed: true);
    }

    /// <exception cref="ArgumentException">The file is damaged.</exception>
    /// <exception cref="CryptographicException">The file is damaged, or belongs to another signing key.</exception>
    public static HybridKey Read(string path, ECDsa signingKey)
    {
        var bytes = File.ReadAllBytes(path);
        Span<byte> seed = stackalloc byte[HybridKey.SeedSize];
        try
        {
            if (!bytes.AsSpan().StartsWith(Preamble))
                return new HybridKey(bytes);
            var rest = bytes.AsSpan(Preamble.Length);
            using var cipher = CreateCipher(signingKey);
            cipher.Decrypt(rest[..NonceBytes], rest[(NonceBytes + TagBytes)..], rest.Slice(NonceBytes, TagBytes), seed);
            return new HybridKey(seed);
        }
        finally
        {
            CryptographicOperations.ZeroMemory(bytes);
            CryptographicOperations.ZeroMemory(seed);
        }
    }

    private static AesGcm CreateCipher(ECDsa signingKey)
    {
        var secret = signingKey.ExportParameters(includePrivateParameters: true).D;
        Span<byte> key = stackalloc byte[KeyBytes];
        try
        {
            HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, key, salt: [], info: Preamble);
            return new AesGcm(key, TagBytes);
        }
        finally
        {
            CryptographicOperations.ZeroMemory(secret);
            CryptographicOperations.ZeroMemory(key);
        }
    }
}
