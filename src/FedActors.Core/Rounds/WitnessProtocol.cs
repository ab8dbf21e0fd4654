using System.Collections.Immutable;
using FedActors.Core.Identity;
using FedActors.Core.Privacy;
using FedActors.Core.SecureAggregation;

namespace FedActors.Core.Rounds;

/// <summary>
/// JobScheduler ↔ HospitalAgent, before a job begins, and when an absent hospital returns. A hub with a new database
/// can learn this only from the hospitals:
/// <code>
///   scheduler                                hospital
///      │ ── LedgersAsked ────────────────▶ │
///      │ ◀───────────── LedgersRemembered ─ │
///      │ ── SurvivorsAsked ──────────────▶ │   before a job without noise
///      │ ◀─────────── SurvivorsRemembered ─ │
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

    /// <summary>Scheduler → hospital. Asks which sums without noise the hospital takes part in.</summary>
    public sealed record SurvivorsAsked : IWireMessage
    {
        public static SurvivorsAsked Instance { get; } = new();
    }

    /// <summary>Hospital → scheduler.</summary>
    /// <param name="Rule">The hospital's own rule for jobs without noise.</param>
    /// <param name="Last">The last survivor set that the hospital signed without noise, sorted. Empty if it signed
    /// none, or if its data officer cleared the set. Under <see cref="WithoutNoise.SameHospitals"/> the hospital signs
    /// no other set.</param>
    public sealed record SurvivorsRemembered(
        HospitalId Hospital, WithoutNoise Rule, ImmutableArray<HospitalId> Last) : IFromHospital;
}
