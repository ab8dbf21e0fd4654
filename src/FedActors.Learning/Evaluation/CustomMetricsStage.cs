using System.Collections.Immutable;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Evaluation;

/// <summary>One exact sum gives the metrics that the job declares, for the final model. The script
/// computes them for its held-out patients. The metrics of a network's mask take the same path.</summary>
/// <param name="jobIn">The job with its inputs decided.</param>
internal sealed class CustomMetricsStage(TrainingPlan asSigned, Func<AnalysisState, TrainingPlan> jobIn) : IAnalysis
{
    public AnalysisLimits Limits { get; } = new(MaxRounds: 1)
    {
        Sums = asSigned.Model.IsNetwork
            ? ["sums of the patients' Dice and false findings for each class"]
            : ["sums of the metrics that the script computes"],
    };

    public MaxVectorLengths MaxVectorLengths => new(new CustomMetricsQuestion(asSigned, GlobalModel.None).Length);

    /// <summary>The sums of each declared metric; none unless the hospitals have tested patients.</summary>
    public static ImmutableArray<MetricSums> Read(TrainingPlan plan, AnalysisState state)
    {
        if (state.Find<CustomMetricTotals>() is not { Failures: 0 } totals)
            return [];
        return MetricSums.Read(plan.CustomMetricSums, totals.Counts).RemoveAll(sums => sums.Tested == 0);
    }

    public Step? NextStep(AnalysisState state)
    {
        var plan = jobIn(state);
        if (state.Sums > 0 || ModelEvaluationStage.FindObstacle(plan, state) is not null)
            return null;
        return plan.CreateSumStep("evaluate", new CustomMetricsQuestion(plan, state.Weights));
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) =>
        state.With(new CustomMetricTotals(sum.Totals[^1], [.. sum.Totals[..^1]]));

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var plan = jobIn(state);
        var totals = state.Find<CustomMetricTotals>();
        var obstacle = PredictionEvaluationStage.DescribeFailures(totals?.Failures, ModelEvaluationStage.FailureCause);
        if (totals is null || obstacle is not null)
            return result.Warn(AnalysisFaults.NotEvaluated,
                "The hospitals did not compute the job's own metrics for the "
                + $"final model. {obstacle ?? ModelEvaluationStage.FindObstacle(plan, state)}");
        var allSums = MetricSums.Read(plan.CustomMetricSums, totals.Counts);
        if (plan.Model.IsNetwork)
            return PublishMask(allSums, plan.MinEvaluatedPatients, result);
        foreach (var sums in allSums)
            result = Publish(sums, plan.MinEvaluatedPatients, result);
        if (result.Metrics is not { Own.IsEmpty: false })
            return result;
        return result.Explain("The script computed the declared metrics. Each is a mean over the held-out "
            + "patients of all hospitals, with a Student's t interval.");
    }

    private static JobResult PublishMask(ImmutableArray<MetricSums> sums, int min, JobResult result)
    {
        var small = result.SmallCounts;
        if (MaskMetrics.Estimate(sums, min, small) is not { } metrics)
            return result.Warn(AnalysisFaults.NotEvaluated,
                $"The result has no Dice, because fewer than {min} patients could be evaluated. Hold out more "
                + "patients, and check that training did not diverge.");
        if (metrics.N < sums[0].Tested)
            result = result.Warn(AnalysisFaults.MetricIncomplete,
                "The network's output was not finite for some patients, so the Dice leaves them out.");
        var tested = new EvaluatedPatients(HeldOut: true, result.RoundTotal(sums[0].Tested));
        var rounded = (EvaluatedMetrics)metrics.RoundCounts(small) with { N = tested.Patients };
        var shortage = $"A class must occur in {small.Minimum} or more of the evaluated patients.";
        return MaskMetrics.Publish(rounded, shortage, result).WithEvaluation(tested)
            .Explain("Each class has a Student's t interval for its Dice and a Wilson interval for its false "
                + "findings.");
    }

    private static JobResult Publish(MetricSums sums, int min, JobResult result)
    {
        var name = sums.Metric.Name;
        if (sums.Estimate(min) is not { } own)
            return result.Warn(AnalysisFaults.NotEvaluated,
                $"The result has no '{name}', because fewer than {min} held-out patients have a value. Hold out "
                + "more patients. A script must send it under this name.");
        if (sums.Patients < sums.Tested)
            result = result.Warn(AnalysisFaults.MetricIncomplete,
                $"The model produced no '{name}' for some held-out patients, so the mean leaves them out.");
        if (sums.Step > Math.Max(1e-6, 1e-4 * Math.Abs(own.Mean)))
            result = result.Warn(AnalysisFaults.MetricIncomplete,
                $"The range of '{name}' is so wide that its values were "
                + $"rounded to steps of {NumberText.Of(sums.Step, 2)}. Declare a narrower range.");
        var tested = result.Evaluation ?? new EvaluatedPatients(HeldOut: true, result.RoundTotal(sums.Tested));
        return result.AddCustomMetric(own, sums).WithEvaluation(tested);
    }

    /// <param name="Failures">The hospitals that could not apply the model.</param>
    [StatePart("own-metric-totals")]
    private sealed record CustomMetricTotals(double Failures, double[] Counts);

    // The sums of each metric, then 1 if the hospital could not apply the model.
    private sealed record CustomMetricsQuestion(TrainingPlan Plan, GlobalModel Weights) : ITableQuestion
    {
        public int Length => MetricSums.Length * Plan.CustomMetricSums.Length + 1;

        public async ValueTask AnswerAsync(
            JobPatients patients, Memory<double> answer, CancellationToken cancellationToken)
        {
            // A job that only tests a finished model holds nobody out, and tests everybody.
            if ((Plan.OnlyEvaluates ? patients.Train : patients.Test).KeepUsable(Plan.Model.Design).Count == 0)
                return;
            var predictions = await FinalPredictions.GetAsync(patients, Plan, Weights, cancellationToken);
            answer.Span[Length - 1] = predictions is null ? 1 : 0;
            MetricSums.Write(predictions?.CustomMetricSums ?? [], answer.Span);
        }
    }
}
