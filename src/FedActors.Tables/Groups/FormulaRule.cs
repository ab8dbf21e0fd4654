using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;

//  Rule 1 for formulas: a small group stays out of the sums
//      a level of a category:      joins others (LevelJoin.cs).
//      a cell of an interaction:   the levels of one of its categories join.
//      whatever cannot be joined:  its term, stratum or subgroup is left out.
//      the outcome:                its classes join. The job ends if fewer than two are left.
//  Limits:   docs/disclosure.md.

namespace FedActors.Tables.Groups;

/// <summary>Decides from one count of a job's groups how the job must change. Use each object once.</summary>
/// <param name="before">The changes that the counted job has had.</param>
internal sealed class FormulaRule(CohortCounts counts, ModelChanges before, int minimum)
{
    // Leaving a term out always ends the search. Joining gets all counts but the last few.
    private const int LastJoin = Replanning.MostRecounts - 3;

    // The counts of a variable are out of date once it has changed.
    private readonly HashSet<string> _changed = [];
    private ModelChanges _changes = ModelChanges.None;

    /// <summary>The changes so far, and further ones. The same object if no group is small.</summary>
    /// <exception cref="FaultException">FA-2076: the outcome is left with fewer than two classes.</exception>
    public ModelChanges Apply()
    {
        _changes = before;
        var small = counts.ListSmallGroups(minimum).Select(one => one.Grouping).Distinct()
            .OrderBy(grouping => grouping.Role != GroupRole.Outcome).ThenBy(grouping => grouping.Variables.Length);
        foreach (var grouping in small)
        {
            if (!grouping.Variables.Any(variable => _changed.Contains(Identify(grouping.Key, variable))))
                Change(grouping);
        }
        return _changes;
    }

    private static string Identify(string key, Variable variable) => $"{key}: {variable.Name}";

    private void Change(Grouping grouping)
    {
        Variable[] own = grouping.Role == GroupRole.Subgroup ? [grouping.Variables[0]] : grouping.Variables;
        var finding = Describe(grouping);
        var place = ChangeNotes.NamePlace(grouping.Key);
        var mayJoin = before.Recounts < LastJoin || grouping.Role == GroupRole.Outcome;
        // Hospitals are the cheapest to join, and then the category with the most levels.
        var categories = own.Where(variable => mayJoin && variable.Value.Kind == ValueKind.Category)
            .OrderBy(variable => !StudyPlan.IsHospital(variable.Name))
            .ThenByDescending(variable => variable.Value.Levels.Length);
        foreach (var category in categories)
        {
            if (PlanJoin(grouping, category).TryJoin() is not { } levels)
                continue;
            _changed.Add(Identify(grouping.Key, category));
            _changes = _changes.Add(new JoinedCategory(grouping.Key, category.Name, levels),
                $"{finding} {ChangeNotes.DescribeJoin(place, category.Name, levels)}");
            return;
        }
        if (grouping.Role == GroupRole.Outcome)
            throw SmallGroupRule.RefuseOutcome(finding, $"job.{grouping.Key}", minimum);
        if (own is [var only])
            _changed.Add(Identify(grouping.Key, only));
        var consequence = grouping.Consequence ?? ChangeNotes.DescribeLeftOut(place, new FormulaTerm(own).Name);
        _changes = _changes.Add(new LeftOutTerm(grouping.Key, [.. own.Select(variable => variable.Name)]),
            $"{finding} {consequence}");
    }

    private LevelJoin PlanJoin(Grouping grouping, Variable category)
    {
        var place = Array.IndexOf(grouping.Variables, category);
        var byLevel = counts.Read(grouping.Variables).Index()
            .GroupBy(cell => grouping.Split(cell.Index)[place], cell => cell.Item, (_, patients) => patients.ToArray());
        return new LevelJoin(category.Value, [.. byLevel], minimum)
        {
            Overlaps = counts.HasSeveralRows,
            HasReference = true,
        };
    }

    private string Describe(Grouping grouping)
    {
        var small = counts.ListSmallGroups(minimum).Where(one => one.Grouping == grouping);
        return ChangeNotes.DescribeSmall(grouping, [.. small.Select(one => one.Cell)], minimum);
    }
}
