using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Adding;

/// <summary>
/// Coordinator ↔ RoundSupervisor ↔ SecureAggregator, one attempt, within the hub:
/// <code>
///   coordinator          supervisor                   aggregator
///      │ ── OpenRound ──────▶ │                            │   the round is durable; hospitals are invited
///      │                      │ ── BeginSession ─────────▶ │   once the vectors are ready
///      │                      │ ◀─────── SessionAdvanced ─ │   ×2: make U1, U2 durable
///      │                      │ ── SessionDurable ───────▶ │
///      │                      │ ── GiveUp ───────────────▶ │   a hospital has left
///      │                      │ ◀─────── CollectionEnded ─ │   U3, with the running sum
///      │                      │ ── OpenSum ──────────────▶ │   both are durable
///      │                      │ ◀────────── SharesWanted ─ │   a quorum signed the survivors
///      │                      │ ◀─ SumOpened, SumRefused ─ │
///      │                      │ ◀──────── AggregatorLost ─ │   its node is gone: another aggregator continues
///      │ ◀─ RoundEnded/Failed │                            │
///      │ ── CloseRound ─────▶ │                            │   the model is durable, the round committed
/// </code>
/// </summary>
public static class SupervisionProtocol
{
    public interface ISupervisionMessage : IWireMessage
    {
        RoundId Id { get; }
    }

    /// <summary>A message between a supervisor and the aggregator of a secure session. The aggregator may run on
    /// another node of the hub.</summary>
    public interface ISessionMessage : ISupervisionMessage;

    /// <summary>A message that controls a session. It holds only names, numbers and a sentence: no stored data and
    /// nothing that a hospital signed.</summary>
    public interface IControlMessage : ISessionMessage
    {
        /// <summary>Whether the values are valid. A message from another node bypasses the checks of the
        /// constructors.</summary>
        bool IsValid();
    }

    /// <summary>Coordinator → supervisor. Open the round, or continue it after a crash.</summary>
    /// <param name="PreviousSum">SHA-256 of the sum that led to the model. In the first round, SHA-256 of an empty
    /// input.</param>
    public sealed record OpenRound(
        RoundId Id, CompiledJob Job, Digest Model, Digest PreviousSum, ImmutableArray<HospitalId> Cohort,
        SumShape Shape) : ISupervisionMessage
    {
        /// <inheritdoc cref="RoundProtocol.RoundOffered.Findings"/>
        public Digest Findings { get; init; }

        /// <summary>The hash of findings and model together.</summary>
        public Digest State { get; init; }

        /// <summary>The hash by which hospitals know the job's start weights; null if the job names none.</summary>
        public Digest? Start { get; init; }

        /// <summary>The newest heads of the hospitals' privacy ledgers that the hub knows.</summary>
        public ImmutableArray<SignedLedgerHead> Ledgers { get; init; } = [];

        /// <summary>Whether the round is offered only after enough hospitals have said that they are ready.</summary>
        public bool AsksFirst { get; init; }

        /// <summary>Refusals of earlier attempts. The log does not repeat them. A hospital whose refusal is lasting is
        /// not asked.</summary>
        public ImmutableArray<Dropout> Refusals { get; init; } = [];
    }

    /// <summary>Supervisor → coordinator. The sum is open.</summary>
    /// <param name="Residues">The words of the sum.</param>
    public sealed record RoundEnded(
        RoundId Id, ImmutableArray<byte> Residues, Digest SumHash, ImmutableArray<HospitalId> Survivors,
        ImmutableArray<Dropout> Dropped, DateTimeOffset OpenedAt, long BytesUp) : ISupervisionMessage
    {
        /// <summary>Heads of privacy ledgers that hospitals showed in the attempt, each signed by its
        /// hospital.</summary>
        public ImmutableArray<SignedLedgerHead> Ledgers { get; init; } = [];
    }

    /// <summary>Supervisor → coordinator. The attempt ended without a sum. The reason is journaled.</summary>
    public sealed record RoundFailed(RoundId Id, FaultNumber Number, string Reason, ImmutableArray<Dropout> Dropped)
        : ISupervisionMessage
    {
        /// <summary>When the supervisor's journal recorded the failure; null if it did not.</summary>
        public DateTimeOffset? At { get; init; }

        /// <summary>As in <see cref="RoundEnded"/>.</summary>
        public ImmutableArray<SignedLedgerHead> Ledgers { get; init; } = [];
    }

    /// <summary>Coordinator → supervisor. An operator ended the job. End the attempt without a sum, unless the sum is
    /// already open.</summary>
    public sealed record AbortRound(RoundId Id, string Reason) : ISupervisionMessage;

