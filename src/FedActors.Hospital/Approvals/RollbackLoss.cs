using System.Globalization;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Approvals;

/// <summary>What is missing from a rolled-back hospital disk, as far as a witness can tell.</summary>
/// <param name="Seen">The highest head that a witness has shown, and that the copy lacks.</param>
/// <param name="Decisions">The officers' decisions in the copy.</param>
/// <param name="Releases">The entries in the copy's release record.</param>
/// <param name="LacksRules">Whether the copy lacks the last change of the policy or of the opt-outs.</param>
public sealed record RollbackLoss(RecordHead Seen, long Decisions, long Releases, bool LacksRules)
{
    /// <summary>Whether another lost head tells the officer nothing new about decisions. A hub could otherwise show
    /// only an early head, and so hide a withdrawal from the officer who approves again.</summary>
    public bool Covers(RecordHead head) => head.Generation < Seen.Generation
        || head.Generation == Seen.Generation && head.Decisions <= Seen.Decisions && head.RulesAt <= Seen.RulesAt;

    /// <summary>Whether the hospital had refused or left this study when it signed the lost head.</summary>
    public bool HadLeft(StudyEntry study) => Seen.Left.Contains(study.Versions[0].Study.Hash);

    /// <summary>The loss in sentences.</summary>
    public string Describe()
    {
        var counts = string.Create(CultureInfo.InvariantCulture,
            $"At {Seen.At:u}, this node's decisions numbered {Seen.Decisions:#,0}, and its disclosure log had "
            + $"{Seen.Releases.Entries:#,0} entries. The copy has {Decisions:#,0} and {Releases:#,0}, with those made "
            + $"since it was put back.");
        var rules =
            LacksRules ? Invariant($" The policy or the opt-out list was changed at {Seen.RulesAt:u}.") : "";
        return $"{counts}{rules} Anything later may be lost too.";
    }
}
