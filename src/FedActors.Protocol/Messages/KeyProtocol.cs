using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Protocol.Messages;

/// <summary>
/// The key exchange messages between Coordinator and HospitalAgent, by which a job's hospitals agree on keys that last
/// for many rounds. See SecureAggregation.md.
/// <code>
///   coordinator                          hospital
///      │ ── AnnouncementRequested ───────▶ │
///      │ ◀───────────── AnnouncementSent ─ │   or Declined
///      │ ── Members ─────────────────────▶ │
///      │ ◀───────────────────────── Keys ─ │   or Declined
///      │ ── AllKeys ─────────────────────▶ │   the first offer follows at once
/// </code>
/// </summary>
public static class KeyProtocol
{
    /// <summary>Coordinator → hospital.</summary>
    /// <param name="Ticket">A repeated question has the same ticket, and gets the same answer.</param>
    /// <param name="Job">As <see cref="SignedJob.Hash"/>.</param>
    /// <param name="NominalPatients">As <see cref="JobStart.NominalPatients"/>.</param>
    /// <param name="Ledgers">For a job with differential privacy: the newest heads of this hospital's ledgers that the
    /// hub knows.
    /// The hospital's own ledger must contain them.</param>
    public sealed record AnnouncementRequested(
        RoundId Id, long Ticket, Digest Job, long NominalPatients, ImmutableArray<SignedLedgerHead> Ledgers)
        : IRoundMessage
    {
        /// <summary>The author's signature of the job's newest submission. Default for the first one.</summary>
        public Signature Submission { get; init; }

        /// <summary>The revision of the analysis that the job's rounds have; null for the signed one.</summary>
        public int? Revision { get; init; }
    }

    /// <summary>Hospital → coordinator.</summary>
    public sealed record AnnouncementSent(RoundId Id, long Ticket, KeyAnnouncement Announcement) : IRoundAnswer
    {
        public HospitalId Hospital => Announcement.Hospital;

        /// <inheritdoc cref="JobAuthorization.Revision"/>
        public int? Revision { get; init; }
    }

    /// <summary>Coordinator → hospital.</summary>
    /// <param name="Announcements">Sorted by hospital.</param>
    public sealed record Members(RoundId Id, ImmutableArray<KeyAnnouncement> Announcements) : IRoundMessage;

    /// <summary>Hospital → coordinator.</summary>
    /// <param name="Envelopes">One for each other member, sorted.</param>
    /// <param name="KeyId">From the first member: the id of the key generation's job key. Otherwise default.</param>
    public sealed record Keys(
        RoundId Id, HospitalId Hospital, Digest Generation, Digest KeyId,
            ImmutableArray<KeyEnvelope> Envelopes) : IRoundAnswer;

    /// <summary>Coordinator → hospital.</summary>
    /// <param name="Envelopes">What each other member has sent to this hospital, sorted.</param>
    public sealed record AllKeys(RoundId Id, Digest Generation, ImmutableArray<KeyEnvelope> Envelopes) : IRoundMessage;
}
