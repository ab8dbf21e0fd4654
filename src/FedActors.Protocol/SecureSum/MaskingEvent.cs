using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Protocol.SecureSum;

/// <summary>
/// An event that a hospital journals before it sends a message. Events hold no secrets, only public values and content
/// of the message.
/// </summary>
public abstract record MaskingEvent(Digest Session)
{
    /// <summary>
    /// The update is masked, and the spool already holds the masked bytes. From now on, this session sends only these
    /// bytes.
    /// </summary>
    /// <param name="Spec">The round.</param>
    /// <param name="Sharers">U2.</param>
    /// <param name="Message">The announcement of the bytes, with their SHA-256.</param>
    public sealed record MaskedReady(Digest Session, RoundSpec Spec, ImmutableArray<HospitalId> Sharers, Masked Message)
        : MaskingEvent(Session)
    {
        /// <summary>New heads of the privacy ledgers of the hospitals that share masks with this one.</summary>
        public ImmutableArray<SignedLedgerHead> Ledgers { get; init; } = [];

        /// <summary>The name of the session's job.</summary>
        public string Job { get; init; } = "";
    }

    /// <summary>This hospital signed a survivor set. It signs no other set in this session.</summary>
    /// <param name="Hospitals">U3.</param>
    /// <param name="Message">The message to send.</param>
    public sealed record SurvivorSetSigned(Digest Session, ImmutableArray<HospitalId> Hospitals, Consistency Message)
        : MaskingEvent(Session);

    /// <summary>
    /// This hospital releases shares. Its update for <paramref name="Model"/> may then be part of an open sum over
    /// these hospitals.
    /// </summary>
    /// <param name="Model">Hash of the model.</param>
    /// <param name="Hospitals">U3.</param>
    /// <param name="Message">The message to send.</param>
    public sealed record SharesReleased(
        Digest Session, Digest Model, ImmutableArray<HospitalId> Hospitals, UnmaskResponse Message)
        : MaskingEvent(Session);

    /// <summary>The model of a round. This hospital trains on no other model in that round. Belongs to no
    /// session.</summary>
    /// <param name="Training">Identifies the plan, like <see cref="RoundSpec.Training"/>.</param>
    /// <param name="Round">The round that trains on the model, from 1.</param>
    /// <param name="Model">SHA-256 of the model.</param>
    /// <param name="Parameters">SHA-256 of the model without the strategy's state: another job may start from
    /// it.</param>
    /// <param name="IsComputed">Whether this hospital computed the model from an open sum. Otherwise the plan names the
    /// model, or other hospitals signed it.</param>
    public sealed record ModelKnown(Digest Training, long Round, Digest Model, Digest Parameters, bool IsComputed)
        : MaskingEvent(default(Digest))
    {
        /// <summary>Names weights and meaning, if a round of training gave the model. Another job may test it.
        /// </summary>
        public Digest? Trained { get; init; }
    }

    /// <summary>The job has ended or pauses. The hub asks for none of its stored messages again.</summary>
    public sealed record SessionsClosed(string Job) : MaskingEvent(default(Digest));

    /// <summary>The whole state. A recovery begins with the newest snapshot instead of the first event.</summary>
    /// <param name="Parameters">The hashes of all models that this hospital has computed.</param>
    public sealed record Snapshot(
        ImmutableArray<SignedLedgerHead> Ledgers, ImmutableArray<ModelKnown> Models, ImmutableArray<Digest> Parameters,
        ImmutableArray<LastMasked> Attempts, ImmutableArray<MaskedReady> Masked,
        ImmutableArray<SurvivorSetSigned> Signed,
        ImmutableArray<SharesReleased> Released) : MaskingEvent(default(Digest));
}

/// <summary>The last attempt of a plan that a hospital masked for.</summary>
public sealed record LastMasked(Digest Training, long Round, int Attempt);
