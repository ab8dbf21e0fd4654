using FedActors.Protocol.Cryptography;

namespace FedActors.Core.Quantization;

/// <summary>
/// A sum of vectors mod 2^w. Addition is exact, so the result does not depend on the order in which updates arrive.
/// </summary>
public sealed class ModularSum
{
    private readonly byte[] _words;

    /// <param name="ringBits">32 or 64.</param>
    /// <param name="bytes">Length of every vector in bytes, a multiple of the word size.</param>
    public ModularSum(int ringBits, int bytes)
    {
        if (ringBits is not (32 or 64) || bytes % (ringBits / 8) != 0)
            throw new ArgumentException($"{bytes} bytes cannot be divided into words of {ringBits} bits.");
        RingBits = ringBits;
        _words = new byte[bytes];
    }

    /// <summary>w: 32 or 64.</summary>
    public int RingBits { get; }

    /// <summary>The sum so far, as little-endian words.</summary>
    public ReadOnlySpan<byte> Words => _words;

    /// <summary>Adds a vector.</summary>
    /// <exception cref="ArgumentException">Its length differs from the sum's.</exception>
    public void Add(ReadOnlySpan<byte> residues) => MaskStream.Add(_words, residues, RingBits);
}
