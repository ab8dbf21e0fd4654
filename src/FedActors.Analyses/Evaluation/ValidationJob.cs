using FedActors.Analyses.Checks;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Regression;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Evaluation;

/// <summary>The analysis <c>validate</c>: tests a score or a finished model on all selected patients. See
/// Validation.md.</summary>
internal sealed class ValidationJob
{
    public const string Name = "validate";

    private const int MostDecisions = 100;

    private readonly JobPlan _job;
    private readonly IValidated _model;
    private readonly Selection _selection = new();
    private readonly double[] _decisions;

    /// <exception cref="FaultException">The job's settings have a fault.</exception>
    public ValidationJob(JobPlan job)
    {
        _job = job;
        var keys = new AnalysisSettings(job, "target", "prediction", Score.ColumnsKey, "thresholds");
        _model = job.Model.Kind == ModelKind.None ? new ValidatedScore(job, keys) : new ValidatedModel(job, keys);
        _model.AddTo(_selection);
        if (_model.Outcome != OutcomeKind.Binary)
            keys.Forbid("thresholds", "the target is not yes or no");
        _decisions = ReadDecisions(keys);
    }

    public IEnumerable<IAnalysis> ListParts()
    {
        var cohort = new CountCohort(_job, _selection);
        yield return cohort;
        yield return new CheckHospitals(_job, cohort);
        yield return new Publication(_model.Limits, _model.Describe);
        if (_model.Outcome != OutcomeKind.Nothing)
        {
            yield return new MeasureOutcome(_job, state => _model.CreatePredictor(state, _selection));
            yield return new TestPredictions(_job, CreateModel, "Its predictions are not finite, or a program failed.");
        }
        if (_model.Outcome is OutcomeKind.Binary or OutcomeKind.Real)
        {
            var target = Preparation.Of(_job.Model).Target;
            foreach (var part in new Calibration(_job, cohort, _model.Outcome, target, CreateModel).ListParts())
                yield return part;
        }
        if (!_job.Evaluation.Metrics.IsEmpty)
            yield return new EvaluateOwnMetrics(_ => ValidatedModel.PlanTest(_job));
    }

    private TestedModel CreateModel(State state)
    {
        var (spread, logits) = state.Find<OutcomeRanges>()!;
        var threshold = _job.Evaluation.Threshold ?? ModelEvaluation.ThresholdFor(spread.Mean);
        var test = _model.Outcome == OutcomeKind.Binary
            ? new BinaryTest(spread.Mean, threshold, _job.Evaluation.Specificity)
            {
                Decisions = _decisions,
                Logits = logits,
            }
            : ModelTest.Create(_job with { Model = _job.Model with { Outcome = _model.Outcome } }, spread, threshold);
        return new TestedModel(_model.CreatePredictor(state, _selection), test);
    }

    private static double[] ReadDecisions(AnalysisSettings keys)
    {
        if (!keys.Has("thresholds"))
            return [0.01, 0.02, .. Enumerable.Range(1, 19).Select(k => k / 20.0)];
        double[] risks = [.. keys.ReadList("thresholds").Select(Column.NumberOf).Distinct().Order()];
        // A finer threshold could aim at one patient's risk.
        if (risks.Length > MostDecisions
            || !Array.TrueForAll(risks, risk => risk is > 0 and < 1 && Math.Round(risk, 3) == risk))
            throw keys.Refuse(
                InputFaults.ValueOutOfRange, "thresholds", "A threshold is not a risk, or there are too many.",
                $"List up to {MostDecisions} numbers between 0 and 1, with up to three decimals.");
        return risks;
    }
}

/// <summary>What a validation tests.</summary>
internal interface IValidated
{
    OutcomeKind Outcome { get; }

    /// <summary>What the officer must know about it. It asks for no sum.</summary>
    Disclosure Limits { get; }

    /// <summary>Adds the values that it needs, and the groups of its outcome.</summary>
    void AddTo(Selection selection);

    Predictor CreatePredictor(State state, Selection selection);

    /// <summary>Says in the result what was tested.</summary>
    JobResult Describe(State state, JobResult result);
}
