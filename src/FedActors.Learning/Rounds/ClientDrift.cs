using FedActors.Core.Results;
using FedActors.Learning.Plans;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Checks;

namespace FedActors.Learning.Rounds;

/// <summary>Warns of client drift: when hospitals differ, their local steps pull the model in different directions.
/// </summary>
public static class ClientDrift
{
    // A smaller gap is not worth a warning, however many patients confirm it.
    private const double MinRelativeGap = 0.03;

    // For a metric without a confidence interval, such as the log loss.
    private const double ClearRelativeGap = 0.15;

    /// <summary>For a simulation: warns if a model that was trained by gradient steps without differential privacy is
    /// clearly worse than the pooled one, by the job's chosen metric or by its first.</summary>
    public static JobResult WarnOfGap(JobResult result, TrainingPlan plan, EvaluatedMetrics federated, Metrics pooled)
    {
        if (!plan.TrainsWithoutNoise)
            return result;
        var metric = plan.ListMetrics().Take(1).Prepend(plan.Metric)
            .FirstOrDefault(metric => IsClearlyWorse(metric, federated, pooled.GetValue(metric)));
        if (metric is null)
            return result;
        var advice = plan.TakesLocalSteps
            ? $"The likely cause is client drift, in which local steps pull the model apart. {Advise(plan)}"
            : "Try more rounds or a different learning rate.";
        return result.Warn(TrainingFaults.WorseThanPooled,
            $"The federated model is clearly worse than the pooled one ({MetricInfo.Of(metric).Name}: "
            + $"{NumberText.Of(federated.GetValue(metric), 3)} against {NumberText.Of(pooled.GetValue(metric), 3)}). "
            + advice);
    }

    /// <summary>Extends each warning that the outcome differs between hospitals, if the job takes local steps.
    /// </summary>
    internal static JobResult ExplainDifferences(JobResult result, TrainingPlan plan)
    {
        if (!plan.TakesLocalSteps)
            return result;
        var outcome = plan.Model.Network?.Mask is { } mask ? [mask.Column] : plan.Model.Design.Target.Columns;
        return result with { Warnings = [.. result.Warnings.Select(Explain)] };

        JobResult.Warning Explain(JobResult.Warning warning)
        {
            var isOfOutcome = warning.Columns?.Intersect(outcome, StringComparer.OrdinalIgnoreCase).Any() == true;
            if (warning.Code != CheckFaults.HospitalDiffers.Code() || !isOfOutcome)
                return warning;
            return warning with
            {
                Text = $"{warning.Text} Even if the data are correct, this job's local steps can then cause client "
                    + $"drift, which makes the model worse than a pooled one. {Advise(plan)}",
            };
        }
    }

    /// <summary>The remedy for a job that takes local steps.</summary>
    internal static string Advise(TrainingPlan plan)
    {
        if (plan.Model.IsScript)
            return "Make the script take fewer steps in each round, and run more rounds.";
        if (plan.Model.IsBuiltIn)
            return "Set training.local-steps = 1, and run more rounds.";
        return "Replace all training settings with algorithm = fedsgd, if the hospitals can afford the traffic of 500 "
            + "rounds.";
    }

    private static bool IsClearlyWorse(Metric metric, EvaluatedMetrics federated, double pooled)
    {
        var difference = pooled - federated.GetValue(metric);
        var relativeGap = (metric.IsHigherBetter ? difference : -difference) / Math.Abs(pooled);
        if (federated.FindInterval(metric) is not { } interval)
            return relativeGap > ClearRelativeGap;
        var (low, high) = interval;
        return relativeGap > MinRelativeGap && (pooled < low || pooled > high);
    }
}
