//  Random bits from a key
//      AES-256 in counter mode, with a key from another source. The stream has parts of 16 or 64 KiB. Each part begins
//      with the key of the next one, and old keys are wiped. So earlier parts cannot be computed from memory.
//  Source:   SP 800-38A 6.5, counters from 0; the change of keys: Bernstein, "Fast-key-erasure random-number
//            generators", 2017; the same construction as the CTR_DRBG of SP 800-90A that operating systems use.
//  Size:     one part, pinned and wiped. Each new key takes time, so long streams use long parts. Short streams use
//            short parts, because they would not need all of a long one.
//  Proof:    AesRandomSource.md

using System.Security.Cryptography;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Randomness;

namespace FedActors.Core.Privacy.Sampling;

/// <summary>
/// Expands a 32-byte key from the operating system into all the random bytes needed for noise. Not thread-safe.
/// </summary>
internal sealed class AesRandomSource : IRandomSource, IDisposable
{
    /// <summary>Bytes in a part.</summary>
    internal const int Short = 16 * 1024, Long = 64 * 1024;

    private const int KeySize = AesCounterMode.KeySize;

    private readonly SecretBuffer _key = new(KeySize);
    private readonly SecretBuffer _stream;
    private int _next;

    /// <param name="source">The operating system's generator. The constructor takes 32 bytes from it.</param>
    /// <param name="expected">An estimate of the smallest number of bytes that will be drawn.</param>
    public AesRandomSource(IRandomSource source, long expected = 0)
    {
        _stream = new SecretBuffer(expected < Long ? Short : Long);
        _next = _stream.Length;
        source.Fill(_key.Span);
    }

    /// <inheritdoc />
    /// <exception cref="ObjectDisposedException">The stream was already wiped.</exception>
    public void Fill(Span<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            if (_next == _stream.Length)
                Refill();
            var given = _stream.Span.Slice(_next, Math.Min(bytes.Length, _stream.Length - _next));
            given.CopyTo(bytes);
            bytes = bytes[given.Length..];
            _next += given.Length;
        }
    }

    /// <summary>Wipes the key and the stream.</summary>
    public void Dispose()
    {
        _key.Dispose();
        _stream.Dispose();
    }

    private void Refill()
    {
        Span<byte> schedule = stackalloc byte[AesCounterMode.ScheduleSize];
        AesCounterMode.Expand(_key.Span, schedule);
        AesCounterMode.Fill(schedule, block: 0, _stream.Span);
        CryptographicOperations.ZeroMemory(schedule);
        _stream[..KeySize].CopyTo(_key.Span);
        _stream[..KeySize].Clear();
        _next = KeySize;
    }
}
