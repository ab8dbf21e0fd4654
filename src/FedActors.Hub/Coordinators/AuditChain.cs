//  Audit chain
//      Links every committed round to all earlier rounds: link(r) = SHA-256 of link(r - 1) and of the journal's record
//      of round r. Link 0 covers the job, its signed terms and its hospitals.
//  Source:   Haber, Stornetta, "How to time-stamp a digital document", J. Cryptology 3 (1991), section 5.1.
//  Shows:    a person who wrote down one link can detect every later change to the rounds up to that link.
//  Limit:    if nobody wrote down a link, the chain cannot show that a whole journal was replaced.

using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.Coordinators;

/// <summary>Computes the links in a job's audit hash chain.</summary>
internal static class AuditChain
{
    /// <summary>Link 0.</summary>
    public static Digest Begin(FederationEvent.JobOpened job) => new CanonicalWriter("FA/audit-job/v1")
        .Int64(job.At.UtcTicks).Text(job.Job).Digest(job.Signed).Hospitals(job.Roster).ToDigest();

    /// <summary>The link after a change of the hospitals. The next committed round's link covers it.</summary>
    /// <param name="previous">The link before it.</param>
    public static Digest After(Digest previous, FederationEvent.RosterChanged change) =>
        new CanonicalWriter("FA/audit-roster/v1").Digest(previous).Int64(change.At.UtcTicks).Hospitals(change.Roster)
            .ToDigest();

    /// <summary>The link with which a job starts again.</summary>
    /// <param name="previous">The last link of the interrupted run.</param>
    public static Digest After(Digest previous, FederationEvent.RevisionRaised raised) =>
        new CanonicalWriter("FA/audit-revision/v1").Digest(previous).Int64(raised.At.UtcTicks).Int32(raised.Revision)
            .ToDigest();

    /// <summary>The link after hospitals have rejected the last committed sum.</summary>
    /// <param name="previous">The link of that sum.</param>
    public static Digest After(Digest previous, FederationEvent.AttemptFailed rejection) =>
        new CanonicalWriter("FA/audit-rejection/v1").Digest(previous).Int64(rejection.At.UtcTicks).ToDigest();

    /// <summary>
    /// The link of a committed round. It covers the hospitals in the sum, the dropouts with their reasons, the sealed
    /// sum, and the signed heads of the privacy ledgers. It does not cover traffic and duration.
    /// </summary>
    /// <param name="previous">The link before it.</param>
    public static Digest After(Digest previous, FederationEvent.RoundCommitted round)
    {
        var record = round.Record;
        var vector = round.Sum.Vector;
        var writer = new CanonicalWriter("FA/audit-round/v2").Digest(previous).Int64(round.At.UtcTicks)
            .Int32(record.Id.Round).Int32(record.Id.Attempt).Digest(round.Sum.Offer.Hash)
            .Bytes(vector.Tag).Digest(vector.Words.WithHash().FileHash!.Value)
            .Hospitals(record.Included).Int32(record.Dropped.Length);
        foreach (var drop in record.Dropped)
            writer.Hospital(drop.Hospital).Int32((int)drop.Phase).Int32((int)drop.Reason).Text(drop.Detail);
        writer.Int32(round.Ledgers.Length);
        foreach (var head in round.Ledgers)
            SignedLedgerHead.Write(head, writer);
        return writer.ToDigest();
    }
}
