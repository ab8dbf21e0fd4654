using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Protocol.Messages;

/// <summary>
/// Coordinator ↔ HospitalAgent. The hospitals of a job agree on keys, which serve many rounds. See BlindSums.md.
/// <code>
///   coordinator                          hospital
///      │ ── HelloWanted ─────────────────▶ │
///      │ ◀───────────────────────── Hello ─ │   or Declined
///      │ ── Members ─────────────────────▶ │
///      │ ◀────────────────────────── Keys ─ │   or Declined
///      │ ── AllKeys ─────────────────────▶ │   the first offer follows at once
/// </code>
/// </summary>
public static class KeyProtocol
{
    /// <summary>Coordinator → hospital.</summary>
    /// <param name="Ticket">A repeated question has the same ticket, and gets the same answer.</param>
    /// <param name="Job">As <see cref="SignedJob.Hash"/>.</param>
    /// <param name="NominalPatients">As <see cref="JobStart.NominalPatients"/>.</param>
    /// <param name="Ledgers">For a job with noise: the newest heads of this hospital's ledgers that the hub knows.
    /// The hospital's own ledger must contain them.</param>
    public sealed record HelloWanted(
        RoundId Id, long Ticket, Digest Job, long NominalPatients, ImmutableArray<SignedLedgerHead> Ledgers)
        : IRoundMessage
    {
        /// <summary>The author's signature of the job's newest submission. Default for the first one.</summary>
        public Signature Submission { get; init; }
    }

    /// <summary>Hospital → coordinator.</summary>
    public sealed record HelloSent(RoundId Id, long Ticket, Hello Hello) : IRoundAnswer
    {
        public HospitalId Hospital => Hello.Hospital;
    }

    /// <summary>Coordinator → hospital.</summary>
    /// <param name="Hellos">Sorted by hospital.</param>
    public sealed record Members(RoundId Id, ImmutableArray<Hello> Hellos) : IRoundMessage;

    /// <summary>Hospital → coordinator.</summary>
    /// <param name="Parcels">One for each other member, sorted.</param>
    /// <param name="KeyId">From the first member: the id of the key generation's job key. Else default.</param>
    public sealed record Keys(
        RoundId Id, HospitalId Hospital, Digest Generation, Digest KeyId,
            ImmutableArray<KeyParcel> Parcels) : IRoundAnswer;

    /// <summary>Coordinator → hospital.</summary>
    /// <param name="Parcels">What each other member has sent to this hospital, sorted.</param>
    public sealed record AllKeys(RoundId Id, Digest Generation, ImmutableArray<KeyParcel> Parcels) : IRoundMessage;
}
