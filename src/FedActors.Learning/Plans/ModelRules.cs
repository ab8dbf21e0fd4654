using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Plans;

/// <summary>Validates a model and its metrics, for jobs that train the model and jobs that only evaluate it. The faults
/// depend on the job's settings alone.</summary>
internal static class ModelRules
{
    /// <summary>Largest count of numbers in one update. Hub and hospitals each hold several updates in
    /// memory.</summary>
    public const int MaxUpdateLength = 100_000_000;

    /// <summary>Empty if the job keeps all rules.</summary>
    public static IEnumerable<Fault> FindFaults(TrainingPlan plan)
    {
        // The other rules need a layout, and an outcome that the model can learn.
        if ((CheckOutcome(plan.Model) ?? CheckStatistics(plan.Model.Statistics) ?? CheckSize(plan.Model))
            is { } blockingFault)
            return [blockingFault];
        return CheckColumns(plan.Model.Design)
            .Concat(CheckScript(plan.Model, plan.Context.Terms))
            .Concat(CheckDeclaredMetrics(plan))
            .Concat(CheckEvaluation(plan));
    }

    /// <summary>The metrics that a job declares, and the Dice of a network's mask.</summary>
    public static ImmutableArray<Metric> ListCustomMetrics(ModelPlan model, IEnumerable<Metric> declared) =>
        [.. model.Network?.Mask is null ? declared : declared.Union([Metric.Dice])];

    private static Fault? CheckOutcome(ModelPlan model)
    {
        var outcomes = ModelTraits.Of(model.Kind).Outcomes;
        if (!outcomes.Contains(model.Outcome))
        {
            var learnable = string.Join(", ", outcomes.Select(outcome => EnumText.Of(outcome)));
            return SettingFault.Describe(ModelFaults.OutcomeNotOfModel, "model.kind",
                $"{EnumText.Of(model.Kind)} cannot learn a {EnumText.Of(model.Outcome)} target, only {learnable}.",
                "Choose a different model or target.");
        }

        if (HasColumnsOfOutcome(model))
            return null;
        if (model.Outcome == OutcomeKind.Survival)
            return SettingFault.Describe(InputFaults.WrongType, "target",
                "A survival model needs a time and an event.", "Write target { time = days, event = died }.");
        return SettingFault.Describe(InputFaults.MissingKey, "target",
            "The columns of the target do not fit its kind.", "Specify the column to predict: target = outcome.");
    }

    private static bool HasColumnsOfOutcome(ModelPlan model)
    {
        var target = model.Design.Target;
        var needsColumn = model.Outcome is OutcomeKind.Binary or OutcomeKind.Class or OutcomeKind.Real;
        var hasColumn = target.Column.Length > 0;
        if (needsColumn != hasColumn)
            return false;
        if (model.Outcome == OutcomeKind.Survival)
            return target is { Time.Length: > 0, Event.Length: > 0 };
        return target is { Time: "", Event: "" };
    }

    private static Fault? CheckStatistics(ImmutableArray<string> patterns)
    {
        var excess = patterns.Length > NamePattern.MaxPatterns
            ? $"The list has more than {NamePattern.MaxPatterns} entries."
            : NamePattern.FindExcess(patterns);
        if (excess is null)
            return null;
        return SettingFault.Describe(InputFaults.ValueOutOfRange, "model.statistics", excess,
            "Write a few short patterns, such as \"*running_mean\".");
    }

    private static Fault? CheckSize(ModelPlan model)
    {
        var tooLong = SettingFault.Describe(InputFaults.ValueOutOfRange, "model",
            Invariant($"An update of this model has more than {MaxUpdateLength:#,0} numbers."),
            "Use fewer inputs, or smaller hidden layers.");
        var noTensors = SettingFault.Describe(InputFaults.WrongType, "model.start",
            "The job does not describe its tensors.", "Specify the file with the initial weights.");
        if (!model.IsBuiltIn && model.Tensors.IsEmpty)
            return noTensors;
        try
        {
            return model.Layout.Length > MaxUpdateLength ? tooLong : null;
        }
        catch (OverflowException)
        {
            return tooLong;
        }
        catch (FormatException)
        {
            return noTensors;
        }
    }

    // Each column may have only one use. Otherwise one patient's value could change how other patients' values are
    // parsed.
    private static IEnumerable<Fault> CheckColumns(ModelDesign design)
    {
        var columns = design.Inputs.Concat(design.Target.Columns);
        foreach (var (column, uses) in columns.CountBy(column => column, StringComparer.OrdinalIgnoreCase))
        {
            if (uses > 1)
                yield return SettingFault.Describe(InputFaults.DuplicateName, "inputs",
                    $"The job uses the column '{column}' twice.",
                    "List each input once. The target cannot be an input too.");
        }
    }

