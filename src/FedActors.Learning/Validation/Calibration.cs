//  Calibration of a prediction
//      Intercept:  the outcome on the prediction as an offset. 0 means that the predictions are right on average.
//      Slope:      the outcome on the prediction. Below 1, the predictions are too extreme.
//  Source:   Cox, Biometrika 1958;45:562; Van Calster et al., BMC Med. 2019;17:230.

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

namespace FedActors.Learning.Validation;

/// <summary>Fits the outcome to the prediction. It follows a <see cref="EvaluatePredictions"/>.</summary>
internal sealed class Calibration
{
    // A risk of 0 or 1 has no logit.
    private const double SmallestRisk = 1e-9;

    private readonly CountCohort _cohort;
    private readonly GlmLikelihood _likelihood;
    private readonly TargetPlan _target;
    private readonly Func<State, EvaluatedModel> _modelIn;
    private readonly FitModel _intercept;
    private readonly FitModel _slope;

    /// <param name="outcome">Binary or Real.</param>
    /// <param name="target">Turns a model's numbers back into the units of the column.</param>
    public Calibration(
        JobContext job, CountCohort cohort, OutcomeKind outcome, TargetPlan target, Func<State, EvaluatedModel> modelIn)
    {
        _cohort = cohort;
        IsBinary = outcome == OutcomeKind.Binary;
        _likelihood = IsBinary
            ? new GlmLikelihood(new BinomialDistribution(), Columns: 1, InterceptKind.FirstColumn)
            : new LeastSquares(Columns: 1, InterceptKind.FirstColumn);
        _target = target;
        _modelIn = modelIn;
        var mostSums = new FitMethod(_likelihood).MostSums;
        _intercept = new FitModel(job, "calibration intercept", mostSums, state => CreateInput(state, hasSlope: false));
        _slope = new FitModel(job, "calibration slope", mostSums, state => CreateInput(state, hasSlope: true));
    }

    private bool IsBinary { get; }

    public IEnumerable<IAnalysis> ListParts() => [_intercept, _slope, new Publication(new Disclosure(0), Publish)];

    private FitInput? CreateInput(State state, bool hasSlope)
    {
        if (state.Find<EvaluationSums>() is not { Failures: 0, Patients: > 0 })
            return null;
        var counts = _cohort.Read(state);
        var method = new FitMethod(_likelihood with { Columns = hasSlope ? 2 : 1 })
        {
            Errors = counts.HasSeveralRows ? StandardErrors.Cluster : StandardErrors.Model,
        };
        var predict = _modelIn(state).Predict;
        return new FitInput(method, async (patients, stop) => Tabulate((await predict(patients, stop))!, hasSlope));
    }

    private PatientTable Tabulate(Predictions rows, bool hasSlope)
    {
        var scores = Array.ConvertAll(rows.Answers.ToArray(), answer => IsBinary
            ? _likelihood.Distribution.Link(Math.Clamp(answer, SmallestRisk, 1 - SmallestRisk))
            : Unscale(answer));
        var outcomes = Outcomes.Real(
            Array.ConvertAll(rows.Truth.Labels.ToArray(), label => IsBinary ? label : Unscale(label)));
        var patients = rows.Patients.IsEmpty ? null : rows.Patients.ToArray();
        if (hasSlope)
            return new PatientTable(
                ["intercept", "slope"], [.. scores.SelectMany(score => (double[])[1, score])], outcomes, patients);
        return new PatientTable(["intercept"], [.. scores.Select(_ => 1.0)], outcomes, patients) { Offsets = scores };
    }

    private double Unscale(double value) => (_target.Centre ?? 0) + (_target.Scale ?? 1) * value;

    private JobResult Publish(State state, JobResult result)
    {
        if (result.Metrics is not { } metrics)
            return result;
        var intercept = new Estimates(CreateInput(state, hasSlope: false)!.Method, _intercept.Read(state));
        var slope = new Estimates(CreateInput(state, hasSlope: true)!.Method, _slope.Read(state));
        // A test of "slope = 0" would mislead: the ideal is 1.
        result = result.AddTerm(intercept.Publish(0, "calibrationIntercept"))
            .AddTerm(slope.Publish(1, "calibrationSlope") with { P = null });
        if (result.Terms.Any(term => term.StandardError is null))
            result = result.Warn(AnalysisFaults.EstimateMissing, "The calibration has no finite fit. The prediction is "
                + "the same for all patients, or it tells the outcomes apart perfectly.");
        if (!IsBinary)
            return result.Explain("The calibration intercept is the mean of observed minus predicted. The calibration "
                + "slope comes from a linear regression of the outcome on the prediction.");
        StatisticRow[] rows =
        [
            new("auroc", metrics.Auroc!.Value),
            new("brier", metrics.Brier!.Value),
            new("observedOverExpected", (metrics.ObservedRisk / metrics.PredictedRisk)!.Value),
        ];
        return result.Add(StatisticRow.Validation.Write(rows)).Explain(
            "The calibration slope comes from a logistic regression of the outcome on the logit of the risk, and the "
            + "calibration intercept from one with this logit as an offset. For both, risks were kept 1e-9 away from 0 "
            + "and 1. The calibration plot has up to ten groups of equal size. The net benefit treats a patient "
            + "whose risk is at the threshold or above it.");
    }
}
