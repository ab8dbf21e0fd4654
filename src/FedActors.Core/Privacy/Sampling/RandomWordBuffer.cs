using System.Runtime.InteropServices;
using System.Security.Cryptography;
using FedActors.Protocol.Randomness;

namespace FedActors.Core.Privacy.Sampling;

/// <summary>
/// Buffers random 64-bit words in blocks, and wipes them after use because they would reveal the noise.
/// </summary>
internal sealed class RandomWordBuffer : IDisposable
{
    /// <summary>Largest number of words in one unit of <see cref="Take"/>.</summary>
    public const int Min = 64;

    private const int Max = 1024;

    private readonly IRandomSource _source;
    private readonly ulong[] _words;
    private int _next;

    /// <param name="expected">An estimate of the number of words that will be drawn. It sets the size of a
    /// block.</param>
    public RandomWordBuffer(IRandomSource source, long expected)
    {
        _source = source;
        _words = new ulong[(int)Math.Clamp(expected + expected / 8 + 8, Min, Max)];
        _next = _words.Length;
    }

    public ulong Next()
    {
        if (_next == _words.Length)
            Refill();
        return _words[_next++];
    }

    /// <summary>Returns the bytes of one or more units of <paramref name="unit"/> words. If the rest of a block is too
    /// short for a unit, it is skipped and never used. The bytes are valid until the next call.</summary>
    /// <param name="unit">At most <see cref="Min"/>.</param>
    /// <param name="max">Largest number of units, at least 1.</param>
    public ReadOnlySpan<byte> Take(int unit, int max)
    {
        if (_next + unit > _words.Length)
            Refill();
        var taken = unit * Math.Min(max, (_words.Length - _next) / unit);
        _next += taken;
        return MemoryMarshal.AsBytes(_words.AsSpan(_next - taken, taken));
    }

    public void Dispose() => CryptographicOperations.ZeroMemory(MemoryMarshal.AsBytes(_words.AsSpan()));

    private void Refill()
    {
        _source.Fill(MemoryMarshal.AsBytes(_words.AsSpan()));
        _next = 0;
    }
}
