using FedActors.Core.Privacy.Ledgers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;

namespace FedActors.Core.Steps;

/// <summary>The outcome of checking a job against one rule in a hospital's policy.</summary>
/// <param name="Rule">The key in the policy.</param>
/// <param name="Asked">The value in the job.</param>
/// <param name="Allowed">The value that the policy allows.</param>
/// <param name="Refusal">Null if the job keeps the rule.</param>
public sealed record RuleVerdict(string Rule, string Asked, string Allowed, PrivacyRefusal? Refusal)
{
    /// <param name="number">The fault if the rule does not hold.</param>
    public static RuleVerdict Create(string rule, bool holds, FaultNumber number, string asked, string allowed)
    {
        var refusal = holds ? null : new PrivacyRefusal.AgainstPolicy(number, rule, asked, allowed);
        return new RuleVerdict(rule, asked, allowed, refusal);
    }

    /// <summary>A number as verdicts write it.</summary>
    public static string Write(double value) => NumberText.Of(value, 9);
}
