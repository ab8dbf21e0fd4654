using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.SecureAggregators;

/// <summary>
/// The messages between RoundSupervisor and SecureAggregator, which may run on another hub node:
/// <code>
///   supervisor                           aggregator
///      │ ── AddVector ───────────────────▶ │   for each upload
///      │ ── SumRequested ────────────────▶ │
///      │ ◀──────────────────────── Added ─ │
///      │ ── UnmaskRequested ─────────────▶ │   only in a guarded attempt
///      │ ◀────────── Added or SumRefused ─ │
/// </code>
/// The aggregator holds nothing that the supervisor cannot resend.
/// </summary>
internal static class AggregationProtocol
{
    public interface IAggregationMessage : IWireMessage
    {
        RoundId Id { get; }
    }

    /// <summary>A message that holds only names, numbers and a sentence: no stored data and nothing that a hospital
    /// signed.</summary>
    public interface IControlMessage : IAggregationMessage
    {
        /// <summary>Whether the values are valid. A message from another node bypasses the checks of the
        /// constructors.</summary>
        bool IsValid();
    }

    /// <summary>Supervisor → aggregator.</summary>
    /// <param name="Group">Vectors of one group have the same view and the same length. Honest hospitals are all in
    /// one group.</param>
    public sealed record AddVector(RoundId Id, int Group, SealedVector Vector) : IAggregationMessage;

    /// <summary>Supervisor → aggregator. The other groups are dropped.</summary>
    public sealed record SumRequested(RoundId Id, int Group) : IControlMessage
    {
        public bool IsValid() => RoundId.IsValid(Id) && Group >= 0;
    }

    /// <summary>Supervisor → aggregator. Remove the own masks of the survivors, and the pair masks of the dropouts.
    /// </summary>
    public sealed record UnmaskRequested(RoundId Id, SealedVector Sum, UnmaskingKeys Masks) : IAggregationMessage;

    /// <summary>Aggregator → supervisor. A large sum has its name.</summary>
    public sealed record Added(RoundId Id, SealedVector Sum) : IAggregationMessage;

    /// <summary>Aggregator → supervisor. These shares do not remove the masks.</summary>
    public sealed record SumRefused(RoundId Id, FaultNumber Number, string Reason) : IControlMessage
    {
        public bool IsValid() => RoundId.IsValid(Id) && Number.IsValid() && Reason is not null;
    }

    /// <summary>Proxy → supervisor. The aggregator's node cannot be reached.</summary>
    public sealed record AggregatorLost(string Node, string Reason);
}
