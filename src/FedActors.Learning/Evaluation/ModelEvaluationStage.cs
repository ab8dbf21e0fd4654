using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Regression;
using FedActors.Tables.Groups;

namespace FedActors.Learning.Evaluation;

/// <summary>The last sums of a training without differential privacy. The hospitals evaluate the final model on their
/// held-out patients, or on the training patients if nobody is held out. <see cref="PatientTableStage"/> must come
/// first.
/// </summary>
/// <param name="jobIn">The job with its inputs decided.</param>
internal sealed class ModelEvaluationStage(TrainingPlan asSigned, Func<AnalysisState, TrainingPlan> jobIn)
{
    /// <summary>Why a hospital may be unable to apply a trained model.</summary>
    public const string FailureCause = "Training diverged.";

    public IAnalysis Compose()
    {
        var against = asSigned.Evaluation.Metrics.IsEmpty ? "" : " against the target";
        var evaluation = new PredictionEvaluationStage(asSigned.Context, CreateModel, FindObstacleToPredictions)
        {
            MaxVectorLengths =
                asSigned.Evaluation.ByHospitals
                    ? EvaluationQuestion.GetMaxVectorLengths(asSigned.Goal.Target)
                    : default,
            Refusal = $"The hospitals did not evaluate the final model{against}.",
            MorePatients = "Hold out more patients, or none.",
            CountPatients = state => jobIn(state).PersonCount,
        };
        var ofPatients =
            new PatientAurocStage(asSigned.Context, CreateModel) { CountPatients = evaluation.CountPatients };
        return new AnalysisSequence(
            evaluation, ofPatients, new PublicationStage(new AnalysisLimits(0), WarnOfModel));
    }

    /// <summary>The test by class and subgroup. It follows all tests of the whole.</summary>
    public SubgroupEvaluationStage ComposeSubgroups() =>
        new(asSigned.Context, asSigned.Subgroups, asSigned.Goal.Target, CreateModel)
        {
            CountPatients = state => jobIn(state).PersonCount,
            CustomMetrics = asSigned.CustomMetricSums,
            GetCustomSums = state => CustomMetricsStage.Read(asSigned, state),
        };

    /// <summary>Why the hospitals cannot test the final model in any way; null if they can.</summary>
    public static string? FindObstacle(TrainingPlan plan)
    {
        if (!plan.Evaluation.ByHospitals)
            return "The job has evaluation.by-hospitals = off.";
        return plan.ListMetrics().IsEmpty ? "The job has no target and declares nothing in evaluation.metrics." : null;
    }

    /// <inheritdoc cref="FindObstacle(TrainingPlan)"/>
    public static string? FindObstacle(TrainingPlan plan, AnalysisState state)
    {
        if (state.Find<PreparedInputs>() is not { HasSmallTest: true })
            return FindObstacle(plan);
        return $"They have fewer than {plan.Context.MinimumCount} test patients. Hold out more patients, or none.";
    }

    private JobResult WarnOfModel(AnalysisState state, JobResult result)
    {
        if (result.Metrics is not { } metrics)
            return result;
        var cohort = state.Find<TrainingCohort>()!;
        if (!asSigned.Model.IsBuiltIn)
            result = FinalPredictions.WarnOfUnevaluated(result, state, cohort.HeldOut > 0
                ? cohort.HeldOut
                : cohort.Used);
        if (asSigned.Model.ThresholdFollowsRisks(asSigned.Evaluation.Threshold))
            result = result.AddToModel("threshold", CreateModel(state).Goal.Threshold)
                .Explain("The decision threshold is the mean predicted risk, because the job has its own loss.");
        return MetricWarnings.WarnOfBias(
            result, metrics, state.Find<EvaluationSums>()!.Patients, loss: asSigned.Model.Network?.Loss);
    }

    private string? FindObstacleToPredictions(AnalysisState state, EvaluationSums? sums)
    {
        var plan = jobIn(state);
        var cohort = state.Find<TrainingCohort>()!;
        if ((
            FindObstacle(plan, state)
                ?? PredictionEvaluationStage.DescribeFailures(sums?.Failures, FailureCause)) is { } text)
            return text;
        if (plan.Model.IsScript && (cohort.HeldOut == 0 || sums?.Patients == 0))
            return "No script sent predictions for held-out patients.";
        var patients = sums?.Patients ?? (cohort.HeldOut > 0 ? cohort.HeldOut : cohort.Used);
        var min = plan.MinEvaluatedPatients;
        return patients < min ? Invariant($"They have fewer than {min:#,0} test patients.") : null;
    }

    private EvaluatedModel CreateModel(AnalysisState state)
    {
        var plan = jobIn(state);
        var cohort = state.Find<TrainingCohort>()!;
        var isHeldOut = cohort.HeldOut > 0;
        var goal = plan.Goal with
        {
            Outcome = cohort.Outcome,
            Threshold = cohort.Threshold,
            Baseline = state.Find<BaselineSums>()?.Estimate(plan.Times, 0, new SmallCounts(plan.Context.MinimumCount)),
        };
        if (plan.Model.ThresholdFollowsRisks(plan.Evaluation.Threshold))
            goal = PredictionEvaluationStage.WithMeanRiskAsThreshold(goal, state);
        return new EvaluatedModel(FinalPredictions.CreatePredictor(plan, state.Weights, isHeldOut), goal)
        {
            IsHeldOut = isHeldOut,
        };
    }
}
