using FedActors.Protocol.Studies;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Regression;

/// <summary>Chooses the reference of the term <c>hospital</c>. Only the alphabet has put a hospital first. If that one
/// has no finite estimate, no other hospital would have one either.</summary>
internal sealed class ReferenceHospital(FormulaModel model, Variable hospital)
{
    private Variable Outcome => model.Spec.EventOrOutcome;

    /// <summary>Does nothing unless the model has that term, and gives ratios of events.</summary>
    public static void AddTo(Selection selection, FormulaModel model)
    {
        var hospital = model.Formula.Variables.FirstOrDefault(variable => StudyPlan.IsHospital(variable.Name));
        var outcome = model.Spec.EventOrOutcome;
        if (hospital is null || model.Spec.Ratio is null || outcome.Value.Kind == ValueKind.Category)
            return;
        selection.Count(new Grouping(model.Formula.Key, hospital, outcome) { Role = GroupRole.Counted });
        selection.ReplanningRules.Add(new ReferenceHospital(model, hospital).Revise);
    }

    private ModelChanges Revise(CohortCounts counts, ModelChanges before, int minimum)
    {
        var table = counts.Read(hospital, Outcome).Chunk(2).ToList();
        var levels = counts.ListLevels(hospital);
        var reference = levels.FirstOrDefault(IsFinite, levels[0]);
        if (reference == levels[0])
            return before;
        var names = hospital.Value.Levels;
        var note = new ChangeNote(
            $"'{names[levels[0]]}' has no event, or only events, so the reference hospital is '{names[reference]}'.",
            [hospital.Name]);
        return before with { ReferenceHospital = names[reference], Notes = before.Notes.Add(note) };

        bool IsFinite(int level) => table[level][ColumnSizes.Yes] > 0
            && (table[level][ColumnSizes.No] > 0 || !model.Spec.PredictsRisks);
    }
}
