using FedActors.Core.Privacy;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Numerics;
using FedActors.Tables.Faults;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Evaluation;

/// <summary>The last sum of a training with noise tests the final model on the held-out patients. If they are too few
/// for its noise, there is no such sum. <see cref="CountWithNoise"/> must come first.</summary>
public sealed class EvaluateWithNoise(TrainingJob job) : IAnalysis
{
    private const string NotEvaluated = "The final model is not tested by the hospitals.";
    private const double MostOfThem = 0.9;

    public Disclosure Limits => field ??= DescribeLimits();

    public VectorLengths Longest =>
        new(job.Model.Outcome == OutcomeKind.Class ? job.Model.Classes.Length * job.Model.Classes.Length : 0);

    /// <summary>The parts of the budget that the test will take; 0 if there will be none.</summary>
    internal static int CountParts(TrainingJob job, State state)
    {
        var parts = job.Budget!.EvaluationParts;
        if (parts == 0)
            return 0;
        var test = Plan(job, state);
        return test.Patients >= CountNeeded(job, state, test) ? parts : 0;
    }

    public Step? NextStep(State state)
    {
        if (state.Sums > 0 || CountParts(job, state) is not (> 0 and var parts))
            return null;
        var test = Plan(job, state);
        var question = new NoisyQuestion(job, state, test.Length, (own, stop) => SplitAsync(own, state, test, stop));
        return question.ToStep("evaluate", parts);
    }

    public State Update(State state, OpenSum sum) => state.With(new EvaluationTotals([.. sum.Totals], sum.Noise));

    public JobResult Finish(State state, JobResult result)
    {
        if (!job.Evaluation.Metrics.IsEmpty)
            result = result.Warn(AnalysisFaults.NotEvaluated,
                "The job has noise, so the metrics of the hospitals' program stay at each hospital.");
        if (state.Find<EvaluationTotals>() is not { } found)
            return ExplainMissingEvaluation(state, result);
        result = Plan(job, state).Publish(found.Totals, found.Noise, result);
        result = WarnOfUnevaluated(result, state.Find<NoisyCounts>()!, found.Noise * Math.Sqrt(found.Totals.Length));
        return result.WithEvaluation(new EvaluatedPatients(HeldOut: true, result.Metrics!.N));
    }

    private static NoisyEvaluation Plan(TrainingJob job, State state)
    {
        var counts = state.Find<NoisyCounts>()!;
        var (low, high) = job.FindTargetRange() ?? (-1, 1);
        var outcome =
            new NoisyOutcome(counts.HeldOut, counts.MeasureNoise(job.Budget!.EvaluationParts)).Within(low, high);
        if (state.Find<TargetScale>() is { } scale)
            outcome =
                outcome with { Centre = scale.Centre, LargestError = NoisyNumberEvaluation.Spreads * scale.Spread };
        return Evaluator.Create(job.Goal).PlanWithNoise(outcome with { Threshold = job.Evaluation.Threshold });
    }

    private static double CountNeeded(TrainingJob job, State state, NoisyEvaluation test)
    {
        var noise = state.Find<NoisyCounts>()!.MeasureNoise(job.Budget!.EvaluationParts);
        return Math.Max(test.PatientsPerNoise * noise, job.Evaluation.MinimumPatients);
    }

    private Disclosure DescribeLimits() => job.Budget!.EvaluationParts == 0
        ? new Disclosure(MostRounds: 0)
        : new Disclosure(MostRounds: 1)
        {
            Sums = ["counts and errors of the test patients, with noise"],
            Noise = [job.Budget.PlanNoise(job.Budget.EvaluationParts)],
        };

    private JobResult ExplainMissingEvaluation(State state, JobResult result)
    {
        var canPay = job.Privacy is { ClipsPatients: true, Epsilon: not null };
        if (canPay && job.Privacy.EvaluationShare == 0)
            return result.Explain($"{NotEvaluated} The job has privacy.evaluation-share = 0.");
        var text = $"{NotEvaluated} {FindObstacle(state)}";
        if (job.Model is { IsProgram: true, Outcome: OutcomeKind.Binary } && job.Privacy.ClipsPatients)
            text += " Clipping often makes a script's risks too low, and nothing has checked or corrected them.";
        return result.Warn(AnalysisFaults.NotEvaluated, text);
    }

    private string FindObstacle(State state)
    {
        if (job.FindObstacleToNoisyEvaluation() is { } obstacle)
            return obstacle;
        var test = Plan(job, state);
        var counts = state.Find<NoisyCounts>()!;
        var mayBeNone = job.Model.IsProgram && counts.HeldOut.Sum() < 3 * counts.Noise;
        var ofProgram = mayBeNone ? " A script without predict counts none." : "";
        return $"With this noise, a test needs about {CountNeeded(job, state, test):#,0} {test.NameOfPatients}. The "
            + $"noisy count is {Math.Max(0, test.Patients):#,0}, give or take {2 * counts.Noise:#,0}.{ofProgram} No sum "
            + "was spent on a test. Hold out more patients, or raise privacy.evaluation-share.";
    }

    private async ValueTask<IPatientVectors> SplitAsync(
        JobPatients patients, State state, NoisyEvaluation test, CancellationToken stop)
    {
        var predict = FinalPredictions.CreatePredictor(Fills.Complete(job, state), state.Weights, usesHeldOut: true);
        // Without held-out patients, a trainer would predict its training patients.
        var hasAny = patients.Test.Usable(job.Model.Form, onlyLearnable: true).Count > 0;
        return test.Split(hasAny ? await predict(patients, stop) : null).AverageByPatient();
    }

    // A script can fail for some patients, and a hospital can miss the sum.
    private static JobResult WarnOfUnevaluated(JobResult result, NoisyCounts counts, double noiseOfTested)
    {
        var counted = counts.HeldOut.Sum();
        var tested = result.Metrics!.N;
        var doubt = Interval.Reach * (2 * counts.Noise + noiseOfTested);
        if (tested > MostOfThem * counted - doubt)
            return result;
        return result.Warn(AnalysisFaults.NoiseCaveat, $"The test holds only about {tested:#,0} of {counted:#,0} "
            + "held-out patients. A hospital was absent, or the model gave no prediction for the others.");
    }

    [StatePart("noisy-test")]
    private sealed record EvaluationTotals(double[] Totals, double Noise);
}
