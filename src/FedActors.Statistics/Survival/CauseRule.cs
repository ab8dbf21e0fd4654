using FedActors.Protocol.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Survival;

/// <summary>Rule 1 for the outcome of a curve. A small cause joins other causes. It never joins the censored patients,
/// because that would change what the curves estimate.</summary>
internal sealed class CauseRule(Variable status, string key)
{
    /// <inheritdoc cref="Revision"/>
    /// <exception cref="FaultException">FA-2076: all causes together are a small group.</exception>
    public ModelChanges Revise(CohortCounts counts, ModelChanges before, int minimum)
    {
        var small = new SmallCounts(minimum);
        double[] events = [0, .. counts.Read(status).Skip(1)];
        if (!events.Any(small.IsSmall))
            return before;
        var finding = $"Fewer than {minimum} patients have one of the causes in '{status.Name}'.";
        if (small.IsSmall(events.Sum()))
            throw SmallGroupRule.RefuseOutcome(finding, $"job.{key}", minimum);
        var levels = new LevelJoin(status.Value, [.. events.Select(double[] (count) => [count])], minimum).Join();
        return before.Add(new JoinedCategory(key, status.Name, levels),
            $"{finding} So job.{key} has fewer causes in '{status.Name}'. {LevelJoin.Explain(levels)}");
    }
}
