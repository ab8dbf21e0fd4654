using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.RoundSupervisors;

/// <summary>
/// The messages between Coordinator and RoundSupervisor for one attempt:
/// <code>
///   coordinator                                  supervisor
///      │ ── BeginRound ───────────────────────────▶ │   the offer is durable
///      │ ── AbortRound ───────────────────────────▶ │   if an operator ends the job
///      │ ◀──────────────────── what hospitals ask ─ │   SumsRequested, StartRequested, Reported
///      │ ◀─ RoundClosed, RoundFailed or Agreed ──── │   the supervisor's last message; it stops then
/// </code>
/// </summary>
internal static class SupervisionProtocol
{
    public interface ISupervisionMessage : IWireMessage
    {
        RoundId Id { get; }
    }

    /// <summary>Coordinator → supervisor. Make the offer, or continue its attempt after a crash.</summary>
    /// <param name="Absent">Why the other participants are not invited.</param>
    public sealed record BeginRound(RoundProtocol.Offered Offered, SignedJob Job, ImmutableArray<Dropout> Absent)
        : ISupervisionMessage
    {
        public RoundId Id => Offered.Id;

        /// <summary>The hospitals in the sum of the round before. Their rejections of that sum count.</summary>
        public ImmutableArray<HospitalId> Previous { get; init; } = [];

        /// <summary>Whether all participants must be ready before any of them begins.</summary>
        public bool AwaitsAll { get; init; }

        /// <summary>Refusals of earlier attempts. The log does not repeat them.</summary>
        public ImmutableArray<Dropout> Refusals { get; init; } = [];
    }

    /// <summary>Coordinator → supervisor. An operator ended the job. End the attempt without a sum.</summary>
    public sealed record AbortRound(RoundId Id, string Reason) : ISupervisionMessage;

    /// <summary>Supervisor → coordinator. Only the pads remain on the sum.</summary>
    /// <param name="Stored">For each hospital of the sum, as <see cref="RoundProtocol.Upload.Stored"/>.</param>
    public sealed record RoundClosed(
        SealedSum Sum, int Iteration, ImmutableArray<int> Stored, ImmutableArray<Dropout> Dropped)
        : ISupervisionMessage
    {
        public RoundId Id => Sum.Offer.Id;
    }

    /// <summary>Supervisor → coordinator. The attempt ended without a sum.</summary>
    public sealed record RoundFailed(RoundId Id, FaultNumber Number, string Reason, ImmutableArray<Dropout> Dropped)
        : ISupervisionMessage;

    /// <summary>Supervisor → coordinator. More hospitals than may be corrupt have declined alike: the job is done, the
    /// last sum is false, or the step needs another draw.</summary>
    /// <param name="Subject">As <see cref="RoundProtocol.Declined.Subject"/>.</param>
    public sealed record Agreed(RoundId Id, DropReason Reason, int Subject, ImmutableArray<Dropout> Dropped)
        : ISupervisionMessage;
}
