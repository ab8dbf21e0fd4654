using System.Collections.Immutable;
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
/// </summary>
public static class WitnessProtocol
{
    /// <summary>Scheduler → hospital. Asks for the last known heads of other hospitals' privacy ledgers.</summary>
    /// <param name="Of">As <see cref="LedgerWitness.Watched"/> says.</param>
    public sealed record LedgersAsked(ImmutableArray<HospitalId> Of) : IWireMessage;

    /// <summary>Hospital → scheduler. The newest heads that its journal holds, each signed by the ledger's
    /// hospital.</summary>
    /// <param name="NominalPatients">The public number in the hospital's policy; 0 without a policy.</param>
    public sealed record LedgersRemembered(
        HospitalId Hospital, ImmutableArray<SignedLedgerHead> Heads, long NominalPatients = 0) : IFromHospital;
}
