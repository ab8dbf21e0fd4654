using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using FedActors.Protocol.Identity;

namespace FedActors.Learning.Rounds;

/// <summary>The seed for a hospital's random choices in one round, for example the order of batches.</summary>
internal static class RoundSeed
{
    /// <summary>
    /// Calculates the SHA-256 of the job's seed (8 bytes), the round (4 bytes) and the hospital's name in UTF-8. The
    /// seed is its first 8 bytes. All numbers are little-endian.
    /// </summary>
    public static ulong Derive(long jobSeed, HospitalId hospital, int round)
    {
        Span<byte> text = stackalloc byte[12 + 3 * HospitalId.MaxLength];
        BinaryPrimitives.WriteInt64LittleEndian(text, jobSeed);
        BinaryPrimitives.WriteInt32LittleEndian(text[8..], round);
        var length = 12 + Encoding.UTF8.GetBytes(hospital.ToString(), text[12..]);
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(text[..length], hash);
        return BinaryPrimitives.ReadUInt64LittleEndian(hash);
    }
}
