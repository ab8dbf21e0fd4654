namespace FedActors.Statistics.Survival;

/// <summary>The patients who are at risk at one time, and those among them who leave then.</summary>
/// <param name="AtRisk">For each group: the weight of these patients.</param>
/// <param name="Leaving">Each step with its group.</param>
internal sealed record RiskSet(double[] AtRisk, List<(int Group, TimeStep Step)> Leaving)
{
    /// <summary>Those of one stratum, from the last time to the first.</summary>
    public static IEnumerable<RiskSet> List(IEnumerable<(int Group, TimeStep Step)> steps, int groups)
    {
        var atRisk = new double[groups];
        foreach (var tie in steps.GroupBy(item => item.Step.Time).OrderByDescending(tie => tie.Key))
        {
            foreach (var (group, step) in tie)
                atRisk[group] += step.Weight;
            yield return new RiskSet([.. atRisk], [.. tie]);
        }
    }

    /// <summary>Those of all hospitals together.</summary>
    public static IEnumerable<RiskSet> List(List<GroupSteps> groups) =>
        List(groups.SelectMany((own, group) => own.Steps.Select(step => (group, step))), groups.Count);

    /// <summary>For each group: the weight of its events of a cause.</summary>
    public double[] SumEvents(int cause)
    {
        var events = new double[AtRisk.Length];
        foreach (var (group, step) in Leaving.Where(item => item.Step.Cause == cause))
            events[group] += step.Weight;
        return events;
    }
}
