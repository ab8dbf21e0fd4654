using System.Text.Json;
using FedActors.Core.Faults;

namespace FedActors.Core.Jobs;

/// <summary>
/// Checks a plan before a hospital's trainer sees it. An honest hub sends only plans that pass, because it reads them
/// from job files. A changed hub could send a plan that fails for one chosen patient. The failure would then reveal
/// this patient, and no noise would hide it.
/// </summary>
public static class PlanRules
{
    /// <summary>Why no job file gives this plan; null if the plan passes. The answer depends on the plan alone.
    /// </summary>
    public static Fault? FaultOf(JobPlan plan) =>
        (SettingOutOfRange(plan) ?? OtherAlgorithm(plan) ?? Contradiction(plan.Model)) is { } what
            ? new Fault(FaultNumber.HospitalUnfit, $"The hub's plan is faulty: {what}.", "job",
                "Use the same version of FedActors at the hub and at the hospital. If the error stays, the hub may be "
                    + "dishonest: tell the federation's office.")
            : null;

    // A policy allows algorithms by their names. But the model's kind and the robust rule decide what a hospital sends.
    private static string? OtherAlgorithm(JobPlan plan) => plan.Training is { Algorithm: var named, Robust: var robust }
        && (plan.Model.Kind == ModelKind.Statistics != (named == Algorithm.Sum)
            || robust?.Rule != (named.IsRobust() ? named : null))
        ? "it names another algorithm than it uses"
        : null;

    // A policy gives upper limits. A negative number would pass them.
    private static string? SettingOutOfRange(JobPlan plan) => plan.Parts()
        .SelectMany(part => PlanFields.Of(part.GetType())
            .Where(field => field.Setting is { } setting && field.Property.GetValue(part) switch
            {
                int number => !setting.Allows(number),
                long number => !setting.Allows(number),
                double number => !setting.Allows(number),
                _ => false,
            }))
        .Select(field => $"{field.Key} is out of range").FirstOrDefault();

    private static string? Contradiction(ModelPlan model)
    {
        if (!ModelPlan.OutcomesOf(model.Kind).Contains(model.Outcome))
            return "the model cannot learn its kind of target";
        // The lines of a statistics job are questions.
        if (model.Kind == ModelKind.Statistics || model.Meaning.IsEmpty)
            return null;
        try
        {
            var preparation = Preparation.Of(model);
            var (target, prepared) = (preparation.Target, preparation.In(model));
            var isSurvival = model.Outcome == OutcomeKind.Survival;
            return preparation.Inputs.SelectMany(input => input.Values).Concat(target.Classes).Any(word => word is null)
                ? "a category has a value without a name"
                : (target.Column.Length == 0, target.Time.Length > 0, target.Event.Length > 0)
                    != (isSurvival, isSurvival, isSurvival)
                ? "the columns of the target do not fit its kind"
                : prepared.Outcome != model.Outcome || !prepared.Classes.SequenceEqual(model.Classes)
                    || prepared.Features.Length != model.Features.Length
                ? "the model has other inputs or another target than the preparation"
                : null;
        }
        catch (JsonException)
        {
            return "the preparation cannot be read";
        }
    }
}
