//  Encryption of messages
//      Hides a message, and reveals any change of it.
//  Source:   AES-256-GCM (SP 800-38D), with a random nonce of 96 bits and a tag of 128 bits.
//  Size:     nonce, ciphertext, tag: 28 bytes more than the message.
//  Padding:  a padded message is its length in four bytes, the message, and zeros. Up to 1 MiB, the whole is a power of
//            two and at least 1 KiB. So its length says little about the digits of the numbers in it.

using System.Buffers.Binary;
using System.Numerics;
using System.Security.Cryptography;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Randomness;

namespace FedActors.Protocol.Keys;

/// <summary>Encrypts and decrypts messages under a <see cref="SecretKey"/>.</summary>
public static class Cipher
{
    /// <summary>The bytes that encryption adds to a message.</summary>
    public const int Overhead = NonceSize + TagSize;

    private const int NonceSize = 12;
    private const int TagSize = 16;
    private const int MinPadded = 1 << 10;
    private const int MaxPadded = 1 << 20;

    public static ByteString Encrypt(SecretKey key, ReadOnlySpan<byte> message, IRandomSource random)
    {
        var bytes = new byte[NonceSize + message.Length + TagSize];
        message.CopyTo(bytes.AsSpan(NonceSize));
        return EncryptInPlace(key, bytes, random);
    }

    /// <summary>Encrypts a message whose length is a secret too.</summary>
    /// <param name="minLength">The message is padded at least to this length.</param>
    public static ByteString EncryptPadded(
        SecretKey key, ReadOnlySpan<byte> message, IRandomSource random, int minLength = 0)
    {
        var bytes = new byte[GetPaddedLength(Math.Max(message.Length, minLength))];
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(NonceSize), message.Length);
        message.CopyTo(bytes.AsSpan(NonceSize + sizeof(int)));
        return EncryptInPlace(key, bytes, random);
    }

    /// <summary>The bytes that <see cref="EncryptPadded"/> makes of a message with this length.</summary>
    public static int GetPaddedLength(int length)
    {
        var padded = Math.Max(MinPadded, sizeof(int) + length);
        if (padded < MaxPadded)
            padded = (int)BitOperations.RoundUpToPowerOf2((uint)padded);
        return padded + Overhead;
    }

    /// <summary>Reverses <see cref="Encrypt"/>. Null if the bytes were changed, or have another key.</summary>
    public static SecretBuffer? Decrypt(SecretKey key, ByteString encrypted)
    {
        if (encrypted.Length < NonceSize + TagSize)
            return null;
        var message = new SecretBuffer(encrypted.Length - NonceSize - TagSize);
        return TryDecrypt(key, encrypted.Span, message.Span) ? message : null;
    }

    /// <summary>Decrypts a key. Null if the bytes were changed, have another key, or hold no key.</summary>
    public static SecretKey? DecryptKey(SecretKey key, ByteString encrypted)
    {
        using var message = Decrypt(key, encrypted);
        return message?.Length == SecretKey.Size ? SecretKey.Copy(message.Span) : null;
    }

    /// <summary>Reverses <see cref="EncryptPadded"/>. Null if the bytes were changed, or have another key.</summary>
    public static byte[]? DecryptPadded(SecretKey key, ByteString encrypted)
    {
        if (encrypted.Length < NonceSize + sizeof(int) + TagSize)
            return null;
        var padded = new byte[encrypted.Length - NonceSize - TagSize];
        if (!TryDecrypt(key, encrypted.Span, padded))
            return null;
        var length = BinaryPrimitives.ReadUInt32BigEndian(padded);
        return length <= padded.Length - sizeof(int) ? padded.AsSpan(sizeof(int), (int)length).ToArray() : null;
    }

    private static ByteString EncryptInPlace(SecretKey key, byte[] bytes, IRandomSource random)
    {
        var nonce = bytes.AsSpan(0, NonceSize);
        var text = bytes.AsSpan(NonceSize..^TagSize);
        random.Fill(nonce);
        using var cipher = new AesGcm(key.Span, TagSize);
        cipher.Encrypt(nonce, text, text, bytes.AsSpan(^TagSize));
        return ByteString.Wrap(bytes);
    }

    private static bool TryDecrypt(SecretKey key, ReadOnlySpan<byte> bytes, Span<byte> message)
    {
        using var cipher = new AesGcm(key.Span, TagSize);
        try
        {
            cipher.Decrypt(bytes[..NonceSize], bytes[NonceSize..^TagSize], bytes[^TagSize..], message);
            return true;
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }
    }
}
