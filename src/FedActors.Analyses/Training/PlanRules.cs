using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Analyses.Faults;
using FedActors.Core.Dictionaries;
using FedActors.Core.Faults;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;

namespace FedActors.Analyses.Training;

/// <summary>
/// The rules that every plan must keep. The reader of job files applies them, and each hospital applies them again
/// before its trainer sees the plan. A changed hub could otherwise send a plan that fails for one chosen patient. The
/// failure would reveal this patient, and no noise would hide it.
/// </summary>
public static class PlanRules
{
    /// <summary>Why a hospital refuses this plan; null if the plan passes. The answer depends on the plan alone.
    /// </summary>
    public static Fault? FaultOf(JobPlan plan) => Objection(plan) is { } what
        ? new Fault(AnalysisFaults.HospitalUnfit, $"The hub's plan is faulty: {what}.", "job",
            "Use the same version of FedActors at the hub and at the hospital. If the error stays, the hub may be "
                + "dishonest: tell the federation's office.")
        : null;

    /// <summary>The settings that do not fit together. Each fault names its key below <c>job</c>.</summary>
    /// <exception cref="JsonException">The model's preparation cannot be read.</exception>
    public static IEnumerable<Fault> Conflicts(JobPlan plan) =>
        OfTraining(plan.Training, plan.Model.Kind).Concat(OfSums(plan)).Concat(OfColumns(plan.Model))
            .Concat(CheckMetrics(plan)).Concat(CheckStatistics(plan.Model.Statistics));

    private static IEnumerable<Fault> CheckStatistics(ImmutableArray<string> patterns)
    {
        var excess = patterns.Length > NamePattern.MostPatterns
            ? $"The list has more than {NamePattern.MostPatterns} entries."
            : NamePattern.FindExcess(patterns);
        if (excess is not null)
            yield return new Fault(InputFaults.ValueOutOfRange, excess, "model.statistics",
                "Write a few short patterns, such as \"*running_mean\".");
    }

    private static string? Objection(JobPlan plan)
    {
        try
        {
            return SettingOutOfRange(plan) ?? OtherAlgorithm(plan) ?? Contradiction(plan.Model)
                ?? Conflicts(plan).Select(fault => $"{fault.Where} does not fit the other settings").FirstOrDefault();
        }
        catch (JsonException)
        {
            return "the description of the model cannot be read";
        }
    }

    // A policy gives upper limits. A negative number would pass them.
    private static string? SettingOutOfRange(JobPlan plan) => plan.Parts()
        .SelectMany(part => SettingFields.Of(part.GetType())
            .Where(field => field.Setting is { } setting && field.Property.GetValue(part) switch
            {
                int number => !setting.Allows(number),
                long number => !setting.Allows(number),
                double number => !setting.Allows(number),
                TimeSpan time => !setting.Allows(time.TotalSeconds),
                ImmutableArray<int> numbers => !numbers.All(number => setting.Allows(number)),
                Enum name => !Enum.IsDefined(name.GetType(), name),
                _ => false,
            }))
        .Select(field => $"{field.Key} is out of range").FirstOrDefault();

    // A policy allows algorithms by their names. But the model's kind and the robust rule decide what a hospital sends.
    private static string? OtherAlgorithm(JobPlan plan) => plan.Training is { Algorithm: var named, Robust: var robust }
        && (plan.Model.Kind == ModelKind.None && !plan.IsSum || plan.IsSum == (plan.Analysis == JobPlan.Train)
            || robust?.Rule != (named.IsRobust() ? named : null))
        ? $"it says {EnumText.Of(named)}, but its other settings belong to another algorithm"
        : null;

    private static string? Contradiction(ModelPlan model)
    {
        if (!ModelTraits.Of(model.Kind).Outcomes.Contains(model.Outcome))
            return "the model cannot learn its kind of target";
        if (!ProgramSetting.AreValid(model.Settings))
            return "the program's settings are not a few numbers, booleans and short names";
        if (model.Kind == ModelKind.None || model.Meaning.IsEmpty)
            return null;
        var preparation = Preparation.Of(model);
        if (!preparation.Inputs.All(input =>
            Enum.IsDefined(input.Kind) && Enum.IsDefined(input.Transform) && Enum.IsDefined(input.Missing)))
            return "an input has an unknown kind, transform or rule for missing values";
        var (target, prepared) = (preparation.Target, preparation.In(model));
        var isSurvival = model.Outcome == OutcomeKind.Survival;
        var hasOneColumn = model.Outcome is OutcomeKind.Binary or OutcomeKind.Class or OutcomeKind.Real;
        return preparation.Inputs.SelectMany(input => input.Values).Concat(target.Classes).Any(word => word is null)
            ? "a category has a value without a name"
            : (target.Column.Length > 0, target.Time.Length > 0, target.Event.Length > 0)
                != (hasOneColumn, isSurvival, isSurvival)
            ? "the columns of the target do not fit its kind"
            : prepared.Outcome != model.Outcome || !prepared.Classes.SequenceEqual(model.Classes)
                || prepared.Features.Length != model.Features.Length
            ? "the model has other inputs or another target than the preparation"
            : null;
    }

