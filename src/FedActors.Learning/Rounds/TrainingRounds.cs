using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Faults;

namespace FedActors.Learning.Rounds;

/// <summary>
/// The loop of federated learning, as in FedAvg. In each round the hospitals train the global model, secure aggregation
/// adds their updates, and the server optimiser turns the mean update into the next model. Some rounds are followed by
/// an evaluation (<see cref="InterimEvaluation"/>), which serves model selection and early stopping.
/// </summary>
/// <param name="resolvePlan">Returns the plan with the features that earlier steps have chosen. It returns the same
/// object for the same choices.</param>
internal class TrainingRounds(TrainingPlan plan, Func<AnalysisState, TrainingPlan> resolvePlan) : IAnalysis
{
    public AnalysisLimits Limits =>
        field ??= plan.DescribeLimits(plan.Rounds + CountEvaluations()) with { Sums = [.. ListSums()] };

    public MaxVectorLengths MaxVectorLengths
    {
        get
        {
            var weights = CountMaxWeights();
            var vectors = 1 + plan.Algorithm.CreateServerOptimizer(plan, round: 1).CreateInitialState(1).Length;
            var testLength =
                CountEvaluations() > 0 ? new InterimEvaluation(plan.WithWidestDesign(), GlobalModel.None).Length : 0;
            return new MaxVectorLengths(testLength)
            {
                InTraining = MaxUpdateLength,
                WeightBytes = weights * vectors * plan.Model.Element.Size(),
            };
        }
    }

    public IJobModel Model => plan;

    protected TrainingPlan Plan => plan;

    protected bool HasLayout => plan.Bytes > 0;

    /// <summary>The most numbers that a hospital's update can have.</summary>
    protected virtual long MaxUpdateLength => CountMaxWeights();

    public IEnumerable<Fault> FindFaults(int hospitals) =>
        TrainingEncoding.CheckCapacity(plan, Math.Max(1, hospitals)) is { } overflow ? [overflow] : [];

    public AnalysisState Start(AnalysisState before)
    {
        var resolved = resolvePlan(before);
        var layout = resolved.Model.Layout;
        var start = before.Weights.IsEmpty
            ? GlobalModel.Of(
                layout.CreateInitialParameters(resolved.Context.Terms.Seed).AsSpan(), element: layout.Element)
            : ZeroExcludedFeatures(resolved.Model, before.Weights);
        return before with { Weights = CreateServerUpdate(resolved, round: 1).Start(start) };
    }

    public Step? NextStep(AnalysisState state)
    {
        var resolved = resolvePlan(state);
        var trained = CountTrainedRounds(state);
        if (IsEvaluationDue(state))
        {
            var test = resolved.CreateSumStep("test", new InterimEvaluation(resolved, state.Weights));
            return trained > 0 ? test with { Model = resolved } : test;
        }
        return IsFinished(state, trained) ? null : CreateStep(resolved, state, round: trained + 1);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var resolved = resolvePlan(state);
        if (IsEvaluationDue(state))
            return ApplyEvaluation(resolved, state, sum);
        // The model would not change, so the next round would fail in the same way.
        if (sum.Decoded.Failed == sum.Decoded.Parties)
            throw new FaultException(DivergenceAdvice.CreateFault("Training diverged at all hospitals."));
        if (TrainingSumCheck.FindFault(resolved, state, sum.Decoded) is { } fault)
            throw new FaultException(fault);
        return ApplyUpdate(resolved, state, round: CountTrainedRounds(state) + 1, sum);
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        if (state.Find<EvaluationsSoFar>() is { Failed: > 0 } tests)
            result = result.Warn(AnalysisFaults.MetricIncomplete, $"{tests.Failed} of {tests.Count} evaluations during "
                + "training have no metrics: a hospital could not apply the model. "
                + $"{ModelEvaluationStage.FailureCause}");
        result = AddWarnings(state, result);
        result = ReportModelSelection(state, result);
        result = result.WithWeights(resolvePlan(state), state.Weights);
        var selection = state.Find<ModelSelection>();
        return selection is { KeepsBest: true } ? result.WithKeptRound(selection.Round) : result;
    }

