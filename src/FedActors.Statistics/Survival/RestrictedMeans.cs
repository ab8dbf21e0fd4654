using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Statistics.Fits;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;

//  The restricted mean survival time
//      The area under each group's pooled curve. A hospital that joined late is censored early, as in the curve.
//  Source:   Royston, Parmar, BMC Med. Res. Methodol. 2013;13:152; the variance is that of R's survfit.

namespace FedActors.Statistics.Survival;

/// <summary>The key <c>rmean</c>. It needs no sum of its own.</summary>
/// <param name="end">The time up to which survival counts.</param>
internal sealed class RestrictedMeans(SurvivalJob survival, double end)
{
    // A mean and a difference, each with its error, two ends and a p-value.
    private const int CellsOfGroup = 10;

    public long MaxCells => CellsOfGroup * survival.Groups;

    /// <param name="isConfounded">Whether differences between the curves are those of their hospitals.</param>
    public JobResult AddTo(JobResult result, List<GroupSteps> all, bool isConfounded)
    {
        var groups = Enumerable.Range(0, all.Count).Where(group => !all[group].Steps.IsEmpty).ToList();
        var tables = all.ConvertAll(steps => new LifeTable(steps, causes: 1));
        var areas = tables.ConvertAll(table => table.Integrate(end));
        var means = new Coefficients(
            [.. areas.Select(area => area.Value)], (i, j) => i == j ? areas[i].Variance : 0, _ => null);
        foreach (var group in groups)
        {
            var mean = means.Publish(group, $"mean:{survival.GetLevelNames(group)}") with { P = null };
            result = result.AddEffect(mean);
        }
        foreach (var group in groups.Skip(1))
        {
            var factors = Coefficients.CreateUnitContrast(group, all.Count);
            factors[groups[0]] = -1;
            var name = $"difference:{survival.GetLevelNames(group)}";
            result = result.AddEffect(isConfounded ? JobResult.Term.Hide(name) : means.Publish(factors, name));
        }
        result = result.AddLabel(ResultRoles.Horizon, NumberText.Of(end))
            .Explain($"The restricted mean is the area under the Kaplan-Meier curve up to {NumberText.Of(end)}.");

        if (groups is [var first, _, ..] && all[..first].Exists(steps => steps.Patients > 0))
            result = result.Warn(AnalysisFaults.InputsChanged,
                $"The first group is small, so the restricted means are compared with {survival.GetGroupName(first)}.",
                survival.ListTerms());
        // A curve that has reached 0 needs no further follow-up.
        var early =
            groups.FindAll(group => all[group].End < end && tables[group].TraceSurvival().Last().Probability > 0);
        if (early.Count == 0)
            return result;
        return result.Warn(AnalysisFaults.AssumptionDoubtful, "No patient was observed until "
            + $"{NumberText.Of(end)} in {TruncatedList.Quote([.. early.Select(survival.GetGroupName)])}. Such a curve "
            + "keeps "
            + "its last value, so its restricted mean can be too high. Lower rmean.", survival.ListTerms());
    }
}