    private static IEnumerable<Fault> OfTraining(TrainingPlan training, ModelKind kind)
    {
        var (algorithm, layers) = (training.Algorithm, training.LocalLayers);
        if (layers.Distinct().Count() < layers.Length)
            yield return new Fault(InputFaults.DuplicateName, "A layer appears twice.",
                "training.local-layers", "Name each layer once.");
        if (layers.Length > 0 && algorithm is Algorithm.Newton or Algorithm.Scaffold)
            yield return new Fault(InputFaults.NotAllowedTogether,
                $"{EnumText.Of(algorithm)} needs every layer in the sum, so no layer can stay at the hospitals.",
                "training.local-layers", "Remove local-layers, or use fedavg.");
        if (algorithm == Algorithm.Newton && !ModelTraits.Of(kind).HasHessian)
            yield return new Fault(InputFaults.NotAllowedTogether,
                $"newton needs second derivatives, which {EnumText.Of(kind)} does not support.",
                "training.algorithm", "Use fedavg, or choose another model.");
        if (kind == ModelKind.External && algorithm is Algorithm.Scaffold or Algorithm.FedProx)
            yield return new Fault(InputFaults.NotAllowedTogether,
                $"{EnumText.Of(algorithm)} changes the steps of the training. A program takes its steps itself.",
                "training.algorithm",
                "Use fedavg, fedavgm, fedadam, fedyogi or fedadagrad. Or pull the weights back in the program.");
    }

    private static IEnumerable<Fault> OfSums(JobPlan plan)
    {
        var (secure, training) = (plan.SecureAggregation, plan.Training);
        if (training.Algorithm == Algorithm.Newton && secure.RingBits == 32)
            yield return new Fault(InputFaults.NotAllowedTogether, "newton needs more precision than 32 bits.",
                "secure-aggregation.ring-bits", "Set ring-bits = 64, or remove the key.");
        if (secure.Enabled && plan.Cohort.Minimum < 3)
            yield return new Fault(InputFaults.NotAllowedTogether,
                $"A secure sum of {plan.Cohort.Minimum} hides nothing: each of two hospitals can subtract its own "
                    + "update and see the other's.",
                "cohort.minimum", "Set it to 3 or more.");
        if (secure.Enabled && training.Robust is not null)
            yield return new Fault(FaultNumber.NeedsSingleUpdates,
                $"The algorithm '{EnumText.Of(training.Algorithm)}' needs every hospital's single update, but secure "
                    + "aggregation hides them.",
                "training.algorithm",
                "Use an algorithm that only needs sums (fedavg, scaffold, ...). Or set secure-aggregation.enabled = "
                    + "off if all hospitals agree.");
        // The privacy proof needs one update per round that depends only on the round's model.
        if (plan.Privacy.Mode != PrivacyMode.Off && (training.Robust is not null || training.KeepsOwnState))
            yield return new Fault(InputFaults.NotAllowedTogether,
                "Differential privacy is not supported for algorithms that keep state at the hospital or compare "
                    + "updates.",
                "privacy.mode",
                "Use an algorithm without local state (fedavg, fedprox, ...) and no local layers, or set "
                    + "privacy.mode = off.");
        if (plan.Analysis != JobPlan.Describe)
            yield break;
        if (plan.Privacy.Mode is PrivacyMode.PatientLocal or PrivacyMode.Hospital)
            yield return new Fault(InputFaults.NotAllowedTogether,
                "Statistics protect patients with noise that the hospitals share.",
                "privacy.mode", "Set mode = patient-distributed, or off for exact sums.");
    }

    private static IEnumerable<Fault> CheckMetrics(JobPlan plan)
    {
        const string Key = "evaluation.metrics";
        var metrics = plan.Evaluation.Metrics;
        if (!metrics.IsEmpty && !plan.Model.IsProgram)
            yield return new Fault(InputFaults.NotAllowedTogether, "Only the hospitals' own program computes metrics.",
                Key, "Remove them, or set model.kind = external.");
        if (metrics.Length > Metric.MostDeclared || metrics.DistinctBy(metric => metric.Name).Count() < metrics.Length)
            yield return new Fault(InputFaults.ValueOutOfRange,
                $"A job can declare {Metric.MostDeclared} metrics, each of them once.", Key, "Remove some metrics.");
        foreach (var objection in metrics.Select(metric => metric.CheckDeclaration()).OfType<string>())
            yield return new Fault(InputFaults.ValueOutOfRange, objection, Key,
                "Write, for example: dice { minimum = 0, maximum = 1, better = higher }.");
    }

    // A hospital reads each column in one way. With two ways, one patient's word could change how others are read.
    private static IEnumerable<Fault> OfColumns(ModelPlan model)
    {
        if (model.Kind == ModelKind.None)
            return [];
        var (inputs, target) = Preparation.Of(model);
        return inputs.Select(input => input.Column).Concat(target.Columns).Where(column => column.Length > 0)
            .CountBy(column => column, StringComparer.OrdinalIgnoreCase).Where(column => column.Value > 1)
            .Select(column => new Fault(InputFaults.DuplicateName, $"The job uses the column '{column.Key}' twice.",
                "inputs", "Name each input once. The target cannot be an input too."));
    }
}