    public JobResult Review(AnalysisState state, JobResult result, IReadOnlyList<RoundRecord> rounds)
    {
        var resolved = resolvePlan(state);
        result = TrainingDiagnostics.AddTo(result, resolved, rounds);
        if (result.SecureAggregation is not { } security)
            return result;
        var ringBits = TrainingEncoding.ChooseRingBits(resolved, RoundSummary.CountInvited(rounds));
        return result with { SecureAggregation = security with { RingBits = ringBits } };
    }

    /// <summary>Creates the global step of a training round, counted from 1.</summary>
    public virtual ServerUpdate CreateServerUpdate(TrainingPlan resolved, int round) =>
        new(resolved.Algorithm.CreateServerOptimizer(resolved, round), resolved.Model.Layout);

    /// <summary>Creates the hospitals' step of a training round, counted from 1.</summary>
    protected virtual TrainingStep CreateStep(TrainingPlan resolved, AnalysisState state, int round) =>
        new LocalUpdateStep(resolved, round, state.Weights);

    /// <summary>Applies the aggregated update of a training round to the global model.</summary>
    protected virtual AnalysisState ApplyUpdate(TrainingPlan resolved, AnalysisState state, int round, DecryptedSum sum)
    {
        var next = CreateServerUpdate(resolved, round).Advance(state.Weights.As(resolved.Model.Layout), sum.Decoded);
        return state with { Weights = next, Loss = ReadLoss(state, sum) };
    }

    protected virtual double ReadLoss(AnalysisState state, DecryptedSum sum) => sum.Decoded.Loss;

    protected virtual JobResult AddWarnings(AnalysisState state, JobResult result) => result;

    /// <summary>Describes what leaves a hospital, for the approval page.</summary>
    protected virtual IEnumerable<string> ListSums()
    {
        yield return $"{plan.Algorithm.UpdateName} of {DescribeWeights()}";
        yield return "the model's mean error on the training patients";
        var split = plan.Evaluation.Selects ? "validation" : "test";
        if (CountEvaluations() > 0)
            yield return $"counts of {split} patients by outcome and by range of prediction";
    }

    protected string DescribeWeights()
    {
        var count = CountMaxWeights();
        if (HasLayout)
            return Invariant($"the model's {count:#,0} weights");
        return Invariant($"the model's weights (at most {count:#,0})");
    }

    // A feature that is left out has no gradient. So its weights stay 0, and the finished model ignores it too.
    private static GlobalModel ZeroExcludedFeatures(ModelPlan model, GlobalModel earlier)
    {
        var features = model.Design.Features;
        if (!features.Any(feature => feature.IsLeftOut))
            return earlier;
        double[] weights = [.. earlier.As(model.Layout).Parameters];
        var inputLayer = model.Layout.Tensors[0];
        for (var i = 0; i < inputLayer.Length; i++)
        {
            // A perceptron has a row of weights for each feature, and a regression has a column.
            var feature = model.Kind == ModelKind.Mlp ? i / inputLayer.Shape[1] : i % features.Length;
            if (features[feature].IsLeftOut)
                weights[i] = 0;
        }
        return GlobalModel.Of(weights, element: model.Element);
    }

    private static int CountTrainedRounds(AnalysisState state) =>
        state.Sums - (state.Find<EvaluationsSoFar>()?.Count ?? 0);

    private int CountEvaluations() => Enumerable.Range(0, plan.Rounds + 1).Count(plan.IsEvaluatedAfter);

    private bool IsEvaluationDue(AnalysisState state)
    {
        var trained = CountTrainedRounds(state);
        return state.Find<EvaluationsSoFar>()?.LastRound != trained && resolvePlan(state).IsEvaluatedAfter(trained);
    }

