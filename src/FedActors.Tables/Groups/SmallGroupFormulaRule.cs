using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Tables.Formulas;

namespace FedActors.Tables.Groups;

/// <summary>A small group gets no coefficient, because partner hospitals would see its rows in the sums. A small level
/// of a category loses its patients, and any other small group loses its term. See
/// docs/concepts/disclosure-control.md.</summary>
internal sealed class SmallGroupFormulaRule(CohortCounts counts, int minimum)
{
    /// <summary>The changes so far, and further ones. The same object if no group is small.</summary>
    /// <exception cref="FaultException">FA-2076: a class of the outcome is small.</exception>
    public ModelChanges Apply(ModelChanges before)
    {
        // One kind of change makes the other counts out of date. Terms come before levels, because the patients who
        // only lack a lost term return. Interactions come last, because a small level makes their groups small too.
        var first = counts.ListSmallGroups(minimum).GroupBy(item => item.Grouping, item => item.Cell)
            .OrderBy(small => small.Key.Variables.Length).ThenBy(small => small.Key.Role)
            .GroupBy(small => (small.Key.Variables.Length, small.Key.Role, small.Key.Key)).FirstOrDefault();
        return first?.Aggregate(before, (changes, small) => Change(changes, small.Key, [.. small])) ?? before;
    }

    private ModelChanges Change(ModelChanges changes, Grouping grouping, int[] small)
    {
        var finding = ChangeNotes.DescribeSmall(grouping, small, minimum);
        if (grouping.Role == GroupRole.Outcome)
            throw SmallGroupRule.RefuseOutcome(finding, $"job.{grouping.Key}", minimum);
        // If all levels are small, the term goes, because no patient would be left.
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
        var note = $"{finding} So these patients are left out.";
        if (kept is [var reference, _, ..] && reference != present[0])
            note += $" The reference is now '{names[reference]}'.";
        var levels = new LeftOutLevels(
            LeftOutLevels.WholeJob, category.Name, [.. small.Select(level => names[level])], kept.Length < 2);
        return changes.Add(levels, $"{note} {SmallCounts.Remedies}");
    }
}
