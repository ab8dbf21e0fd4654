using System.Diagnostics.CodeAnalysis;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Hospital.Policy;

namespace FedActors.Hospital.Steps;

/// <summary>
/// Proof that the privacy ledger has stored a charge. The only way to obtain one is to charge the ledger.
/// </summary>
internal sealed class ChargeReceipt
{
    private ChargeReceipt(PatientSets sets, PrivacyLedger ledger)
    {
        Sets = sets;
        Ledger = ledger;
    }

    /// <summary>The sets of patients that the charge has paid for.</summary>
    public PatientSets Sets { get; }

    /// <summary>The ledger after the charge.</summary>
    public PrivacyLedger Ledger { get; }

    /// <summary>Charges the ledger, and returns either the receipt or the ledger's reason for refusing.</summary>
    public static bool TryCharge(
        RoundPrivacy privacy, ChargeRequest request, [NotNullWhen(true)] out ChargeReceipt? receipt,
        [NotNullWhen(false)] out PrivacyRefusal? refusal)
    {
        var decision = privacy.Charge(request);
        receipt = decision is LedgerDecision.Allowed allowed ? new ChargeReceipt(request.Sets, allowed.Next) : null;
        refusal = (decision as LedgerDecision.Denied)?.Reason;
        return receipt is not null;
    }
}
