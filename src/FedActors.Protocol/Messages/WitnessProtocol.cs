using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Messages;

/// <summary>
/// JobScheduler ↔ HospitalAgent, before a job begins, and when an absent hospital returns. A hub with a new database
/// can learn this only from the hospitals:
/// <code>
///   scheduler                                hospital
///      │ ── LedgersAsked ────────────────▶ │
///      │ ◀───────────── LedgersRemembered ─ │
/// </code>
/// The heads of the other records travel all the time, because an officer can decide while no job runs:
/// <code>
///      │ ── HeadsShown ──────────────────▶ │   at a start, after news, and every few seconds
///      │ ◀─────────────── HeadsRemembered ─ │   also unasked, when a record has grown
/// </code>
/// </summary>
public static class WitnessProtocol
{
    /// <summary>Scheduler → hospital. Asks for the last known heads of other hospitals' privacy ledgers.</summary>
    /// <param name="Of">As <see cref="LedgerWitness.ListWatchedHospitals"/> says.</param>
    public sealed record LedgersAsked(ImmutableArray<HospitalId> Of) : IWireMessage;

    /// <summary>Hospital → scheduler. The newest heads that its journal holds, each signed by the ledger's
    /// hospital.</summary>
    /// <param name="NominalPatients">The public number in the hospital's policy; 0 without a policy.</param>
    public sealed record LedgersRemembered(
        HospitalId Hospital, ImmutableArray<SignedLedgerHead> Heads, long NominalPatients = 0) : IFromHospital;

    /// <summary>Scheduler → hospital. The heads that the hub has stored of this hospital, and then those of the
    /// hospitals that it watches.</summary>
    /// <param name="Complete">Repeats <see cref="HeadsRemembered.Waiting"/> once the other hospitals have been heard;
    /// else default.</param>
    public sealed record HeadsShown(Digest Complete, ImmutableArray<RecordHead> Heads) : IWireMessage;

    /// <summary>Hospital → scheduler. Its own newest head, and the heads of others that the hub seems to lack.
    /// </summary>
    /// <param name="Waiting">The node's <see cref="RecordHead.Run"/>, while it has not heard its witnesses since its
    /// start; otherwise default.</param>
    public sealed record HeadsRemembered(HospitalId Hospital, Digest Waiting, ImmutableArray<RecordHead> Heads)
        : IFromHospital;
}
