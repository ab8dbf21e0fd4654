//  Rule 1 for subgroups with missing values
//      A subgroup's sums hold only the patients with a value. The main sums minus these hold those without one.
//      few lack a value in one arm:            they join the largest level.
//      few have one value of a covariate:      the subgroup's model does without that term.
//      two subgroups differ in few patients:   the later one is left out.
//      too few patients, outcomes or hospitals: the subgroup is left out.
//      No change touches the main model or its patients.

using FedActors.Core.Steps;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Effects;

/// <summary>Decides from the first sum how the subgroups must change. Their small levels have joined others before.
/// </summary>
internal sealed class SubgroupRule(List<Subgroup> all, FormulaModel main, Variable arms, int patientsPerCoefficient)
{
    private const string Key = Subgroup.Key;

    private Variable Outcome => main.Form.EventOrOutcome;

    /// <summary>Lets the first sum count what the rule needs.</summary>
    public void AddTo(Selection selection)
    {
        foreach (var subgroup in all)
        {
            selection.Partial.Add(subgroup.Known);
            var divided = subgroup.Covariates.Select(term => term.Variables).Append([arms]).Append([Outcome]);
            foreach (var variables in divided)
                selection.Count(new Grouping(Key, [subgroup.IsKnown, .. variables]) { Role = GroupRole.Cells });
            foreach (var earlier in ListEarlier(subgroup))
                selection.Count(new Grouping(Key, TestUnlike(earlier, subgroup), arms) { Role = GroupRole.Cells });
        }
        selection.Revisions.Add(Revise);
    }

    private static Variable TestUnlike(Subgroup first, Subgroup second)
    {
        var isUnlike = Expression.Combine(
            ValueKind.Condition, known => known[0] != known[1] ? 1 : 0, first.IsKnown.Value, second.IsKnown.Value);
        return new Variable(isUnlike with { Name = $"({first.IsKnown.Name} != {second.IsKnown.Name})" });
    }

    // The patients of each group, among those for whom the condition is false or true.
    private static double[] Count(CohortCounts counts, Variable condition, bool holds, params Variable[] variables)
    {
        var patients = counts.Read([condition, .. variables]);
        var half = patients.Length / 2;
        return holds ? patients[half..] : patients[..half];
    }

    private static ModelChanges LeaveOut(ModelChanges changes, Subgroup subgroup, string finding) => changes.Add(
        new LeftOutTerm(Key, [subgroup.Name]), $"{finding} So '{subgroup.Name}' is left out of job.{Key}.");

    private static ModelChanges JoinMissing(ModelChanges changes, Subgroup subgroup, CohortCounts counts, int minimum)
    {
        var largest = counts.Read(subgroup.Variable).Index().MaxBy(level => level.Item).Index;
        var levels = LevelJoin.MoveToFront(subgroup.Variable.Value, reference: 0);
        var joined = levels[largest] with { Members = levels[largest].Members.Add(Subgroup.Missing) };
        return changes.Add(new JoinedCategory(Key, subgroup.Name, levels.SetItem(largest, joined)),
            $"Fewer than {minimum} patients of one arm lack '{subgroup.Name}'. So job.{Key} counts all who lack it as "
            + $"its largest level, '{joined.Name}'.");
    }

    private IEnumerable<Subgroup> ListEarlier(Subgroup subgroup) => all.TakeWhile(one => one != subgroup);

    private ModelChanges Revise(CohortCounts counts, ModelChanges before, int minimum)
    {
        var changes = all.Aggregate(before, (soFar, subgroup) => Revise(subgroup, counts, soFar, minimum));
        if (!ReferenceEquals(changes, before))
            return changes;
        var small = new SmallCounts(minimum);
        foreach (var subgroup in all)
        {
            var alike = ListEarlier(subgroup).FirstOrDefault(earlier => !changes.LeavesOut(Key, earlier.Name)
                && Count(counts, TestUnlike(earlier, subgroup), holds: true, arms).Any(small.IsSmall));
            if (alike is not null)
                changes = LeaveOut(changes, subgroup,
                    $"Fewer than {minimum} patients of one arm have only one of '{alike.Name}' and '{subgroup.Name}'.");
        }
        return changes;
    }

    private ModelChanges Revise(Subgroup subgroup, CohortCounts counts, ModelChanges changes, int minimum)
    {
        if (FindObstacle(subgroup, counts, minimum) is { } obstacle)
            return LeaveOut(changes, subgroup, obstacle);
        var small = new SmallCounts(minimum);
        if (Count(counts, subgroup.IsKnown, holds: false, arms).Any(small.IsSmall))
            return JoinMissing(changes, subgroup, counts, minimum);
        foreach (var term in subgroup.Covariates)
        {
            if (Count(counts, subgroup.IsKnown, holds: true, term.Variables).Any(small.IsSmall))
                changes = changes.Add(new LeftOutTerm(subgroup.OwnKey, [.. term.Variables.Select(one => one.Name)]),
                    $"Among the patients who have '{subgroup.Name}', '{term.Name}' has a group of fewer than "
                    + $"{minimum}. So the effects in that subgroup are not adjusted for it.");
        }
        return changes;
    }

    // Null if the subgroup's model can be fitted.
    private string? FindObstacle(Subgroup subgroup, CohortCounts counts, int minimum)
    {
        if (counts.HasSeveralRows)
            return "Some patients have several rows, but a subgroup counts each row as a patient.";
        var patients = Count(counts, subgroup.IsKnown, holds: true, arms).Sum();
        if (patients == 0)
            return $"No analysed patient has a value in '{subgroup.Name}'.";
        var holders = counts.CountHolders(subgroup.Known);
        if (holders < Math.Min(RemainingHospitals.UsualMinimum, counts.HospitalsWithPatients))
            return $"Fewer than {RemainingHospitals.UsualMinimum} hospitals have '{subgroup.Name}', so its sums would "
                + "reveal their own figures.";
        if (patients < (double)patientsPerCoefficient * subgroup.Model.CreateDesign(counts).Columns.Length)
            return $"The model of '{subgroup.Name}' has fewer than {patientsPerCoefficient} patients for each "
                + "coefficient.";
        var known = Count(counts, subgroup.IsKnown, holds: true, Outcome);
        var unknown = Count(counts, subgroup.IsKnown, holds: false, Outcome);
        if (known.Where((own, outcome) => own < minimum && unknown[outcome] > 0).Any())
            return $"Among the patients who have '{subgroup.Name}', fewer than {minimum} have one of the outcomes.";
        return null;
    }
}
