using FedActors.Analyses.Checks;
using FedActors.Analyses.Faults;
using FedActors.Analyses.Models;
using FedActors.Analyses.Scoring;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;

namespace FedActors.Analyses.Evaluation;

/// <summary>A model that the hospitals can apply, and its test.</summary>
internal sealed record TestedModel(Predictor Predict, ModelTest Test)
{
    /// <summary>The name of the target, for warnings; empty if the prediction has none.</summary>
    public string Target { get; init; } = "";
}

/// <summary>The two sums of a <see cref="ModelTest"/>, for a model that none of the tested patients has trained.
/// </summary>
/// <param name="modelIn">Null if there is nothing to test.</param>
/// <param name="failure">Says why a hospital may be unable to apply the model.</param>
internal sealed class TestPredictions(JobContext job, Func<State, TestedModel?> modelIn, string failure) : IAnalysis
{
    public Disclosure Limits { get; } = new(MostRounds: 2)
    {
        Sums = ["counts of patients by outcome and by range of prediction", "sums of the errors of the predictions"],
    };

    /// <summary>The tested model, if its outcome can have classes or labels; else null.</summary>
    public ModelPlan? Finished { get; init; }

    public VectorLengths Longest => TestQuestion.MeasureLongest(Finished);

    public Step? NextStep(State state)
    {
        if (state.Sums >= Limits.MostRounds || state.Find<TestSums>()?.Failures > 0 || modelIn(state) is null)
            return null;
        return new SumStep("evaluate", job, Ask(state));
    }

    public State Update(State state, OpenSum sum) => state.With(Ask(state).Read(sum));

    public JobResult Finish(State state, JobResult result)
    {
        if (state.Find<TestSums>() is not { } sums)
            return result.Warn(AnalysisFaults.NotEvaluated, "The model was not tested, because it has no finite fit.");
        if (sums.Failures > 0)
            return result.Warn(AnalysisFaults.NotEvaluated,
                $"The model was not tested. Hospitals that could not apply it: {sums.Failures}. {failure}");
        result = modelIn(state)!.Test.Publish(sums.Histogram, sums.Measures!, result);
        if (result.Metrics is null)
            return result.Warn(AnalysisFaults.NotEvaluated,
                $"The test has no metrics, because fewer than {job.MinimumCount} patients have one of the outcomes.");
        result = result.WithEvaluation(new TestedPatients(HeldOut: true, sums.Patients));
        result = ScoreCheck.Warn(result, sums.Contradictions, modelIn(state)!.Target);
        return EvaluateModel.WarnOfReversedRanks(EvaluateModel.WarnOfOtherOutcomes(result, sums));
    }

    private TestQuestion Ask(State state)
    {
        var model = modelIn(state)!;
        return new TestQuestion(model.Predict, model.Test, state.Find<TestSums>()?.Histogram);
    }
}
