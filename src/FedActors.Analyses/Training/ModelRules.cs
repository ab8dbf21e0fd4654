using System.Collections.Immutable;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Training;

/// <summary>Checks that a plan's model, outcome and metric fit together.</summary>
public static class ModelRules
{
    /// <summary>Largest count of numbers in one update. Hub and hospitals each hold several updates in
    /// memory.</summary>
    public const int LongestUpdate = 100_000_000;

    /// <summary>The metrics for a model with this outcome. The first one is used for auto.</summary>
    public static ImmutableArray<Metric> MetricsOf(OutcomeKind outcome) => outcome switch
    {
        OutcomeKind.Binary => [Metric.Auroc, Metric.Accuracy, Metric.LogLoss, Metric.Sensitivity, Metric.Specificity],
        OutcomeKind.Class or OutcomeKind.Labels => [Metric.MacroAuroc, Metric.Accuracy, Metric.LogLoss],
        OutcomeKind.Real => [Metric.Rmse, Metric.RSquared],
        OutcomeKind.Survival => [Metric.CIndex, Metric.PartialLogLoss],
        OutcomeKind.Nothing => [],
        _ => throw new ArgumentOutOfRangeException(nameof(outcome), outcome, "Unknown kind of outcome."),
    };

    /// <summary>The errors in the plan. Empty if there are none. The plan's outcome must be known.</summary>
    /// <param name="file">The file name that the errors show.</param>
    public static IEnumerable<Fault> Faults(JobPlan plan, string file)
    {
        var outcomes = ModelTraits.Of(plan.Model.Kind).Outcomes;
        if (!outcomes.Contains(plan.Model.Outcome))
        {
            yield return new Fault(TrainingFaults.OutcomeNotOfModel,
                $"{EnumText.Of(plan.Model.Kind)} cannot learn a {EnumText.Of(plan.Model.Outcome)} target, "
                    + $"only {Listed(outcomes)}.",
                $"{file}: job.model.kind", "Choose another model, or another target.");
            yield break;
        }
        if (plan.Evaluation.Metric != Metric.Auto && !plan.ListMetrics().Contains(plan.Evaluation.Metric))
            yield return RefuseMetric(plan, $"{file}: job.evaluation.metric");
        if (plan.Evaluation.Horizon is not null && plan.Model.Kind is not (ModelKind.Cox or ModelKind.None))
            yield return new Fault(InputFaults.NotAllowedTogether,
                $"Only cox predicts a risk until a time. The model is {EnumText.Of(plan.Model.Kind)}.",
                $"{file}: job.evaluation.horizon", "Remove the key, or set model.kind = cox.");
        if (LengthFault(plan, file) is { } tooLong)
            yield return tooLong;

        static string Listed<T>(ImmutableArray<T> names) where T : struct, Enum =>
            string.Join(", ", names.Select(name => EnumText.Of(name)));
    }

    /// <summary>The fault of a model whose updates are too long; null if they are not. The plan's outcome need not be
    /// known.</summary>
    public static Fault? LengthFault(JobPlan plan, string file) => IsTooLong(plan)
        ? new Fault(InputFaults.ValueOutOfRange,
            $"An update of this model has more than {LongestUpdate:#,0} numbers.", $"{file}: job.model",
            "Use fewer inputs, or smaller hidden layers.")
        : null;

    private static Fault RefuseMetric(JobPlan plan, string where)
    {
        var model = plan.Model.Outcome == OutcomeKind.Nothing
            ? "A model without a target"
            : $"A model with a {EnumText.Of(plan.Model.Outcome)} target";
        var names = string.Join(", ", plan.ListMetrics().Select(metric => metric.Name));
        var fix = names.Length > 0 ? $"Choose one of: {names}." : "Name a target, or declare it in evaluation.metrics.";
        return new Fault(
            TrainingFaults.MetricNotOfModel, $"{model} has no metric {plan.Evaluation.Metric.Name}.", where, fix);
    }

    private static bool IsTooLong(JobPlan plan)
    {
        try
        {
            return plan.UpdateLength > LongestUpdate;
        }
        catch (OverflowException)
        {
            return true;
        }
    }
}
