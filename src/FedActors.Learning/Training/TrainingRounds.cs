using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Faults;

namespace FedActors.Learning.Training;

/// <summary>
/// Federated training as an analysis. In each round the hospitals train the model, and the job's strategy turns their
/// mean update into the next model. Some rounds are followed by an <see cref="InterimTest"/>. If the job keeps the best
/// model, the last test puts that model back.
/// </summary>
/// <param name="jobIn">The job with its inputs decided. It returns the same object for the same findings.</param>
public sealed class TrainingRounds(TrainingJob job, Func<State, TrainingJob> jobIn) : IAnalysis
{
    public Disclosure Limits => field ??= job.Disclose(job.Rounds + CountTests()) with { Sums = [.. ListSums()] };

    public VectorLengths Longest
    {
        get
        {
            var weights = CountMostWeights();
            var vectors = 1 + job.Steps.CreateStrategy().FirstState(1).Length;
            return new VectorLengths(CountTests() > 0 ? new InterimTest(job.Widen(), GlobalModel.None).Length : 0)
            {
                InTraining = job.HasNoise && HasLayout ? job.StepLength : weights,
                WeightBytes = weights * vectors * job.Model.Element.Size(),
            };
        }
    }

    public IJobModel Model => job;

    private bool HasLayout => job.Bytes > 0;

    /// <summary>Only the training, for a job that leaves nothing open.</summary>
    public static IAnalysis Alone(TrainingJob job) => new TrainingRounds(job, _ => job);

    public IEnumerable<Fault> FindFaults(int hospitals) =>
        TrainingCode.CheckRoom(job, Math.Max(1, hospitals)) is { } noRoom ? [noRoom] : [];

    public State Start(State before)
    {
        var decided = jobIn(before);
        var layout = decided.Model.Layout;
        var start = before.Weights.IsEmpty
            ? GlobalModel.Of(layout.Start(decided.Job.Terms.Seed).AsSpan(), element: layout.Element)
            : ClearLeftOut(decided.Model, before.Weights);
        return before with { Weights = NextGlobalModel.For(decided).Start(start) };
    }

    public Step? NextStep(State state)
    {
        var decided = jobIn(state);
        var trained = CountTrained(state);
        if (IsTestDue(state))
        {
            var test = decided.Ask("test", new InterimTest(decided, state.Weights));
            return trained > 0 ? test with { Model = decided } : test;
        }
        if (IsOver(state, trained))
            return null;
        var step = new TrainingStep(decided, trained + 1, state.Weights);
        return job.HasNoise ? step with { Sets = TestFollows.ChooseTraining(job, state) } : step;
    }

    public State Update(State state, OpenSum sum)
    {
        var decided = jobIn(state);
        if (IsTestDue(state))
            return ReadTest(decided, state, sum);
        if (job.Model.IsScript)
        {
            var before = state.Find<ScriptRounds>() ?? ScriptRounds.None;
            state = state.With(before.Add(CountTrained(state) + 1, sum.Decoded));
        }
        var next = Advance(decided, state.Weights.As(decided.Model.Layout), sum.Decoded);
        return state with { Weights = next, Loss = ReadLoss(state, sum) };
    }

    public JobResult Finish(State state, JobResult result)
    {
        if (state.Find<TestsSoFar>() is { Failed: > 0 } tests)
            result = result.Warn(AnalysisFaults.MetricIncomplete, $"{tests.Failed} of {tests.Count} tests during the "
                + $"training have no metrics: a hospital could not apply the model. {EvaluateModel.FailureCause}");
        result = state.Find<ScriptRounds>()?.AddWarnings(result) ?? result;
        result = WarnOfSelection(state, result).WithWeights(jobIn(state), state.Weights);
        return state.Find<ModelSelection>() is { KeepsBest: true } best ? result.WithKeptRound(best.Round) : result;
    }

    public JobResult Review(State state, JobResult result, IReadOnlyList<RoundRecord> rounds)
    {
        var decided = jobIn(state);
        result = TrainingReview.AddTo(result, decided, rounds);
        if (result.SecureAggregation is not { } security)
            return result;
        var ringBits = TrainingCode.ChooseRingBits(decided, RoundSummary.CountInvited(rounds));
        return result with { SecureAggregation = security with { RingBits = ringBits } };
    }

    // A feature that is left out has no gradient. So its weights stay 0, and the finished model ignores it too.
    private static GlobalModel ClearLeftOut(ModelPlan model, GlobalModel earlier)
    {
        var features = model.Design.Features;
        if (!features.Any(feature => feature.IsLeftOut))
            return earlier;
        double[] weights = [.. earlier.As(model.Layout).Parameters];
        var first = model.Layout.Tensors[0];
        for (var at = 0; at < first.Length; at++)
        {
            // A perceptron has a row of weights for each feature, and a regression has a column.
            var feature = model.Kind == ModelKind.Mlp ? at / first.Shape[1] : at % features.Length;
            if (features[feature].IsLeftOut)
                weights[at] = 0;
        }
        return GlobalModel.Of(weights, element: model.Element);
    }

    private static int CountTrained(State state) => state.Sums - (state.Find<TestsSoFar>()?.Count ?? 0);

