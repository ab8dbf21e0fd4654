using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Messages;

/// <summary>
/// Everything that the hub knows about a committed round. None of it is derived from the sum's value.
/// </summary>
/// <param name="Included">The hospitals in the sum, sorted.</param>
/// <param name="Dropped">The round's other participants, with the reasons.</param>
public sealed record CommittedSum(RoundId Id, ImmutableArray<HospitalId> Included, ImmutableArray<Dropout> Dropped)
{
    /// <inheritdoc cref="RoundProtocol.Upload.Iteration"/>
    public int Iteration { get; init; }

    /// <inheritdoc cref="RoundOffer.IsGuarded"/>
    public bool IsGuarded { get; init; }

    /// <summary>The bytes of the words that the hospitals have uploaded.</summary>
    public long BytesUp { get; init; }

    /// <summary>The bytes of the sum, once for each participant.</summary>
    public long BytesDown { get; init; }

    /// <summary>From the offer to the commit, plus any pause that the hub makes between rounds.</summary>
    public TimeSpan Duration { get; init; }
}
