using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Statistics.Evaluation.Classification;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Faults;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Evaluation;

/// <summary>A model that the hospitals can apply, and how it is judged.</summary>
public sealed record EvaluatedModel(Predictor Predict, EvaluationGoal Goal)
{
    /// <summary>False if the patients have also trained the model.</summary>
    public bool IsHeldOut { get; init; } = true;
}

/// <summary>The two exact sums of an <see cref="Evaluator"/>. Every job without differential privacy that evaluates
/// predictions has this part.</summary>
/// <param name="modelIn">Gives the model to evaluate.</param>
/// <param name="findObstacle">Says in a sentence why there can be no evaluation, or no second sum; null if there can.
/// It gets the first sum, once there is one.</param>
public sealed class PredictionEvaluationStage(
    JobContext job, Func<AnalysisState, EvaluatedModel> modelIn,
    Func<AnalysisState, EvaluationSums?, string?> findObstacle) : IAnalysis
{
    public AnalysisLimits Limits { get; } = new(MaxRounds: 2)
    {
        Sums = ["counts of patients by outcome and by range of prediction", "sums of the errors of the predictions"],
    };

    public MaxVectorLengths MaxVectorLengths { get; init; } = EvaluationQuestion.GetMaxVectorLengths(new TargetPlan());

    /// <summary>Begins the warning if there is an obstacle.</summary>
    public string Refusal { get; init; } = "The model was not evaluated.";

    /// <summary>Advice if an outcome has no patient.</summary>
    public string MorePatients { get; init; } = "Select more patients.";

    /// <summary>The number of patients that the hospitals compare with their policies; 0 if there is none.</summary>
    public Func<AnalysisState, long> CountPatients { get; init; } = _ => 0;

    /// <summary>The obstacle that a first sum shows; null if every hospital could apply the model.</summary>
    /// <param name="cause">Says why a hospital may be unable to.</param>
    public static string? DescribeFailures(double? hospitals, string cause) =>
        hospitals > 0 ? Invariant($"Hospitals that could not apply it: {hospitals}. {cause}") : null;

    /// <summary>The goal with the mean predicted risk as its threshold, once the first sum shows it.</summary>
    public static EvaluationGoal WithMeanRiskAsThreshold(EvaluationGoal goal, AnalysisState state) =>
        state.Find<EvaluationSums>() is { } sums
            ? goal with { Threshold = Metric.ChooseThreshold(new BinaryEvaluator(goal).AverageRisks(sums.Histogram)) }
            : goal;

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums >= Limits.MaxRounds || findObstacle(state, state.Find<EvaluationSums>()) is not null)
            return null;
        return new SumStep("evaluate", job, CreateQuestion(state)) { Patients = CountPatients(state) };
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) => state.With(CreateQuestion(state).Read(sum));

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var sums = state.Find<EvaluationSums>();
        if (findObstacle(state, sums) is { } obstacle)
            return result.Warn(AnalysisFaults.NotEvaluated, $"{Refusal} {obstacle}");

        var model = modelIn(state);
        var evaluator = Evaluator.Create(model.Goal);
        result = evaluator.Publish(sums!.Histogram, sums.Measures!, result);
        if (result.Metrics is not { } metrics)
            return result.Warn(AnalysisFaults.NotEvaluated,
                "The evaluation has no metrics, because one of the outcomes never occurs among the "
                    + $"test patients. {MorePatients}");
        result = result.WithMetrics(metrics with { N = result.RoundTotal(metrics.N) })
            .WithEvaluation(new EvaluatedPatients(model.IsHeldOut, result.RoundTotal(sums.Patients)));
        if (evaluator.RankedOutputs > 0)
            result = AddPairs(result, CreateQuestion(state).ReadPairs(sums));
        if (!model.IsHeldOut)
            result = result.Warn(AnalysisFaults.MetricsTooGood, "No hospital holds patients out, "
                + "so the hospitals' own evaluation uses training patients and is optimistic.");
        result = InvertedScoreCheck.Report(result, sums, model.Goal);
        if (sums.OtherOutcomes > 0)
            result = result.Warn(AnalysisFaults.ModelDoubtful, "The outcomes that the script sent differ "
                + "from the target "
                + Invariant(
                    $"at {sums.OtherOutcomes} of the hospitals. The metrics describe the script's outcomes."));
        return MetricWarnings.WarnOfReversedRanks(result);
    }

    private static JobResult AddPairs(JobResult result, WithinHospitals pairs)
    {
        var metrics = result.Metrics!;
        result = result.WithMetrics(metrics with { AurocWithinHospitals = pairs.Auroc }).Explain(
            "The AUROC within hospitals compares only patients at the same hospital. It is the mean of the "
            + "hospitals' AUROCs, weighted by their cases.");
        var mixed = (metrics.Auroc ?? metrics.MacroAuroc)!.Value;
        if (double.IsNaN(pairs.Auroc))
            return result.Warn(EvaluationFaults.AurocRewardsHospitals, "No hospital has test patients with different "
                + "outcomes, so the AUROC only measures how well the model tells the hospitals apart.");
        if (!pairs.IsFarBelow(mixed))
            return result;
        return result.Warn(EvaluationFaults.AurocRewardsHospitals, "The AUROC over all hospitals is much higher than "
            + "the AUROC within hospitals. Part of it comes from telling the hospitals apart, which does not help a "
            + "doctor at any one of them. Report the AUROC within hospitals, and evaluate the model at a hospital that "
            + "did not take part.");
    }

    private EvaluationQuestion CreateQuestion(AnalysisState state)
    {
        var model = modelIn(state);
        var histogram = state.Find<EvaluationSums>()?.Histogram;
        return new EvaluationQuestion(model.Predict, Evaluator.Create(model.Goal), histogram)
        {
            Threshold = model.Goal.Threshold,
            Outcome = model.Goal.Target.Name,
        };
    }
}