    private double ReadLoss(State state, OpenSum sum)
    {
        if (!job.HasNoise || !job.Model.IsNetwork)
            return sum.Decoded.Loss;
        var total = SideTotals.Decode(job.StepLength - 1, job.Noise!, job.SecureAggregation.Range, sum.Decoded);
        return GradientAndLoss.ReadLoss(job.Model, total / state.Find<NoisyCounts>()!.CountIn(sum));
    }

    private int CountTests() => Enumerable.Range(0, job.Rounds + 1).Count(job.IsTestedAfter);

    private bool IsTestDue(State state)
    {
        var trained = CountTrained(state);
        return state.Find<TestsSoFar>()?.LastRound != trained && jobIn(state).IsTestedAfter(trained);
    }

    private State ReadTest(TrainingJob decided, State state, OpenSum sum)
    {
        var round = CountTrained(state);
        var totals = sum.Totals.AsSpan();
        var before = state.Find<TestsSoFar>() ?? new TestsSoFar(0, 0, 0);
        var failed = before.Failed + (InterimTest.HasFailed(totals) ? 1 : 0);
        state = state.With(new TestsSoFar(before.Count + 1, failed, round));
        if (new InterimTest(decided, state.Weights).Read(totals, sum.Decoded.Parties) is { } metrics)
        {
            // Absent hospitals can leave a small group.
            var small = new SmallCounts(job.Job.MinimumCount);
            if (!small.IsSmall(metrics.N))
                state = state with { Figures = [metrics.RoundCounts(small).ToFigure(decided.Metric, round)] };
            if (job.Evaluation.Selects)
                state = Select(decided, state, metrics, round);
        }
        if (!IsOver(state, round))
            return state;
        if (state.Find<ModelSelection>() is { KeepsBest: true })
            state = state with { Weights = state.Kept.As(decided.Model.Layout) };
        return state.DropKept();
    }

    private static State Select(TrainingJob decided, State state, Metrics metrics, int round)
    {
        var selection = state.Find<ModelSelection>() ?? ModelSelection.None;
        var metric = decided.Metric;
        var cases = metrics.FindOwn(metric)?.Patients ?? metrics.N;
        var best = selection.After(round, metrics.Of(metric), cases, metric, decided.Evaluation.Keep);
        return best.IsKept && best.Round == round ? state.With(best).KeepWeights() : state.With(best);
    }

    private IEnumerable<string> ListSums()
    {
        var weights = DescribeWeights();
        if (job.HasNoise)
        {
            yield return $"changes of {weights}, with noise";
            if (job.Model.IsNetwork)
                yield return GradientAndLoss.Sum;
            yield break;
        }

        yield return $"changes of {weights}";
        yield return "the model's mean error on the training patients";
        if (CountTests() > 0)
            yield return $"counts of {(job.Evaluation.Selects ? "validation" : "test")} patients by outcome and by "
                + "range of prediction";
    }

    // Sums decide which inputs an open model has. Each of its columns may get an input that marks missing values.
    // The layout of a model that is too large cannot be built.
    private long CountMostWeights() =>
        HasLayout ? job.Model.Layout.Length : (long)TrainingLimits.WeightsOf(job.Widen().Model);

    private string DescribeWeights()
    {
        var most = CountMostWeights();
        if (HasLayout)
            return FormattableString.Invariant($"the model's {most:#,0} weights");
        return FormattableString.Invariant($"the model's weights (at most {most:#,0})");
    }

    private JobResult WarnOfSelection(State state, JobResult result)
    {
        if (!job.Evaluation.Selects)
            return result;
        var best = state.Find<ModelSelection>() ?? ModelSelection.None;
        if (best.Incomplete > 0)
            result = result.Warn(AnalysisFaults.MetricIncomplete,
                $"{best.Incomplete} evaluations during the training had "
                + "fewer patients than another one. They could neither choose the model nor stop the training, so a "
                + "better model may have been missed. A hospital was absent, or a metric was undefined.");
        if (best is { Round: 0, Worse: 0 })
            return result.Warn(AnalysisFaults.NotEvaluated, "The hospitals measured no trained model that they could "
                + "compare. So the job could neither choose a model nor stop early, and it keeps the last model. If "
                + "the validation patients are too few, raise evaluation.validation.");
        if (best is { Round: 0, IsKept: true })
            result = result.Warn(AnalysisFaults.ModelDoubtful,
                "No trained model was better than the model that the job started from. The job keeps that model.");
        return result.Explain("Validation patients decided which model is kept, or when the training stops. They "
            + "neither trained nor tested the model. The curve of the training shows their metric.");
    }

    private static GlobalModel Advance(TrainingJob decided, GlobalModel model, DecodedSum sum)
    {
        // The model would not change, so the next round would fail in the same way.
        if (sum.Failed == sum.Parties)
            throw new FaultException(Divergence.Fault("Training diverged at all hospitals."));
        try
        {
            return NextGlobalModel.For(decided).Advance(model, sum);
        }
        catch (FaultException e) when (decided.Model.IsScript)
        {
            throw new FaultException(e.Faults[0] with { Where = "job.model.run", Fix = Divergence.ChecksOfScripts });
        }
    }

    private bool IsOver(State state, int rounds) =>
        rounds >= job.Rounds || state.Find<ModelSelection>()?.IsExhausted(job.Evaluation) == true;

    /// <param name="LastRound">The round of training whose model the newest test had.</param>
    [StatePart("tests-so-far")]
    private sealed record TestsSoFar(int Count, int Failed, int LastRound);
}
