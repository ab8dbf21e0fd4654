using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Noisy;
using FedActors.Statistics.Inference;
using FedActors.Tables.Faults;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Evaluation;

/// <summary>The last sums of a training with differential privacy test the final model. They read only the held-out
/// patients, so they have the whole budget. If these patients are too few even so, there are no such sums.
/// <see cref="HeldOutCountStage"/> must come first.</summary>
internal sealed class NoisyEvaluationStage(TrainingPlan plan)
{
    private const string NotEvaluated = "The final model was not evaluated by the hospitals.";
    private const double MinEvaluatedFraction = 0.9;

    private TrainingBudget Budget => plan.Budget!;

    /// <summary>Whether the counted held-out patients are enough for a test.</summary>
    internal static bool HasEnoughPatients(TrainingPlan plan, AnalysisState state)
    {
        var test = Plan(plan, state);
        return test.Patients >= CountRequiredPatients(plan, test);
    }

    public IAnalysis Compose()
    {
        var hasTest = plan.IsDecided && plan.MayEvaluateWithNoise;
        var sums = new NoisyEvaluationSums(DescribeLimits, state => Plan(plan, state), CreateSumStep)
        {
            MaxVectorLengths = new(hasTest ? PrivateEvaluation.GetMaxLengths(plan.Goal, plan.Subgroups) : 0),
        };
        return new AnalysisSequence(sums, new PublicationStage(new AnalysisLimits(MaxRounds: 0), Publish));
    }

    private static PrivateEvaluation Plan(TrainingPlan plan, AnalysisState state)
    {
        var counts = state.Find<HeldOutCounts>()!;
        var noise = counts.NoiseOfPart / Math.Sqrt(plan.Budget!.EvaluationSums * plan.Budget.PartsPerEvaluation);
        var (low, high) = plan.FindTargetRange() ?? (-1, 1);
        var outcome = new NoisyOutcome(counts.Patients, noise) { Threshold = plan.Evaluation.Threshold };
        outcome = outcome.Within(low, high);
        if (state.Find<TargetScale>()?.ForEvaluation(plan.Model) is { } scale)
            outcome =
                outcome with
                {
                    Centre =
                    scale.Centre,
                    LargestError = NoisyNumberEvaluation.CapInMeanDeviations * scale.Spread
                };
        return new PrivateEvaluation(plan.Goal, outcome, plan.Subgroups, EvaluationProgress.Read(state));
    }

    private static double CountRequiredPatients(TrainingPlan plan, PrivateEvaluation test) =>
        Math.Max(test.RequiredPatients, plan.Evaluation.MinimumPatients);

    private AnalysisLimits DescribeLimits() => Budget.DescribeLimits(
        "patient counts and errors for the test set, with differential privacy", Budget.EvaluationSums,
        Budget.PartsPerEvaluation);

    private SumStep? CreateSumStep(AnalysisState state, Func<EvaluationRequest> request)
    {
        if (!HeldOutEvaluationDecision.Read(state))
            return null;
        var completed = EstimatedFeatures.Complete(plan, state);
        var question = ModelQuestion.CreateEvaluation(completed, state.Weights, request());
        var step = plan.Ask(state, "evaluate", Budget.PartsPerEvaluation, question, PatientSets.HeldOut);
        return step with { EarlyEnd = new EarlyEnd("evaluation sums", state.Sums, Budget.EvaluationSums) };
    }

    private JobResult Publish(AnalysisState state, JobResult result)
    {
        if (EvaluationProgress.Read(state).Metrics is not { } found)
            return ExplainMissingEvaluation(state, result);
        var test = Plan(plan, state);
        result = test.Publish(result).Explain("The held-out patients were not used for "
            + "training, so the evaluation had its own budget. No patient's privacy loss exceeds the job's epsilon "
            + "(parallel composition).");
        result = WarnOfUnevaluated(result, state.Find<HeldOutCounts>()!, test.BoundCountNoise(found.Noise));
        // The test has counted them with far less noise than the first sum.
        var tested = PublishedCount.Unrounded(result.Metrics!.N);
        result = result with { Patients = result.Patients! with { HeldOut = tested } };
        return result.WithEvaluation(new EvaluatedPatients(HeldOut: true, tested));
    }

    private JobResult ExplainMissingEvaluation(AnalysisState state, JobResult result)
    {
        var hasRisks = plan.Model.Outcome is OutcomeKind.Binary or OutcomeKind.Class;
        var ofRisks = hasRisks && Budget.MeanRiskParts.Length == 0
            ? " Clipping often makes the risks too low, and they were neither checked nor corrected."
            : "";
        if (plan.Privacy is not { Epsilon: not null, EvaluationShare: 0 })
            return result.Warn(AnalysisFaults.NotEvaluated, $"{NotEvaluated} {FindObstacle(state)}{ofRisks}");
        var text = $"{NotEvaluated} The job has privacy.evaluation-share = 0.{ofRisks}";
        return ofRisks.Length == 0 ? result.Explain(text) : result.Warn(AnalysisFaults.NotEvaluated, text);
    }

    private string FindObstacle(AnalysisState state)
    {
        if (plan.FindObstacleToNoisyEvaluation() is { } obstacle)
            return obstacle;
        if (HeldOutEvaluationDecision.Read(state))
            return "The job ended before the evaluation was complete.";
        var test = Plan(plan, state);
        var counts = state.Find<HeldOutCounts>()!;
        var noise = plan.Model.Outcome == OutcomeKind.Binary ? counts.Noise : counts.NoiseOfTotal;
        var withoutSubgroups = plan.Evaluation.Subgroups.IsEmpty ? "" : " An evaluation without subgroups needs fewer.";
        return Invariant(
            $"With this noise, an evaluation needs about {CountRequiredPatients(plan, test):#,0} ")
            + $"{test.PatientsLabel}. The noisy "
            + Invariant($"count is {Math.Max(0, test.Patients):#,0}, give or take {2 * noise:#,0}. No budget was ")
            + "spent on evaluation. Raise privacy.epsilon, or evaluate the model with a planned validate "
            + $"job.{withoutSubgroups}";
    }

    // A network can fail for some patients, and a hospital can miss the sum.
    private static JobResult WarnOfUnevaluated(JobResult result, HeldOutCounts counts, double noiseOfTested)
    {
        var counted = counts.Total;
        var tested = result.Metrics!.N;
        var concern = Interval.Z975 * (counts.NoiseOfTotal + noiseOfTested);
        if (tested > MinEvaluatedFraction * counted - concern)
            return result;
        return result.Warn(AnalysisFaults.NoiseCaveat,
            Invariant($"The evaluation covers only about {tested:#,0} of {counted:#,0} ")
            + "held-out patients. A hospital was absent, or the model gave no prediction for the others.");
    }
}
