using FedActors.Core.Identity;
using FedActors.Core.Privacy;

namespace FedActors.Core.Approvals;

/// <summary>The patients who share one privacy budget. Another ledger begins with nothing spent. So it must never
/// replace the old one unnoticed.</summary>
/// <param name="Ledger">As <see cref="PrivacyLedger.Origin"/>.</param>
public sealed record Population(string Scope, Digest Ledger)
{
    public static Population Identify(PrivacyLedger ledger) => new(ledger.Scope, ledger.Origin);
}
