using FedActors.Hospital.Policy;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Approvals;

/// <summary>What a hospital knows about itself when it judges a study or a job.</summary>
/// <param name="Roster">The members at this moment.</param>
/// <param name="WithoutNoise">The hospital's rule for jobs without noise.</param>
public sealed record SiteFacts(HospitalId Hospital, Roster Roster, WithoutNoise WithoutNoise, DateTimeOffset Now)
{
    /// <summary>Why the policy file cannot be used; null if it can.</summary>
    public Fault? PolicyFault { get; init; }

    /// <summary>The hospital's limits on jobs; null if it has none.</summary>
    public UpdateLimits? Limits { get; init; }

    /// <summary>That of the open ledger; null if the hospital has none.</summary>
    public Population? Population { get; init; }

    /// <summary>The ledger's last reconciliation; -1 if there is none, or no open ledger.</summary>
    public long LedgerReconciledAt { get; init; } = -1;

    /// <summary>The most patients for whom the policy's public number keeps noise sound.</summary>
    public long MostPatients { get; init; } = long.MaxValue;
}
