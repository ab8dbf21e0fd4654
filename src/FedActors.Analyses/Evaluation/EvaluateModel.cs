using FedActors.Analyses.Checks;
using FedActors.Analyses.Faults;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Models;
using FedActors.Analyses.Scoring;
using FedActors.Analyses.Survival;
using FedActors.Analyses.Trainers;
using FedActors.Core.Results;
using FedActors.Core.Steps;

namespace FedActors.Analyses.Evaluation;

/// <summary>
/// The hospitals test the final model in the two sums of a <see cref="ModelTest"/>, without noise. They use their
/// held-out patients, or the training patients if nobody is held out. <see cref="TabulatePatients"/> must come
/// first.
/// </summary>
/// <param name="jobIn">The job with its inputs decided.</param>
public sealed class EvaluateModel(TrainingJob asSigned, Func<State, TrainingJob> jobIn) : IAnalysis
{
    internal const string TestedOnTraining = "The hospitals' own test uses training patients, so it looks too good.";

    public Disclosure Limits { get; } = new(MostRounds: 2)
    {
        Sums = ["counts of test patients by outcome and by range of prediction", "sums of the errors in the test"],
    };

    public VectorLengths Longest =>
        asSigned.Evaluation.ByHospitals ? TestQuestion.MeasureLongest(asSigned.Model) : default;

    public Step? NextStep(State state) => state.Sums < Limits.MostRounds && FindObstacle(state) is null
        ? jobIn(state).Ask("evaluate", Ask(state))
        : null;

    public State Update(State state, OpenSum sum) => state.With(Ask(state).Read(sum));

    public JobResult Finish(State state, JobResult result)
    {
        var job = jobIn(state);
        if (job.Evaluation.Horizon is { } time && state.Find<Baseline>() is { } baseline && time > baseline.Horizon)
            result = result.Warn(AnalysisFaults.ModelDoubtful, baseline.ExplainShorterHorizon(time));
        if (FindObstacle(state) is { } obstacle)
            return result.Warn(AnalysisFaults.NotEvaluated,
                $"The hospitals did not test {NameTested(job)}. {obstacle}");
        var sums = state.Find<TestSums>()!;
        var usesHeldOut = state.Find<TrainingCohort>()!.HeldOut > 0;
        result = Ask(state).Test.Publish(sums.Histogram, sums.Measures!, result);
        if (result.Metrics is not { } metrics)
            return result.Warn(AnalysisFaults.NotEvaluated, "The hospitals' test has no metrics, because fewer than "
                + $"{job.Job.MinimumCount} test patients have one of the outcomes. Hold out more patients, or none.");
        result = result.WithEvaluation(new TestedPatients(usesHeldOut, sums.Patients));
        if (!usesHeldOut)
            result = result.Warn(AnalysisFaults.MetricsTooGood, $"No hospital holds patients out. {TestedOnTraining}");
        result = ScoreCheck.Warn(result, sums.Contradictions, job.Model.Form.Target.Name);
        result = WarnOfBias(WarnOfOtherOutcomes(result, sums), metrics, sums.Patients);
        return WarnOfReversedRanks(result);
    }

    internal static JobResult WarnOfOtherOutcomes(JobResult result, TestSums sums) => sums.OtherOutcomes == 0
        ? result
        : result.Warn(AnalysisFaults.ModelDoubtful,
            "The outcomes that the program sent are not the values of the target, "
            + $"at {sums.OtherOutcomes} hospitals. The metrics describe the program's outcomes.");

    internal static JobResult WarnOfReversedRanks(JobResult result)
    {
        var metrics = result.Metrics;
        var ofAuroc = metrics?.AurocInterval ?? metrics?.MacroAurocInterval;
        if ((ofAuroc ?? metrics?.CIndexInterval) is not { High: < 0.5 })
            return result;
        var name = ofAuroc is null ? "C-index" : "AUROC";
        return result.Warn(AnalysisFaults.ModelDoubtful, $"The whole interval of the {name} lies below 0.5, so the "
            + "predictions rank the patients worse than chance. Check which value of the outcome is the event, the "
            + "sign of the prediction, and the coding of the inputs.");
    }

    /// <summary>Why the hospitals cannot test the final model in any way; null if they can.</summary>
    internal static string? FindObstacle(TrainingJob job)
    {
        if (!job.Evaluation.ByHospitals)
            return "The job has evaluation.by-hospitals = off.";
        return job.ListMetrics().IsEmpty ? "The job has no target, and declares nothing in evaluation.metrics." : null;
    }

    /// <inheritdoc cref="FindObstacle(TrainingJob)"/>
    internal static string? FindObstacle(TrainingJob job, State state)
    {
        if (state.Find<AllowedGroups>() is not { HasSmallTest: true })
            return FindObstacle(job);
        return $"They have fewer than {job.Job.MinimumCount} test patients, or fewer than {job.Job.MinimumCount} "
            + "test patients have one of the outcomes. Hold out more patients, or none.";
    }

    internal static string DescribeFailures(double hospitals) =>
        $"Hospitals that could not apply it: {hospitals}. The training diverged, or a program failed.";

    private static string NameTested(TrainingJob job) =>
        job.Evaluation.Metrics.IsEmpty ? "the final model" : "the final model against the target";

    /// <summary>Warns if all risks are too high or too low. The AUROC does not show that.</summary>
    /// <param name="blur">How far noise can move the two risks apart; 0 for exact sums.</param>
    internal static JobResult WarnOfBias(JobResult result, TestedMetrics metrics, double patients, double blur = 0)
    {
        if (metrics is not { PredictedRisk: { } predicted, ObservedRisk: { } observed })
            return result;
        var chance = 4 * Math.Sqrt(predicted * (1 - predicted) / patients);
        if (Math.Abs(predicted - observed) <= Math.Max(chance, observed / 10) + blur)
            return result;
        var remedy = blur > 0 ? "Include more patients, or raise privacy.epsilon." : "Train more rounds.";
        return result.Warn(AnalysisFaults.ModelDoubtful, $"The mean predicted risk is {100 * predicted:0.0} %, but the "
            + $"observed risk is {100 * observed:0.0} %. Do not use the probabilities. {remedy}");
    }

    private string? FindObstacle(State state)
    {
        var job = jobIn(state);
        var cohort = state.Find<TrainingCohort>()!;
        var sums = state.Find<TestSums>();
        if (FindObstacle(job, state) is { } obstacle)
            return obstacle;
        if (sums?.Failures > 0)
            return DescribeFailures(sums.Failures);
        if (job.Model.Kind == ModelKind.External && (cohort.HeldOut == 0 || sums?.Patients == 0))
            return "No program sent predictions for held-out patients.";
        var patients = sums?.Patients ?? (cohort.HeldOut > 0 ? cohort.HeldOut : cohort.Used);
        var fewest = FederatedEvaluation.FindFewestPatients(job);
        return patients < fewest ? $"They have fewer than {fewest:#,0} test patients." : null;
    }

    private TestQuestion Ask(State state)
    {
        var job = jobIn(state);
        var cohort = state.Find<TrainingCohort>()!;
        var test = ModelTest.Create(job, cohort.Outcome, cohort.Threshold);
        var predictor = FinalPredictions.CreatePredictor(job, state.Weights, usesHeldOut: cohort.HeldOut > 0);
        return new TestQuestion(predictor, test, state.Find<TestSums>()?.Histogram);
    }
}
