using FedActors.Core.Privacy.Ledgers;
using FedActors.Hospital.Faults;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Approvals;

/// <summary>
/// The patients who share one privacy budget. A different ledger would start with nothing spent, so it must never
/// replace the old one unnoticed.
/// </summary>
/// <param name="Ledger">As <see cref="PrivacyLedger.Origin"/>.</param>
public sealed record PrivacyScope(string Scope, Digest Ledger)
{
    public static PrivacyScope Identify(PrivacyLedger ledger) => new(ledger.Scope, ledger.Origin);

    /// <summary>FA-8113 if this ledger belongs to another population; otherwise null.</summary>
    public Fault? FindChange(PrivacyLedger ledger) => Identify(ledger) == this ? null : new Fault(
        HospitalFaults.ScopeChanged,
        $"The ledger of '{ledger.Scope}' is not the one that this node has used for '{Scope}', so no job with "
            + "differential privacy can run.",
        "node.hospital.privacy.ledger",
        "Restore the previous ledger. If these really are different patients, the data officer records this with "
            + "'fedactors privacy new-population'.");
}
