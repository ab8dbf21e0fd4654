//  Calibration of a prediction
//      Intercept:  the outcome on the prediction as an offset. 0 means that the predictions are right on average.
//      Slope:      the outcome on the prediction. Below 1, the predictions are too extreme.
//  Source:   Cox, Biometrika 1958;45:562; Van Calster et al., BMC Med. 2019;17:230.

using System.Runtime.CompilerServices;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Families;
using FedActors.Statistics.Fits;
using FedActors.Tables.Faults;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Validation;

/// <summary>Fits the outcome to the prediction. It follows a <see cref="PredictionEvaluationStage"/>.</summary>
internal sealed class CalibrationStage
{
    // A risk of 0 or 1 has no logit.
    private const double MinRisk = 1e-9;

    private readonly CohortCountStage _cohort;
    private readonly Likelihood _likelihood;
    private readonly TargetPlan _target;
    private readonly Func<AnalysisState, EvaluatedModel> _getModel;
    private readonly ModelFitStage _intercept;
    private readonly ModelFitStage _slope;

    // The model is final, so each step of a fit has the same rows.
    private readonly ConditionalWeakTable<JobPatients, PatientTable> _interceptRows = [], _slopeRows = [];

    /// <param name="outcome">Binary, Real or Survival. A Cox model has only a slope.</param>
    /// <param name="target">Turns a model's numbers back into the units of the column.</param>
    public CalibrationStage(
        JobContext job, CohortCountStage cohort, OutcomeKind outcome, TargetPlan target,
        Func<AnalysisState, EvaluatedModel> getModel)
    {
        _cohort = cohort;
        IsBinary = outcome == OutcomeKind.Binary;
        _likelihood = outcome switch
        {
            OutcomeKind.Binary => new GlmLikelihood(new BinomialDistribution(), Columns: 1, InterceptKind.FirstColumn),
            OutcomeKind.Survival => new CoxLikelihood(Columns: 1, IsBreslow: false),
            _ => new LeastSquares(Columns: 1, InterceptKind.FirstColumn),
        };
        _target = target;
        _getModel = getModel;
        var maxSums = new FitMethod(_likelihood).MaxSums;
        _intercept =
            new ModelFitStage(job, "calibration intercept", maxSums, state => CreateInput(state, hasSlope: false));
        _slope = new ModelFitStage(job, "calibration slope", maxSums, state => CreateInput(state, hasSlope: true));
    }

    private bool IsBinary { get; }

    private bool IsSurvival => _likelihood is CoxLikelihood;

    public IEnumerable<IAnalysis> ListParts() =>
        [_intercept, _slope, new PublicationStage(new AnalysisLimits(0), Publish)];

    private FitInput? CreateInput(AnalysisState state, bool hasSlope)
    {
        if (state.Find<EvaluationSums>() is not { Failures: 0, Patients: > 0 } || IsSurvival && !hasSlope)
            return null;
        var counts = _cohort.Read(state);
        if (IsSurvival && counts.WithEvent == 0)
            return null;
        var method = new FitMethod(_likelihood with { Columns = hasSlope && !IsSurvival ? 2 : 1 })
        {
            Errors = counts.HasSeveralRows ? StandardErrors.Cluster : StandardErrors.Model,
        };
        var predict = _getModel(state).Predict;
        var tables = hasSlope ? _slopeRows : _interceptRows;
        return new FitInput(method, async (patients, cancellationToken) => tables.TryGetValue(patients, out var known)
            ? known
            : tables.GetOrAdd(patients, Tabulate((await predict(patients, cancellationToken))!, hasSlope)));
    }

    private PatientTable Tabulate(Predictions rows, bool hasSlope)
    {
        var patients = rows.Patients.IsEmpty ? null : rows.Patients.ToArray();
        if (IsSurvival)
        {
            var truth = rows.Truth.Rows > 0 ? rows.Truth : Outcomes.Survival([], []);
            return new PatientTable(["slope"], rows.Values.ToArray(), truth, patients);
        }
        var linearPredictors = Array.ConvertAll(rows.Values.ToArray(), prediction => IsBinary
            ? new BinomialDistribution().Link(Math.Clamp(prediction, MinRisk, 1 - MinRisk))
            : Unscale(prediction));
        var outcomes = Outcomes.Real(
            Array.ConvertAll(rows.Truth.Labels.ToArray(), label => IsBinary ? label : Unscale(label)));
        if (hasSlope)
            return new PatientTable(
                ["intercept", "slope"], [.. linearPredictors.SelectMany(
                    linearPredictor => (double[])[1, linearPredictor])], outcomes, patients);
        return new PatientTable(
            ["intercept"], [.. linearPredictors.Select(_ => 1.0)], outcomes, patients)
        { Offsets = linearPredictors };
    }

    private double Unscale(double value) => (_target.Centre ?? 0) + (_target.Scale ?? 1) * value;

    private JobResult Publish(AnalysisState state, JobResult result)
    {
        if (result.Metrics is not { } metrics)
            return result;
        if (CreateInput(state, hasSlope: false) is { Method: var method })
            result =
                result.AddTerm(new Estimates(method, _intercept.Read(state)).ToResultTerm(0, "calibrationIntercept"))
                .AddLabel("calibrationIntercept", "Calibration intercept");
        var slope = new Estimates(CreateInput(state, hasSlope: true)!.Method, _slope.Read(state));
        // A test of "slope = 0" would mislead: the ideal is 1.
        result = result.AddTerm(slope.ToResultTerm(slope.Method.Columns - 1, "calibrationSlope") with { P = null })
            .AddLabel("calibrationSlope", "Calibration slope");
        if (result.Terms.Any(term => term.StandardError is null))
            result = result.Warn(AnalysisFaults.EstimateMissing, "The calibration has no finite fit. The prediction is "
                + "the same for all patients, or it separates the outcomes perfectly.");
        if (IsSurvival)
            return result.Explain("The calibration slope comes from a Cox regression on the linear predictor, "
                + "stratified by hospital.");
        if (!IsBinary)
            return result.Explain("The calibration intercept is the mean difference between observed and predicted "
                + "values. The calibration slope comes from a linear regression of the outcome on the prediction.");
        StatisticRow[] rows =
        [
            new("auroc", metrics.Auroc!.Value),
            new("brier", metrics.Brier!.Value),
            new("observedOverExpected", (metrics.ObservedRisk / metrics.PredictedRisk)!.Value),
        ];
        return result.Add(StatisticRow.Validation.Write(rows)).Explain(
            "The calibration slope comes from a logistic regression of the outcome on the logit of the risk, and the "
            + "calibration intercept from one with this logit as an offset. For both, risks were kept 1e-9 away from 0 "
            + "and 1. The calibration plot has up to ten groups of equal size. The net benefit assumes that patients "
            + "are treated if their risk is at or above the threshold.");
    }
}
