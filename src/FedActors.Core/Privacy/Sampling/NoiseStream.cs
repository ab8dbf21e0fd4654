using System.Runtime.InteropServices;
using System.Security.Cryptography;
using FedActors.Protocol.Randomness;

namespace FedActors.Core.Privacy.Sampling;

/// <summary>
/// Supplies the randomness for all steps under one ledger charge: exact discrete Gaussians, and random words for
/// sampling patients. Its key comes from the operating system's generator and is wiped at the end. Not thread-safe.
/// </summary>
public sealed class NoiseStream : IDisposable
{
    private const int Max = 32 * GaussianBlock.Size;

    private readonly DiscreteGaussian _gaussian;
    private readonly AesRandomSource _source;
    private readonly long[] _noise;
    private int _next;

    /// <param name="expected">An estimate of the Gaussians in a step. It sets the size of the buffers.</param>
    public NoiseStream(DiscreteGaussian gaussian, IRandomSource random, int expected)
    {
        _gaussian = gaussian;
        _source = new AesRandomSource(random, 4L * expected);
        Words = new RandomWordBuffer(_source, expected);
        var whole = (expected + GaussianBlock.Size - 1) & -GaussianBlock.Size;
        _noise = new long[Math.Clamp(whole, GaussianBlock.Size, Max)];

        // The first noise precedes the choice of patients. So a test can give neighbouring tables the same noise.
        _gaussian.Fill(Words, _noise);
    }

    /// <summary>Independent random bits.</summary>
    internal RandomWordBuffer Words { get; }

    /// <summary>Draws at least one and at most <paramref name="count"/> independent numbers. They are valid until the
    /// next call.</summary>
    /// <param name="count">At least 1.</param>
    public ReadOnlySpan<long> Next(int count)
    {
        if (_next == _noise.Length)
        {
            _gaussian.Fill(Words, _noise);
            _next = 0;
        }
        var given = _noise.AsSpan(_next, Math.Min(count, _noise.Length - _next));
        _next += given.Length;
        return given;
    }

    /// <summary>Wipes the noise that is left.</summary>
    public void Dispose()
    {
        CryptographicOperations.ZeroMemory(MemoryMarshal.AsBytes(_noise.AsSpan()));
        Words.Dispose();
        _source.Dispose();
    }
}