    /// <summary>Coordinator → supervisor. The attempt is over. <paramref name="Committed"/> is the new model,
    /// or null if the attempt failed.</summary>
    public sealed record CloseRound(RoundId Id, Digest? Committed) : ISupervisionMessage;

    /// <summary>Supervisor → aggregator. Open a secure session, or continue the one in
    /// <paramref name="Journal"/>.</summary>
    /// <param name="Trained">Hospitals whose update is ready. The session does not wait for others.</param>
    /// <param name="Journal">The sets U1, U2 and U3 that are already durable.</param>
    /// <param name="Accumulator">The running sum if U3 is durable; else empty.</param>
    public sealed record BeginSession(
        RoundId Id, RoundSpec Spec, ImmutableArray<HospitalId> Trained, ImmutableArray<AggregationEvent> Journal,
        ImmutableArray<byte> Accumulator) : ISessionMessage
    {
        /// <summary>As in <see cref="OpenRound"/>. The aggregator rejects older heads.</summary>
        public ImmutableArray<SignedLedgerHead> Ledgers { get; init; } = [];
    }

    /// <summary>Aggregator → supervisor. A hospital has reported that the ledger of another one is
    /// behind these heads.</summary>
    public sealed record LedgersShown(RoundId Id, ImmutableArray<SignedLedgerHead> Heads) : ISessionMessage;

    /// <summary>Aggregator → supervisor. Make U1 or U2 durable before the hospitals learn of it.</summary>
    public sealed record SessionAdvanced(RoundId Id, AggregationEvent Fixed) : ISessionMessage;

    /// <summary>Supervisor → aggregator. The set is durable. Continue.</summary>
    public sealed record SessionDurable(RoundId Id) : IControlMessage
    {
        public bool IsValid() => RoundId.IsValid(Id);
    }

    /// <summary>Aggregator → supervisor. A quorum signed the survivors. The aggregator now asks for the shares that
    /// open the sum.</summary>
    public sealed record SharesWanted(RoundId Id) : IControlMessage
    {
        public bool IsValid() => RoundId.IsValid(Id);
    }

    /// <summary>Supervisor → aggregator. This hospital's update will not come.</summary>
    public sealed record GiveUp(RoundId Id, HospitalId Hospital) : IControlMessage
    {
        public bool IsValid() => RoundId.IsValid(Id) && HospitalId.IsValid($"{Hospital}");
    }

    /// <summary>Aggregator → supervisor. This hospital dropped out of the attempt.</summary>
    public sealed record HospitalOut(RoundId Id, HospitalId Hospital, DropReason Reason, string Detail)
        : IControlMessage
    {
        /// <summary>The hospital could not be asked.</summary>
        /// <param name="why">The reason, such as "suspended". Null means away.</param>
        public static HospitalOut NotThere(RoundId id, HospitalId hospital, string? why) =>
            new(id, hospital, DropReason.Silent, $"Not asked: {why ?? "away"}.");

        public bool IsValid() =>
            RoundId.IsValid(Id) && HospitalId.IsValid($"{Hospital}") && Enum.IsDefined(Reason) && Detail is not null;
    }

    /// <summary>Aggregator → supervisor. The running sum is complete.</summary>
    /// <param name="Accumulator">The running sum's bytes.</param>
    /// <param name="Name">Their SHA-256.</param>
    public sealed record CollectionEnded(
        RoundId Id, ImmutableArray<HospitalId> Complete, ImmutableArray<byte> Accumulator, Digest Name,
        long BytesReceived) : ISessionMessage;

    /// <summary>Supervisor → aggregator. The survivor set and the running sum are durable. Open the sum.</summary>
    public sealed record OpenSum(RoundId Id) : ISupervisionMessage;

    /// <summary>Aggregator → supervisor.</summary>
    /// <param name="Residues">The words of the sum.</param>
    /// <param name="Survivors">The hospitals whose vectors are in it, sorted.</param>
    public sealed record SumOpened(
        RoundId Id, ImmutableArray<byte> Residues, Digest SumHash, ImmutableArray<HospitalId> Survivors)
        : ISupervisionMessage;

    /// <summary>Aggregator → supervisor. There is no sum. Either it failed its check and is not published,
    /// or too few hospitals are left to open it.</summary>
    public sealed record SumRefused(RoundId Id, FaultNumber Number, string Reason) : IControlMessage
    {
        public bool IsValid() => RoundId.IsValid(Id) && Number.IsValid() && Reason is not null;
    }

    /// <summary>Aggregator → supervisor. The aggregator's node cannot be reached. Another aggregator continues from the
    /// durable state.</summary>
    public sealed record AggregatorLost(RoundId Id, string Node, string Reason) : ISupervisionMessage;
}
