using FedActors.Analyses.Checks;
using FedActors.Analyses.Faults;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Survival;
using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.Studies;

namespace FedActors.Analyses.Evaluation;

/// <summary>
/// The hospitals test the final model in the two sums of a <see cref="ModelTest"/>, without noise. They use their
/// held-out patients, or the training patients if nobody is held out. <see cref="TabulatePatients"/> must come
/// first.
/// </summary>
/// <param name="planIn">The job with its inputs decided.</param>
public sealed class EvaluateModel(Func<State, JobPlan> planIn) : IAnalysis
{
    internal const string TestedOnTraining = "The hospitals' own test uses training patients, so it looks too good.";

    public Disclosure Limits { get; } = new(MostRounds: 2)
    {
        Sums = ["counts of test patients by outcome and by range of prediction", "sums of the errors in the test"],
    };

    public Step? NextStep(State state) => state.Sums < Limits.MostRounds && FindObstacle(state) is null
        ? new SumStep("evaluate", planIn(state), Ask(state))
        : null;

    public State Fold(State state, OpenSum sum) => state.With(Ask(state).Read(sum));

    public JobResult Finish(State state, JobResult result)
    {
        var plan = planIn(state);
        if (plan.Evaluation.Horizon is { } time && state.Find<Baseline>() is { } baseline && time > baseline.Horizon)
            result = result.Warn(AnalysisFaults.ModelDoubtful, baseline.ExplainShorterHorizon(time));
        if (FindObstacle(state) is { } obstacle)
            return result.Warn(AnalysisFaults.NotEvaluated, $"The hospitals did not test {NameTested(plan)}. {obstacle}");
        var sums = state.Find<TestSums>()!;
        var usesHeldOut = state.Find<TrainingCohort>()!.HeldOut > 0;
        result = Ask(state).Test.Publish(sums.Histogram, sums.Measures!, result);
        if (result.Metrics is not { } metrics)
            return result.Warn(AnalysisFaults.NotEvaluated, "The hospitals' test has no metrics, because fewer than "
                + $"{plan.MinimumCount} test patients have one of the outcomes. Hold out more patients, or none.");
        result = result with { Evaluation = new TestedPatients(usesHeldOut, sums.Patients) };
        if (!usesHeldOut)
            result = result.Warn(AnalysisFaults.MetricsTooGood, $"No hospital holds patients out. {TestedOnTraining}");
        result = ScoreCheck.Warn(result, sums.Contradictions);
        return WarnOfBias(WarnOfOtherOutcomes(result, sums), metrics, sums.Patients);
    }

    internal static JobResult WarnOfOtherOutcomes(JobResult result, TestSums sums) => sums.OtherOutcomes == 0
        ? result
        : result.Warn(AnalysisFaults.ModelDoubtful, "The outcomes that the program sent are not the values of the target, "
            + $"at {sums.OtherOutcomes} hospitals. The metrics describe the program's outcomes.");

    /// <summary>Why the hospitals cannot test the final model in any way; null if they can.</summary>
    internal static string? FindObstacle(JobPlan plan)
    {
        if (!plan.Evaluation.ByHospitals)
            return "The job has evaluation.by-hospitals = off.";
        if (!plan.Training.LocalLayers.IsEmpty)
            return "Each hospital has its own layers, so there is no single model.";
        return plan.ListMetrics().IsEmpty ? "The job has no target, and declares nothing in evaluation.metrics." : null;
    }

    /// <inheritdoc cref="FindObstacle(JobPlan)"/>
    internal static string? FindObstacle(JobPlan plan, State state)
    {
        if (state.Find<AllowedGroups>() is not { HasSmallTest: true })
            return FindObstacle(plan);
        return $"They have fewer than {plan.MinimumCount} test patients, or fewer than {plan.MinimumCount} "
            + "test patients have one of the outcomes. Hold out more patients, or none.";
    }

    internal static string DescribeFailures(double hospitals) =>
        $"Hospitals that could not apply it: {hospitals}. The training diverged, or a program failed.";

    private static string NameTested(JobPlan plan) =>
        plan.Evaluation.Metrics.IsEmpty ? "the final model" : "the final model against the target";

    /// <summary>Warns if all risks are too high or too low. The AUROC does not show that.</summary>
    /// <param name="blur">How far noise and ranges of risk can move the two risks apart; 0 for exact sums.</param>
    internal static JobResult WarnOfBias(JobResult result, TestedMetrics metrics, double patients, double blur = 0)
    {
        if (metrics is not { PredictedRisk: { } predicted, ObservedRisk: { } observed })
            return result;
        var chance = 4 * Math.Sqrt(predicted * (1 - predicted) / patients);
        if (Math.Abs(predicted - observed) <= Math.Max(chance, observed / 10) + blur)
            return result;
        var remedy = blur > 0 ? "Train more rounds, or raise privacy.clip." : "Train more rounds.";
        return result.Warn(AnalysisFaults.ModelDoubtful, $"The mean predicted risk is {100 * predicted:0.0} %, but the "
            + $"observed risk is {100 * observed:0.0} %. Do not use the probabilities. {remedy}");
    }

    private string? FindObstacle(State state)
    {
        var plan = planIn(state);
        var cohort = state.Find<TrainingCohort>()!;
        var sums = state.Find<TestSums>();
        if (FindObstacle(plan, state) is { } obstacle)
            return obstacle;
        if (sums?.Failures > 0)
            return DescribeFailures(sums.Failures);
        if (plan.Model.Kind == ModelKind.External && (cohort.HeldOut == 0 || sums?.Patients == 0))
            return "No program sent predictions for held-out patients.";
        var patients = sums?.Patients ?? (cohort.HeldOut > 0 ? cohort.HeldOut : cohort.Used);
        var fewest = FederatedEvaluation.FindFewestPatients(plan);
        return patients < fewest ? $"They have fewer than {fewest:#,0} test patients." : null;
    }

    private TestQuestion Ask(State state)
    {
        var plan = planIn(state);
        var cohort = state.Find<TrainingCohort>()!;
        var test = ModelTest.Create(plan, cohort.Outcome, cohort.Threshold);
        var predictor = FinalPredictions.CreatePredictor(plan, state.Weights, usesHeldOut: cohort.HeldOut > 0);
        return new TestQuestion(predictor, test, state.Find<TestSums>()?.Histogram);
    }
}
