//  Small groups in subgroups
//      a level has a small arm:                  it gets no estimate, and the subgroup's model leaves its patients out.
//      few have one value of a covariate:        the subgroup's model does without that term.
//      too few patients, outcomes or hospitals:  the subgroup is left out.
//      No change touches the main model or its patients.

using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Text;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Effects;

/// <summary>Uses the first sum's counts to drop subgroups, levels and covariates that would expose a small
/// group.</summary>
internal sealed class SubgroupRule(
    List<Subgroup> subgroups, FormulaModel main, Variable arms, int patientsPerCoefficient)
{
    private const string Key = Subgroup.Key;

    private Variable Outcome => main.Spec.EventOrOutcome;

    /// <summary>Lets the first sum count what the rule needs.</summary>
    public void AddTo(Selection selection)
    {
        foreach (var subgroup in subgroups)
        {
            selection.OptionalValues.Add(subgroup.RequestedVariable.Value);
            var crossedVariables = subgroup.Covariates.Select(term => term.Variables).Append([arms]).Append([Outcome]);
            foreach (var variables in crossedVariables)
                selection.Count(new Grouping(Key, [subgroup.HasValue, .. variables]) { Role = GroupRole.Counted });
        }
        selection.ReplanningRules.Add(Revise);
    }

    // The patients of each group, among those for whom the condition is false or true.
    private static double[] Count(CohortCounts counts, Variable condition, bool isTrue, params Variable[] variables)
    {
        var patients = counts.Read([condition, .. variables]);
        var half = patients.Length / 2;
        return isTrue ? patients[half..] : patients[..half];
    }

    private static ModelChanges LeaveOut(ModelChanges changes, Subgroup subgroup, string finding) => changes.Add(
        new LeftOutTerm(Key, [subgroup.Name]), $"{finding} As a result, '{subgroup.Name}' is left out of job.{Key}.");

    // Null if no level has a small arm.
    private ModelChanges? LeaveOutLevels(ModelChanges changes, Subgroup subgroup, CohortCounts counts, int minimum)
    {
        var byArm = counts.Read(subgroup.Variable, arms).Chunk(arms.Value.Levels.Length);
        var nonEmptyLevels = subgroup.Variable.Value.Levels.Zip(byArm).Where(level => level.Second.Sum() > 0).ToList();
        var smallLevels = nonEmptyLevels.Where(level => level.Second.Any(new SmallCounts(minimum).IsSmall))
            .Select(level => level.First).ToList();
        if (smallLevels.Count == 0)
            return null;
        var finding = $"An arm has fewer than {minimum} patients in these levels of '{subgroup.Name}': "
            + $"{TruncatedList.Quote(smallLevels)}.";
        if (smallLevels.Count == nonEmptyLevels.Count)
            return changes.Add(new LeftOutTerm(Key, [subgroup.Name]),
                $"{finding} As a result, '{subgroup.Name}' is left out of job.{Key}. {SmallCounts.Remedies}");
        return changes.Add(
            new LeftOutLevels(Key, subgroup.Name, [.. smallLevels], nonEmptyLevels.Count - smallLevels.Count < 2),
            $"{finding} They therefore have no estimate, and that subgroup's model and test leave their patients out. "
            + SmallCounts.Remedies);
    }

    private ModelChanges Revise(CohortCounts counts, ModelChanges before, int minimum) =>
        subgroups.Aggregate(before, (revised, subgroup) => Revise(subgroup, counts, revised, minimum));

    private ModelChanges Revise(Subgroup subgroup, CohortCounts counts, ModelChanges changes, int minimum)
    {
        if (FindObstacle(subgroup, counts, minimum) is { } obstacle)
            return LeaveOut(changes, subgroup, obstacle);
        if (LeaveOutLevels(changes, subgroup, counts, minimum) is { } withFewerLevels)
            return withFewerLevels;
        var smallCounts = new SmallCounts(minimum);
        foreach (var term in subgroup.Covariates)
        {
            if (Count(counts, subgroup.HasValue, isTrue: true, term.Variables).Any(smallCounts.IsSmall))
                changes = changes.Add(
                    new LeftOutTerm(subgroup.OmittedTermsKey, [.. term.Variables.Select(variable => variable.Name)]),
                    $"In the model of '{subgroup.Name}', '{term.Name}' has a group of fewer than "
                    + $"{minimum}, so the effects in that subgroup are not adjusted for it. {SmallCounts.Remedies}");
        }
        return changes;
    }

    // Null if the subgroup's model can be fitted.
    private string? FindObstacle(Subgroup subgroup, CohortCounts counts, int minimum)
    {
        if (counts.HasSeveralRows)
            return "Some patients have several rows, but a subgroup counts each row as a patient.";
        var patients = Count(counts, subgroup.HasValue, isTrue: true, arms).Sum();
        if (patients == 0)
            return $"No analysed patient has a value in '{subgroup.Name}'.";
        var contributingHospitals = counts.CountHospitalsWithValue(subgroup.RequestedVariable.Value);
        if (contributingHospitals < Math.Min(RemainingHospitals.DefaultMinimum, counts.HospitalsWithPatients))
            return $"Fewer than {RemainingHospitals.DefaultMinimum} hospitals have '{subgroup.Name}', "
                + "so its sums would reveal their own figures.";
        if (patients < (double)patientsPerCoefficient * subgroup.Model.CreateDesign(counts).Columns.Length)
            return $"The model of '{subgroup.Name}' has fewer than {patientsPerCoefficient} patients for each "
                + "coefficient.";
        var withValue = Count(counts, subgroup.HasValue, isTrue: true, Outcome);
        var withoutValue = Count(counts, subgroup.HasValue, isTrue: false, Outcome);
        if (withValue.Where((count, outcome) => count < minimum && withoutValue[outcome] > 0).Any())
            return $"Among the patients who have '{subgroup.Name}', fewer than {minimum} have one of the outcomes.";
        return null;
    }
}
