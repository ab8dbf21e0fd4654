using System.Security.Cryptography;

namespace FedActors.Protocol.Randomness;

/// <summary>
/// A source of random bytes. Production code uses <see cref="SecureRandomSource"/>. Only Simulation and tests have a
/// seeded source.
/// </summary>
public interface IRandomSource
{
    /// <summary>Overwrites all of <paramref name="bytes"/>.</summary>
    void Fill(Span<byte> bytes);
}

/// <summary>The operating system's secure random generator.</summary>
public sealed class SecureRandomSource : IRandomSource
{
    public static SecureRandomSource Instance { get; } = new();

    public void Fill(Span<byte> bytes) => RandomNumberGenerator.Fill(bytes);
}