    private static IEnumerable<Fault> CheckScript(ModelPlan model, JobTerms terms)
    {
        var run = terms.FindFile(ScriptFiles.NameInJob(model.Run));
        if (model.IsScript && (run is null || !ScriptFiles.IsSource(run.Name)))
            yield return SettingFault.Describe(InputFaults.MissingKey, "model.run", "The job includes no script to "
                + "run.",
                "Specify a Python file: run = train.py.");
        if (!ScriptFiles.FitOnePage(ScriptFiles.List(terms)))
            yield return SettingFault.Describe(InputFaults.ValueOutOfRange, "model.files",
                "This is too much text for an officer to review.", ScriptFiles.PageRule);
        foreach (var file in ScriptFiles.List(terms).Where(file => ScriptFiles.IsCompiled(file.Name)))
            yield return SettingFault.Describe(InputFaults.WrongType, "model.files",
                $"A data officer would not be able to read the module '{ScriptFiles.PathOf(file)}'.",
                "Send its source as a .py file, or have the hospitals install it in their environment.");
        if (!HospitalId.IsPlain(model.Environment))
            yield return SettingFault.Describe(InputFaults.WrongType, "model.environment", "The value is not a plain "
                + "name.",
                "Write a name from the hospitals' node.hospital.environments.");
        if (!ScriptSetting.AreValid(model.Settings))
            yield return SettingFault.Describe(InputFaults.WrongType, "model.settings",
                "The script's settings are not a few numbers, booleans and short names.",
                "See docs/research/scripts.md.");

        // The usual patterns need not match, because many networks have no running statistics.
        foreach (var text in model.Statistics.Except(ModelPlan.DefaultStatistics))
        {
            var pattern = new NamePattern(text);
            if (!model.Layout.Tensors.Any(tensor => tensor.Matches(pattern)))
                yield return SettingFault.Describe(InputFaults.UnknownName, "model.statistics",
                    $"No tensor of the model matches '{text}'.", "Write a tensor's whole name. * stands for any text.");
        }
    }

    private static IEnumerable<Fault> CheckDeclaredMetrics(TrainingPlan plan)
    {
        const string Key = "evaluation.metrics";
        var metrics = plan.Evaluation.Metrics;
        if (!metrics.SequenceEqual(ListCustomMetrics(plan.Model, [])) && !plan.Model.IsScript)
            yield return SettingFault.Describe(InputFaults.NotAllowedTogether, Key,
                "Only a script computes its own metrics.", "Remove them, or set model.kind = script.");

        var hasDuplicates = metrics.DistinctBy(metric => metric.Name).Count() < metrics.Length;
        if (metrics.Length > Metric.MaxDeclared || hasDuplicates)
            yield return SettingFault.Describe(InputFaults.ValueOutOfRange, Key,
                $"A job can declare {Metric.MaxDeclared} metrics, each of them once.", "Remove some metrics.");
        foreach (var refusal in metrics.Select(metric => metric.CheckDeclaration()).OfType<string>())
            yield return SettingFault.Describe(InputFaults.ValueOutOfRange, Key, refusal,
                "Write, for example: dice { minimum = 0, maximum = 1, better = higher }.");
    }

    private static IEnumerable<Fault> CheckEvaluation(TrainingPlan plan)
    {
        var requestedMetric = plan.Evaluation.Metric;
        if (requestedMetric != Metric.Auto.Name && requestedMetric != plan.Metric.Name)
            yield return CreateUnknownMetricFault(plan);
        if (!plan.Times.IsEmpty && plan.Model.Kind != ModelKind.Cox)
            yield return SettingFault.Describe(InputFaults.NotAllowedTogether, "times",
                $"Only cox predicts a risk by a given time, but the model is {EnumText.Of(plan.Model.Kind)}.",
                "Remove the key, or set model.kind = cox.");
        var isEvaluated = plan.Evaluation.ByHospitals && !plan.ListMetrics().IsEmpty;
        if (!isEvaluated && !plan.Evaluation.Subgroups.IsEmpty && !plan.OnlyEvaluates)
            yield return SettingFault.Describe(InputFaults.NotAllowedTogether, "evaluation.subgroups",
                "The hospitals do not evaluate this model, so there are no figures for subgroups.",
                "Remove the key, or set evaluation.by-hospitals = on and specify a target or declare a metric.");
    }

    private static Fault CreateUnknownMetricFault(TrainingPlan plan)
    {
        var model = plan.Model.Outcome == OutcomeKind.Nothing
            ? "A model without a target"
            : $"A model with a {EnumText.Of(plan.Model.Outcome)} target";
        var names = string.Join(", ", plan.ListMetrics().Select(metric => metric.Name));
        var fix = names.Length > 0 ? $"Choose one of: {names}." : "Specify a target, or declare it in "
            + "evaluation.metrics.";
        return SettingFault.Describe(
            ModelFaults.MetricNotOfModel, "evaluation.metric",
            $"{model} has no metric {plan.Evaluation.Metric}.", fix);
    }
}
