using FedActors.Tables.Patients;

namespace FedActors.Statistics.Survival;

/// <summary>The patients who are at risk at one time, and those among them who leave then.</summary>
/// <param name="AtRisk">For each group: the weight of these patients.</param>
/// <param name="Leaving">Each step with its group.</param>
internal sealed record RiskSet(double[] AtRisk, ArraySegment<(int Group, TimeStep Step)> Leaving)
{
    /// <summary>Those of one stratum, from the last time to the first.</summary>
    public static IEnumerable<RiskSet> List(IEnumerable<(int Group, TimeStep Step)> steps, int groups)
    {
        var all = steps.ToArray();
        var order = CountingSort.DescendingOrderOf(Array.ConvertAll(all, item => item.Step.Time));
        var sorted = Array.ConvertAll(order, index => all[index]);
        var atRisk = new double[groups];
        for (int first = 0, end; first < sorted.Length; first = end)
        {
            for (end = first; end < sorted.Length && sorted[end].Step.Time.Equals(sorted[first].Step.Time); end++)
                atRisk[sorted[end].Group] += sorted[end].Step.Weight;
            yield return new RiskSet([.. atRisk], new(sorted, first, end - first));
        }
    }

    /// <summary>Those of all hospitals together.</summary>
    public static IEnumerable<RiskSet> List(List<GroupSteps> groups) =>
        List(groups.SelectMany((own, group) => own.Steps.Select(step => (group, step))), groups.Count);

    /// <summary>For each group: the weight of its events of a cause.</summary>
    public double[] SumEvents(int cause)
    {
        var events = new double[AtRisk.Length];
        foreach (var (group, step) in Leaving)
            events[group] += step.Cause == cause ? step.Weight : 0;
        return events;
    }
}
