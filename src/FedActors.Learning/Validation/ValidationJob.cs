using System.Collections.Immutable;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.Comparison;
using FedActors.Statistics.Evaluation.Continuous;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Evaluation.Noisy;
using FedActors.Tables.Checks;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Validation;

/// <summary>The analysis <c>validate</c>: evaluates a score or a finished model on all selected patients. See
/// Validation.md.</summary>
internal sealed class ValidationJob
{
    private const int MaxThresholds = 100;

    private readonly JobContext _job;
    private readonly ValidateSettings _settings;
    private readonly ValidationGoal _evaluation;
    private readonly IValidationSubject _subject;
    private readonly SecondPrediction? _second;
    private readonly Selection _selection = new();
    private readonly double[] _decisionThresholds;

    /// <exception cref="FaultException">The job's settings have a fault.</exception>
    public ValidationJob(ValidateSettings settings, JobContext job)
    {
        // A client turns model.from into start-from, if it names a job of the same study.
        if (job.Terms.StartFrom is not null && (settings.Prediction is not null || job.Terms.Weights is not null))
            throw SettingFault.Forbid("start-from", "a validation trains no model");

        _job = job;
        _settings = settings;
        _evaluation = settings.Evaluation;
        _subject = settings.Model.Description is null
            ? new ValidatedScore(settings, job)
            : new ValidatedModel(settings, job);
        _subject.AddTo(_selection);
        _second = settings.CompareWith is null ? null : new SecondPrediction(settings, job, _subject);
        _second?.AddTo(_selection);
        if (settings.Thresholds is not null && _subject.Outcome != OutcomeKind.Binary)
            throw SettingFault.Forbid("thresholds", "the target is not yes or no");
        _decisionThresholds = ReadDecisionThresholds(settings.Thresholds);
    }

    public AnalysisSequence CreatePrivateAnalysis() =>
        new(new NoisyValidation(_settings, _job, _subject, _second, _selection).ListParts().Concat(Declare()));

    public AnalysisSequence CreateAnalysis()
    {
        var cohort =
            new CohortCountStage(_job, _selection, _subject.TrainedJob is null ? null : _subject.Limits.Columns);
        return new AnalysisSequence(ListExactParts(cohort).Prepend(cohort));
    }

    private IEnumerable<IAnalysis> ListExactParts(CohortCountStage cohort)
    {
        yield return new DataCheckStage(_job, cohort);
        yield return _subject;
        yield return new AnalysisSequence(Declare());
        if (_subject.Outcome != OutcomeKind.Nothing)
        {
            yield return new OutcomeRangeStage(_job, CreatePredictor);
            yield return new PredictionEvaluationStage(_job, CreateModel, FindObstacle)
            {
                MaxVectorLengths =
                    EvaluationQuestion.GetMaxVectorLengths(_subject.Goal.Target, [.. _decisionThresholds]),
            };
            yield return new PatientAurocStage(_job, CreateModel);
        }

        if (_second is not null)
            yield return new ComparisonStage(_job, _subject.Outcome, CreateModel, _second.Value);
        if (_subject.TrainedJob is { Model.IsBuiltIn: false })
            yield return new PublicationStage(new AnalysisLimits(MaxRounds: 0),
                (state, result) => FinalPredictions.WarnOfUnevaluated(result, state, cohort.Read(state).Used));
        if (_subject.Outcome is OutcomeKind.Binary or OutcomeKind.Real or OutcomeKind.Survival)
            yield return new AnalysisSequence(
                new CalibrationStage(_job, cohort, _subject.Outcome, _subject.Goal.Target, CreateModel)
                    .ListParts());
        if (_subject.TrainedJob is { Evaluation.Metrics.IsEmpty: false } finished)
            yield return new CustomMetricsStage(finished, _ => finished);
        yield return new SubgroupEvaluationStage(_job, _subject.Subgroups, _subject.Goal.Target, CreateModel)
        {
            CustomMetrics = _subject.TrainedJob?.CustomMetricSums ?? [],
            GetCustomSums = state => _subject.TrainedJob is { } model ? CustomMetricsStage.Read(model, state) : [],
        };
    }

