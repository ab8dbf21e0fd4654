using FedActors.Core.Results;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Regression;

/// <summary>A group of a model that has too few patients for robust errors.</summary>
/// <param name="Variables">Those of its term, or the outcome.</param>
/// <param name="Classes">The class of each variable. Empty if it is not known.</param>
/// <param name="HasAllEvents">Whether these are the only patients with the outcome.</param>
public sealed record RareGroup(string[] Variables, int[] Classes, bool HasAllEvents)
{
    /// <summary>Those of the model under this key of the job.</summary>
    public static RareGroup[] List(CohortCounts counts, string? key = null) =>
    [
        .. from small in counts.ListSmallGroups(SmallCounts.EnoughForRobustErrors)
           let grouping = small.Grouping
           where key is null || grouping.Key == key
           let isOutcome = grouping.Role == GroupRole.Outcome
           select new RareGroup([.. grouping.Variables.Select(variable => variable.Name)],
               grouping.GetClassIndices(small.Cell), isOutcome && grouping.Cells == 2 && small.Cell == ColumnSizes.Yes),
    ];

    /// <summary>Whether a column's coefficient compares this group with another one.</summary>
    internal bool Supports(DesignColumn column, Design design)
    {
        var factors = column.Factors.Where(factor => Variables.Contains(factor.Variable.Name)).ToList();
        if (HasAllEvents || factors.Count == 0)
            return HasAllEvents;
        if (Classes.Length == 0)
            return true;
        var categories = design.Columns.SelectMany(other => other.Factors).Select(factor => factor.Variable)
            .Where(variable => variable.HasLevels && Variables.Contains(variable.Name)).Distinct();
        return categories.All(category =>
        {
            var level = Classes[Array.IndexOf(Variables, category.Name)];
            return level == design.ListLevels(category)[0] || factors.Contains(new DesignFactor(category, level));
        });
    }
}
