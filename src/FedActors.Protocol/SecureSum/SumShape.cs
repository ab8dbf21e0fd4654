using FedActors.Protocol.Cryptography;

namespace FedActors.Protocol.SecureSum;

/// <summary>
/// The parameters that secure aggregation needs for a round. Each hospital derives them from its own state, and they
/// are never sent.
/// </summary>
/// <param name="WordBits">w: 32 or 64.</param>
/// <param name="Words">d: the words in a vector.</param>
/// <param name="Plan">The hash of the job, the state, the step, its code and its noise, and of all earlier sums.
/// </param>
public sealed record SumShape(int WordBits, int Words, Thresholds Thresholds, Digest Plan)
{
    /// <summary>The length of the words in bytes.</summary>
    public int Bytes => checked(Words * (WordBits / 8));
}
