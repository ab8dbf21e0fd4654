//  The hospital as a confounder
//      At the pooled estimates, each hospital finds its own best intercept. One Newton step with the sums of these rows
//      says how far each estimate would move with strata(hospital). For a linear regression, the step is exact.

using FedActors.Core.Numerics;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Text;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Regression;

/// <summary>A finished fit with its rows.</summary>
/// <param name="Coefficients">In the order of the result.</param>
public sealed record CheckedFit(FitInput Input, Fit Fit, List<Coefficient> Coefficients);

/// <summary>Warns if own intercepts for the hospitals would move an estimate by more than its standard error. Every
/// exact fit has this part. If the check cannot run, the result says so.</summary>
/// <param name="advise">Completes "To compare patients only within their hospital,".</param>
public sealed class InterceptCheckStage(JobContext job, Func<AnalysisState, CheckedFit> fitIn, Func<string> advise)
    : IAnalysis
{
    // A column that varies only between hospitals keeps less than this share of its curvature.
    private const double MinShare = 1e-9;

    private const int MaxNamed = 12;

    public AnalysisLimits Limits { get; } = new(MaxRounds: 1) { Sums = [FitQuestion.Sums] };

    /// <summary>That of the fit. Its last sum is longer than this one.</summary>
    public required MaxVectorLengths MaxVectorLengths { get; init; }

    public Step? NextStep(AnalysisState state)
    {
        var (input, fit, _) = fitIn(state);
        if (state.Sums > 0 || fit.Final is null || Stratify(input.Method) is not { } method)
            return null;
        var point = fit.Search!.Point;
        var question =
            TableQuestion.AskForReals(Derivatives.GetLength(method.Parameters), async (patients, cancellationToken) =>
            method.Differentiate(await input.Read(patients, cancellationToken), fit, point).ToNumbers());
        return new SumStep("intercepts", job, question) { IsAboutFit = true };
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) =>
        MultiWordEncoding.Read(sum.Totals.AsSpan()) is { } totals ? state.With(new WithinHospitals(totals)) : state;

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var fitted = fitIn(state);
        if (!CanBeConfounded(fitted.Input.Method))
            return result;
        if (state.Find<WithinHospitals>() is not { } within)
            return result.Explain("The job did not check whether the hospital is a confounder, because the model is "
                + "too large or has no estimates.");
        var moved = ListCoefficientShifts(fitted, within.Numbers).Where(move => move.Errors > 1).ToList();
        var moves = moved.ConvertAll(move => $"'{move.Name}' by about {NumberText.Of(move.Errors, 2)}");
        if (moved.Count == 0)
            return result;
        return result.Warn(RegressionFaults.HospitalConfounds,
            "The hospital may be a confounder. A separate intercept for each "
            + $"hospital would move {TruncatedList.Of(moves, MaxNamed)} standard errors. To compare patients only "
            + $"within their hospital, {advise()}.", moved.Select(move => move.Name));
    }

    // Strata compare patients within their hospital already, and so does every Cox model.
    private static bool CanBeConfounded(FitMethod method) =>
        method.Likelihood.Intercept != InterceptKind.EachHospital && method.Columns > (method.HasIntercept ? 1 : 0);

    private static FitMethod? Stratify(FitMethod method)
    {
        if (!CanBeConfounded(method) || method.Likelihood.Stratify() is not { } within)
            return null;
        var isWide = method.Parameters + within.CountExtraParameters() > Derivatives.MaxForHessian;
        return isWide ? null : method with { Likelihood = within };
    }

    private static IEnumerable<(string Name, double Errors)> ListCoefficientShifts(CheckedFit fitted, double[] totals)
    {
        var (input, fit, coefficients) = fitted;
        var point = fit.Search!.Point;
        var pooled = fit.Final!.Derivatives;
        var objective = Stratify(input.Method)!.Objective;
        var within = Derivatives.Read(totals, objective.Parameters);
        var varying = Enumerable.Range(0, objective.Parameters).Except(fit.Search.Aliased)
            .Where(k => within.ReadCurvature(k, k) > MinShare * pooled.ReadCurvature(k, k));
        var hessian = new Cholesky((i, j) => objective.ReadCurvature(within, i, j), varying, MinShare);
        var step = hessian.Solve(objective.Differentiate(point, within));

        // Firth's estimate is not at the minimum of the loss. So even the pooled sums have a step. It does not count.
        var estimates = new Estimates(input.Method, fit);
        var pooledStep = estimates.SolveInformation(input.Method.Objective.Differentiate(point, pooled));
        double[] change = [.. step.Zip(pooledStep, (own, shared) => own - shared)];
        foreach (var (index, coefficient) in coefficients.Index())
        {
            var term = estimates.GetContrast(index);
            if (coefficient.Term is not null && estimates.HasEstimate(index) && hessian.Kept.Contains(term.Parameter))
                yield return (
                    coefficient.Name, Math.Abs(term.Apply(change)) / Math.Sqrt(estimates.GetCovariance(index, index)));
        }
    }

    [StatePart("within-hospitals")]
    private sealed record WithinHospitals(double[] Numbers);
}
