using FedActors.Analyses.Evaluation;
using FedActors.Analyses.Faults;
using FedActors.Core.Faults;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Training;

/// <summary>
/// Federated training as an analysis. In each round the hospitals train the model, and the job's strategy turns their
/// mean update into the next model. If the job keeps the best model, the last round puts that model back.
/// </summary>
/// <param name="planIn">The job with its inputs decided. It returns the same object for the same findings.</param>
public sealed class TrainingRounds(JobPlan job, Func<State, JobPlan> planIn) : IAnalysis
{
    public Disclosure Limits => field ??= new Disclosure(job.LastRound) { Sums = [.. ListSums()] };

    /// <summary>The weights in words, for <see cref="Disclosure.Sums"/>.</summary>
    public string Weights { get; init; } = "the model's weights";

    /// <summary>Only the training, for a job that leaves nothing open.</summary>
    public static IAnalysis Alone(JobPlan job) => new TrainingRounds(job, _ => job);

    public State Start(State before)
    {
        var plan = planIn(before);
        var layout = plan.Model.Layout;
        var start = before.Weights.IsEmpty
            ? GlobalModel.Of(layout.Start(plan.Seed).AsSpan(), element: layout.Element)
            : before.Weights;
        return before with { Weights = NextGlobalModel.For(plan).Start(start) };
    }

    public Step? NextStep(State state) =>
        IsOver(state, state.Sums) ? null : new TrainingStep(planIn(state), state.Sums + 1);

    public State Fold(State state, OpenSum sum)
    {
        var plan = planIn(state);
        var layout = plan.Model.Layout;
        var model = state.Weights.As(layout);
        var next = Advance(plan, model, sum.Decoded);
        // The hospitals have evaluated the model that the round started from.
        if (plan.Evaluation.Selects
            && FederatedEvaluation.Of(plan, sum.Decoded.Counts.AsSpan(), sum.Code) is { } metrics)
        {
            var selection = state.Find<ModelSelection>() ?? ModelSelection.None;
            var metric = plan.Evaluation.Metric;
            var cases = metrics.FindOwn(metric)?.Patients ?? metrics.N;
            state = state.With(selection.After(state.Sums, metrics.Of(metric), cases, plan.Evaluation));
        }
        var best = state.Find<ModelSelection>() ?? ModelSelection.None;
        if (best.IsKept && best.Round == state.Sums)
            state = state.KeepWeights();
        if (IsOver(state, state.Sums + 1))
        {
            if (best.KeepsBest)
                next = state.Kept.As(layout);
            state = state.DropKept();
        }
        return state with { Weights = next, Loss = sum.Decoded.Loss };
    }

    public JobResult Finish(State state, JobResult result) =>
        WarnOfSelection(state, result).WithWeights(state.Weights) with
        {
            KeptRound = state.Find<ModelSelection>() is { KeepsBest: true } best ? best.Round : null,
        };

    private IEnumerable<string> ListSums()
    {
        if (job.Privacy.Mode != PrivacyMode.Off)
        {
            yield return $"changes of {Weights}, with noise";
            yield break;
        }
        yield return $"changes of {Weights}";
        yield return "the model's mean error on the training patients";
        if (job.HospitalsEvaluate)
            yield return "counts of test patients by outcome and by range of prediction";
    }

    private JobResult WarnOfSelection(State state, JobResult result)
    {
        if (!job.Evaluation.Selects)
            return result;
        var best = state.Find<ModelSelection>() ?? ModelSelection.None;
        if (best.Incomplete > 0)
            result = result.Warn(AnalysisFaults.MetricIncomplete, $"{best.Incomplete} evaluations during the training had "
                + "fewer patients than another one. They could neither choose the model nor stop the training, so a "
                + "better model may have been missed. A hospital was absent, or a metric was undefined.");
        if (best is { Round: 0, Worse: 0 })
            return result.Warn(AnalysisFaults.NotEvaluated, "The hospitals measured no trained model that they could "
                + "compare. So the job could neither choose a model nor stop early, and it keeps the last model.");
        if (best is { Round: 0, IsKept: true })
            result = result.Warn(AnalysisFaults.ModelDoubtful,
                "No trained model was better than the model that the job started from. The job keeps that model.");
        return result.Warn(AnalysisFaults.MetricsTooGood,
            "The hospitals' test patients also chose the model, so its metrics are somewhat too good.");
    }

    private static GlobalModel Advance(JobPlan plan, GlobalModel model, DecodedSum sum)
    {
        // The model would not change, so the next round would fail in the same way.
        if (sum.Failed == sum.Parties)
            throw new FaultException(plan.Model.Kind == ModelKind.External
                ? Divergence.OfPrograms
                : Divergence.Fault("Training diverged at all hospitals."));
        try
        {
            return NextGlobalModel.For(plan).Advance(model, sum);
        }
        catch (FaultException e) when (plan.Model.IsProgram)
        {
            throw new FaultException(
                e.Faults[0] with { Where = "job.model.trainer", Fix = Divergence.ChecksOfPrograms });
        }
    }

    private bool IsOver(State state, int rounds) =>
        rounds >= job.LastRound || state.Find<ModelSelection>()?.IsExhausted(job.Evaluation) == true;
}
