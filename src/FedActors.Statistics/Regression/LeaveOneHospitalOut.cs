//  Leave one hospital out, without a sum that lacks a hospital
//      The difference of two sums, with and without a hospital, would be that hospital's share. So each hospital
//      subtracts its own derivatives from the public totals, and takes one Newton step. This model never leaves it.
//  Error:    none for a linear regression. For a logistic one, the step is the first of a refit.
//  Source:   Pregibon, Ann. Statist. 1981;9:705.

using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Fits;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Regression;

/// <summary>Tests a regression at each hospital, as if that hospital had not taken part.</summary>
internal sealed class LeaveOneHospitalOut(RegressionJob regression)
{
    // A smaller share of a column's curvature is a rounding error of the subtraction.
    private const double MinShare = 1e-9;

    private bool IsLinear { get; } = regression.Plan.Model.WidestMethod.Objective.IsQuadratic;

    public IEnumerable<IAnalysis> ListParts()
    {
        yield return new PublicationStage(new AnalysisLimits(MaxRounds: 0), (_, result) => Explain(result));
        yield return new PredictionEvaluationStage(regression.Context, CreateModel, FindObstacle);
        if (!IsLinear)
            yield return new LongStepCountStage(regression);
    }

    private JobResult Explain(JobResult result) => result.Explain(
        "The metrics come from leave-one-hospital-out validation. Each hospital removed its own part from the total "
        + "derivatives, took one Newton step, and evaluated that model on its own patients. "
        + (IsLinear ? "This equals a refit." : "This approximates a refit.")
        + " The predictions of all hospitals were pooled, without weights.");

    private string? FindObstacle(AnalysisState state, EvaluationSums? sums)
    {
        if (regression.MainFit.Fitting.Read(state).Search!.Status != FitStatus.Converged)
            return "It has no finite fit.";
        return PredictionEvaluationStage.DescribeFailures(sums?.Failures,
            "Only such a hospital has the patients for one of the terms. Merge rare values, or leave the term out.");
    }

    private EvaluatedModel CreateModel(AnalysisState state)
    {
        var fit = regression.MainFit.Fitting.Read(state);
        var input = regression.MainFit.CreateInput(state);
        var kind = IsLinear ? OutcomeKind.Real : OutcomeKind.Binary;
        var goal = new EvaluationGoal(new TargetPlan { Kind = kind })
        {
            Outcome = new MeanAndSd(fit.Moments!.OutcomeMean, fit.Moments.OutcomeDeviation),
            Threshold = Metric.ChooseThreshold(fit.Moments.OutcomeMean),
        };
        return new EvaluatedModel(
            async (patients, cancellationToken) =>
                Predict(input.Method, fit, await input.Read(patients, cancellationToken)), goal);
    }

    private Predictions? Predict(FitMethod method, Fit fit, PatientTable rows)
    {
        rows = method.Prepare(rows, fit, fit.Search!.Point);
        if (LeaveOut(method, fit, rows) is not { } without)
            return null;
        var scores = Enumerable.Range(0, rows.Rows).Select(row => rows.ComputeLinearPredictor(row, without));
        var truth = IsLinear ? rows.Outcomes : Outcomes.Binary([.. rows.Labels]);
        var distribution = ((GlmLikelihood)method.Likelihood).Distribution;
        return new Predictions(scores.Select(distribution.Predict).ToArray(), truth) { Patients = rows.UnitOfRow };
    }

    /// <summary>The coefficients without these prepared rows; null if the other hospitals cannot estimate them.
    /// </summary>
    public static double[]? LeaveOut(FitMethod method, Fit fit, PatientTable rows)
    {
        var point = fit.Search!.Point;
        var all = fit.Final!.Derivatives;
        var own = method.Likelihood.Differentiate(rows, point);
        var others = Derivatives.Read(
            [.. all.ToNumbers().Zip(own.ToNumbers(), (total, part) => total - part)], point.Length);
        var free = method.Objective.ListFree(fit.Search.Aliased);
        var hessian = new Cholesky(others.ReadCurvature, free, MinShare);
        if (hessian.Kept.Count < free.Length
            || free.Any(k => others.ReadCurvature(k, k) < MinShare * all.ReadCurvature(k, k)))
            return null;
        return [.. point.Zip(hessian.Solve(others.Gradient), (value, step) => value - step)];
    }
}
