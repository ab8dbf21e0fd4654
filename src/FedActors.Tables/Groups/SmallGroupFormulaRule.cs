using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Tables.Formulas;

namespace FedActors.Tables.Groups;

/// <summary>Changes a model formula so that no small group gets a coefficient, because the other hospitals could
/// otherwise recover its rows from the aggregates. A rare level of a category is removed together with its patients,
/// and any other small group loses its term. See docs/concepts/disclosure-control.md.</summary>
/// <param name="minimum">The smallest number of patients that a group may have.</param>
internal sealed class SmallGroupFormulaRule(CohortCounts counts, int minimum)
{
    /// <summary>Adds the next changes to the earlier ones, or returns the same object if no group is small.</summary>
    /// <exception cref="FaultException">FA-2076: a class of the outcome is small.</exception>
    public ModelChanges Apply(ModelChanges before)
    {
        var smallGroupings = ListSmallGroupings();
        if (smallGroupings.Count == 0)
            return before;

        // One kind of change makes the other counts out of date, so only the first kind is applied before the caller
        // counts again.
        var first = smallGroupings[0].Grouping;
        var changes = before;
        foreach (var (grouping, cells) in smallGroupings)
        {
            if (IsSameKind(grouping, first))
                changes = Change(changes, grouping, cells);
        }
        return changes;
    }

    private static bool IsSameKind(Grouping one, Grouping other) =>
        one.Variables.Length == other.Variables.Length && one.Role == other.Role && one.Key == other.Key;

    // Terms come before levels, because removing a term brings back the patients who lacked only its value.
    // Interactions come last, because a rare level makes their cells small too.
    private List<SmallGrouping> ListSmallGroupings() =>
    [
        .. from small in counts.ListSmallGroups(minimum)
           group small.Cell by small.Grouping into cells
           orderby cells.Key.Variables.Length, cells.Key.Role
           select new SmallGrouping(cells.Key, [.. cells]),
    ];

    private ModelChanges Change(ModelChanges changes, Grouping grouping, int[] small)
    {
        var finding = ChangeNotes.DescribeSmall(grouping, small, minimum);
        if (grouping.Role == GroupRole.Outcome)
            throw SmallGroupRule.RefuseOutcome(finding, $"job.{grouping.Key}", minimum);
        // If every level is rare, the whole term is removed instead, because no patient would be left.
        if (grouping.Role == GroupRole.Levels && small.Length < counts.ListLevels(grouping.Variables[0]).Length)
            return LeaveOutLevels(changes, grouping.Variables[0], small, finding);

        var place = ChangeNotes.NamePlace(grouping.Key);
        var consequence = grouping.Consequence ?? ChangeNotes.DescribeLeftOut(place, grouping.Name);
        var term = new LeftOutTerm(grouping.Key, [.. grouping.Variables.Select(variable => variable.Name)]);
        return changes.Add(term, $"{finding} {consequence} {SmallCounts.Remedies}");
    }

    private ModelChanges LeaveOutLevels(ModelChanges changes, Variable category, int[] small, string finding)
    {
        var names = category.Value.Levels;
        var present = counts.ListLevels(category);
        var kept = present.RemoveRange(small);
        var note = $"{finding} These patients are therefore left out.";
        if (kept.Length >= 2 && kept[0] != present[0])
            note += $" The reference is now '{names[kept[0]]}'.";
        var levels = new LeftOutLevels(
            LeftOutLevels.WholeJob, category.Name, [.. small.Select(level => names[level])], kept.Length < 2);
        return changes.Add(levels, $"{note} {SmallCounts.Remedies}");
    }

    /// <param name="Cells">The indices of the grouping's small cells.</param>
    private sealed record SmallGrouping(Grouping Grouping, int[] Cells);
}
