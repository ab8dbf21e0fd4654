using FedActors.Hospital.Policy;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Hospital.Approvals;

/// <summary>What a hospital knows about itself when it assesses a study or job.</summary>
/// <param name="Roster">The members at this moment.</param>
public sealed record HospitalFacts(HospitalId Hospital, Roster Roster, DateTimeOffset Now)
{
    /// <summary>The <see cref="NominalPatients"/> of a hospital without a policy. Any policy lowers it.</summary>
    public const long NoPolicy = long.MaxValue;

    /// <summary>Why the policy file cannot be used; null if it can.</summary>
    public Fault? PolicyFault { get; init; }

    /// <summary>The hospital's limits on jobs; null if it has none.</summary>
    public UpdateLimits? Limits { get; init; }

    /// <summary>That of the open ledger; null if the hospital has none.</summary>
    public PrivacyScope? Scope { get; init; }

    /// <summary>The ledger's last reconciliation; -1 if there is none, or no open ledger.</summary>
    public long LedgerReconciledAt { get; init; } = -1;

    /// <summary>As <see cref="StudyEvent.StudyApproved.OptOuts"/>, for today's list. Only the agent's workers read the
    /// list, and no job begins without them.</summary>
    public Digest OptOuts { get; init; }

    /// <summary>Whether nothing says which rows of a study's snapshot belong to one patient. Only the agent's workers
    /// can tell, and no job begins without them.</summary>
    public Func<StudyEntry, bool> LacksPatientIds { get; init; } = _ => false;

    /// <summary>The policy's public number of patients.</summary>
    public long NominalPatients { get; init; } = NoPolicy;
}