    private IEnumerable<IAnalysis> Declare()
    {
        yield return new PublicationStage(
            _subject.Subgroups.Limits, (_, result) => _subject.Subgroups.AddLabels(result));
        if (_second is not null)
            yield return new PublicationStage(_second.Limits, (_, result) => _second.Explain(result));
    }

    private Predictor CreatePredictor(AnalysisState state)
    {
        var predict = _subject.CreatePredictor(state, _selection);
        return _second?.Restrict(predict) ?? predict;
    }

    private static string? FindObstacle(AnalysisState state, EvaluationSums? sums) =>
        PredictionEvaluationStage.DescribeFailures(sums?.Failures, "Its predictions are not finite.");

    private EvaluatedModel CreateModel(AnalysisState state)
    {
        var predict = CreatePredictor(state);
        // A script without a target has only custom metrics.
        if (state.Find<OutcomeRanges>() is not { } ranges)
            return new EvaluatedModel(predict, _subject.Goal);
        var goal = _subject.Goal with
        {
            Threshold = _evaluation.Threshold ?? Metric.ChooseThreshold(ranges.Outcome.Mean),
            Specificity = _evaluation.Specificity,
            Decisions = [.. _decisionThresholds],
            Outcome = ranges.Outcome,
            Logits = ranges.Logits,
        };
        if (_subject.TrainedJob?.Model.ThresholdFollowsRisks(_evaluation.Threshold) == true)
            goal = PredictionEvaluationStage.WithMeanRiskAsThreshold(goal, state);
        return new EvaluatedModel(predict, goal);
    }

    private static double[] ReadDecisionThresholds(ImmutableArray<double>? thresholds)
    {
        if (thresholds is not { } configured)
            return [.. ValidateSettings.DefaultThresholds];

        double[] risks = [.. configured.Distinct().Order()];
        // A finer threshold could aim at one patient's risk.
        var areRoundRisks = Array.TrueForAll(risks, risk => risk is > 0 and < 1 && Math.Round(risk, 3) == risk);
        if (risks.Length > MaxThresholds || !areRoundRisks)
            throw SettingFault.Refuse(
                InputFaults.ValueOutOfRange, "thresholds", "A threshold is not a risk, or there are too many.",
                $"List up to {MaxThresholds} numbers between 0 and 1, with up to three decimals.");
        return risks;
    }
}

/// <summary>The model or score that a validation evaluates. As a stage, it requests no sums, and only describes itself
/// in the result.</summary>
internal interface IValidationSubject : IAnalysis
{
    OutcomeKind Outcome { get; }

    EvaluationGoal Goal { get; }

    EvaluationSubgroups Subgroups { get; }

    /// <summary>For survival: where its scores may lie, before any sum.</summary>
    double TypicalScore { get; }

    /// <summary>Null if the prediction is an expression.</summary>
    TrainingPlan? TrainedJob { get; }

    /// <summary>Adds the values that it needs, and the groups of its outcome.</summary>
    void AddTo(Selection selection);

    Predictor CreatePredictor(AnalysisState state, Selection selection);

    /// <summary>For a job with differential privacy: what its evaluation reads.</summary>
    QueryColumns DeclareColumns();

    /// <summary>For a job with differential privacy: the question of its evaluation.</summary>
    PrivateQuestion CreateQuestion(AnalysisState state, EvaluationRequest test, QueryColumns columns);

    /// <summary>For a job with differential privacy: the range of the target, in the units of the
    /// predictions.</summary>
    /// <exception cref="FaultException">The dictionary does not bound the target, or a risk.</exception>
    ValueRange RequireRanges();

    Step? IAnalysis.NextStep(AnalysisState state) => null;

    AnalysisState IAnalysis.Update(AnalysisState state, DecryptedSum sum) => state;
}