    private AnalysisState ApplyEvaluation(TrainingPlan resolved, AnalysisState state, DecryptedSum sum)
    {
        var round = CountTrainedRounds(state);
        var totals = sum.Totals.AsSpan();
        var before = state.Find<EvaluationsSoFar>() ?? new EvaluationsSoFar(0, 0, 0);
        var failed = before.Failed + (InterimEvaluation.HasFailed(totals) ? 1 : 0);
        state = state.With(new EvaluationsSoFar(before.Count + 1, failed, round));
        var metrics = new InterimEvaluation(resolved, state.Weights).Read(totals, sum.Decoded.Parties);
        if (metrics is not null)
        {
            // If hospitals are absent, too few patients may remain to publish a metric.
            var smallCounts = new SmallCounts(plan.Context.MinimumCount);
            if (!smallCounts.IsSmall(metrics.N))
                state = state with { Figures = [metrics.RoundCounts(smallCounts).ToFigure(resolved.Metric, round)] };
            if (plan.Evaluation.Selects)
                state = SelectModel(resolved, state, metrics, round);
        }
        if (!IsFinished(state, round))
            return state;
        if (state.Find<ModelSelection>() is { KeepsBest: true })
            state = state with { Weights = state.Kept.As(resolved.Model.Layout) };
        return state.DropKept();
    }

    private static AnalysisState SelectModel(TrainingPlan resolved, AnalysisState state, Metrics metrics, int round)
    {
        var selection = state.Find<ModelSelection>() ?? ModelSelection.None;
        var metric = resolved.Metric;
        var cases = metrics.FindCustom(metric)?.Patients ?? metrics.N;
        var best = selection.Update(round, metrics.GetValue(metric), cases, metric, resolved.Evaluation.Keep);
        state = state.With(best);
        var isNewBest = best.IsKept && best.Round == round;
        return isNewBest ? state.KeepWeights() : state;
    }

    // A model has no layout if it is too large, or if earlier steps must still choose its features. The bound then
    // assumes that each column gets a missing-value indicator.
    private long CountMaxWeights() =>
        HasLayout ? plan.Model.Layout.Length : (long)plan.WithWidestDesign().Model.CountWeights();

    private JobResult ReportModelSelection(AnalysisState state, JobResult result)
    {
        if (!plan.Evaluation.Selects)
            return result;
        var best = state.Find<ModelSelection>() ?? ModelSelection.None;
        if (best.Incomplete > 0)
            result = result.Warn(AnalysisFaults.MetricIncomplete,
                $"{best.Incomplete} evaluations during training had "
                + "fewer patients than another. They could not be used to choose the model or stop early, so a "
                + "better model may have been missed. A hospital was absent, or a metric was undefined.");
        if (best is { Round: 0, Worse: 0 })
            return result.Warn(AnalysisFaults.NotEvaluated, "The hospitals had no comparable evaluations of a trained "
                + "model, so the job could neither choose a model nor stop early. It kept the last model. If there "
                + "are too few validation patients, raise evaluation.validation.");
        if (best is { Round: 0, IsKept: true })
            result = result.Warn(AnalysisFaults.ModelDoubtful,
                "No trained model was better than the model that the job started from, so the job kept that model.");
        return result.Explain("Validation patients determined which model was kept or when training stopped. They were "
            + "in neither the training set nor the test set, and the training curve shows their metric.");
    }

    private bool IsFinished(AnalysisState state, int rounds) =>
        rounds >= plan.Rounds || state.Find<ModelSelection>()?.ShouldStopEarly(plan.Evaluation) == true;

    /// <param name="LastRound">The training round whose model was tested last.</param>
    [StatePart("tests-so-far")]
    private sealed record EvaluationsSoFar(int Count, int Failed, int LastRound);
}
