using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Exchanges;

/// <summary>A running sum of sealed vectors. Addition is exact, so their order does not matter. Not thread-safe.
/// </summary>
public sealed class VectorSum(int wordBits, int bytes)
{
    private readonly byte[] _words = new byte[bytes];
    private UInt128 _tag;

    /// <param name="vector">With this sum's word size and length.</param>
    /// <inheritdoc cref="Payload.AddTo" path="/exception"/>
    public void Add(SealedVector vector)
    {
        vector.Words.AddTo(_words, wordBits);
        _tag = unchecked(_tag + vector.ReadTag());
    }

    /// <inheritdoc cref="Unmasking.Apply" path="/exception"/>
    public void Remove(Unmasking masks) => _tag = masks.Apply(_tag, _words, wordBits);

    /// <summary>The sum. It shares this object's memory, so change nothing afterwards.</summary>
    public SealedVector ToVector() => SealedVector.Of(wordBits, _tag, _words);
}
