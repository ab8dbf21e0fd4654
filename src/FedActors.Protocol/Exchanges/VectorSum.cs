using FedActors.Protocol.Buffers;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Exchanges;

/// <summary>
/// The hub's accumulator in secure aggregation: the modular sum of masked vectors and their tags. Addition is exact, so
/// order does not matter. If the vectors' words are already in a <see cref="RunningSum"/>, only their tags are added
/// here. Not thread-safe.
/// </summary>
public sealed class VectorSum(int wordBits, int bytes)
{
    private byte[]? _words;
    private RunningSum? _running;
    private UInt128 _tag;
    private int _count;

    private byte[] Words => _words ??= CreateZeros();

    /// <param name="vector">With this sum's word size and length.</param>
    /// <exception cref="InvalidOperationException">Only some vectors are in the running sum.</exception>
    /// <inheritdoc cref="Payload.AddTo" path="/exception"/>
    public void Add(SealedVector vector)
    {
        var running = FindRunningSum(vector.Words);
        if (_count > 0 && running != _running)
            throw new InvalidOperationException("The vectors of one sum must arrive in the same way.");
        _running = running;
        if (running is null)
            vector.Words.AddTo(Words, wordBits);
        _tag = unchecked(_tag + vector.ReadTag());
        _count++;
    }

    /// <inheritdoc cref="UnmaskingKeys.Apply" path="/exception"/>
    public void Remove(UnmaskingKeys masks) => _tag = masks.Apply(_tag, Words, wordBits);

    /// <summary>The sum. It shares this object's memory, so change nothing afterwards.</summary>
    /// <inheritdoc cref="RunningSum.Finish" path="/exception"/>
    public SealedVector ToVector() => _running is null
        ? SealedVector.Of(wordBits, _tag, Words)
        : SealedVector.Of(wordBits, _tag, []) with { Words = _running.Finish(_count) };

    // A finished sum has its bytes in memory, and is added like any other vector.
    private static RunningSum? FindRunningSum(Payload words) =>
        words.IsInMemory ? null : (words as Payload.Accumulated)?.Sum;

    private byte[] CreateZeros()
    {
        LargeObjectCollector.Collect(bytes);
        return new byte[bytes];
    }
}
