using System.Collections.Immutable;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.RoundSupervisors;

/// <summary>
/// A journal event for an attempt with dropout recovery. A hospital accepts only one version of each set, so a
/// restarted hub must announce the same sets again.
/// </summary>
internal abstract record RoundEvent(DateTimeOffset At)
{
    /// <summary>S: exactly these hospitals mask together.</summary>
    /// <param name="Deals">Sorted by hospital.</param>
    public sealed record DealersFixed(
        DateTimeOffset At, ImmutableArray<RoundProtocol.Deal> Deals, ImmutableArray<Dropout> Dropped) : RoundEvent(At);

    /// <summary>U: the sum holds exactly these uploads, still with their masks. A large sum is in the blob store.
    /// </summary>
    /// <inheritdoc cref="SupervisionProtocol.RoundClosed" path="/param"/>
    public sealed record SurvivorsFixed(
        DateTimeOffset At, SealedSum Sum, int Iteration, ImmutableArray<int> Stored, ImmutableArray<Dropout> Dropped)
        : RoundEvent(At);
}
