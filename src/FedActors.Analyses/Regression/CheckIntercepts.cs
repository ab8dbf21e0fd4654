//  The hospital as a confounder
//      At the pooled estimates, each hospital finds its own best intercept. One Newton step with the sums of these rows
//      says how far each estimate would move with strata(hospital). For a linear regression, the step is exact.

using FedActors.Analyses.Fits;
using FedActors.Analyses.Numerics;
using FedActors.Analyses.Questions;
using FedActors.Analyses.Tables;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Numerics;

namespace FedActors.Analyses.Regression;

/// <summary>Warns if own intercepts for the hospitals would move an estimate by more than its standard error. A Cox
/// model needs no such check, because each hospital is a stratum of it.</summary>
internal sealed class CheckIntercepts(RegressionJob regression) : IAnalysis
{
    // A column that varies only between hospitals keeps less than this share of its curvature.
    private const double LeastShare = 1e-9;

    private const int MostNamed = 12;

    public Disclosure Limits { get; } = new(MostRounds: 1) { Sums = [FitQuestion.Sums] };

    public VectorLengths Longest =>
        VectorLengths.OfReals(Derivatives.Measure(regression.Plan.Model.WidestMethod.Columns));

    public Step? NextStep(State state)
    {
        var fit = regression.Main.Fitting.Read(state);
        var input = regression.Main.CreateInput(state);
        if (state.Sums > 0 || fit.Final is null || !ListSlopes(input.Method, fit).Any())
            return null;
        var method = input.Method with { HasOwnIntercepts = true };
        var point = fit.Search!.Point;
        var question = TableQuestion.AskForReals(Derivatives.Measure(method.Columns), async (patients, stop) =>
        {
            var rows = method.Prepare(await input.Read(patients, stop), fit, point);
            return method.Differentiate(rows, fit, point).ToNumbers();
        });
        return new SumStep("intercepts", regression.Job, question);
    }

    public State Update(State state, OpenSum sum) =>
        WideNumbers.Read(sum.Totals.AsSpan()) is { } totals ? state.With(new WithinHospitals(totals)) : state;

    public JobResult Finish(State state, JobResult result)
    {
        if (state.Find<WithinHospitals>() is not { } within)
            return result;
        var design = regression.Main.CreateDesign(state);
        var moved = ListMoves(state, within.Numbers).Where(move => move.Errors > 1).Select(move =>
            $"'{design.Columns[move.Column].Name}' by about {NumberText.Of(move.Errors, 2)}").ToList();
        if (moved.Count == 0)
            return result;
        var keys = regression.Plan.Propensity is null ? "job.formula" : "job.formula and job.propensity.formula";
        return result.Warn(RegressionFaults.HospitalConfounds,
            "The hospital may be a confounder. An own intercept for each "
            + $"hospital would move {HospitalChecks.Some(moved, MostNamed)} standard errors. To compare patients only "
            + $"within their hospital, add strata(hospital) to {keys}.");
    }

    private static IEnumerable<int> ListSlopes(FitMethod method, Fit fit) =>
        Enumerable.Range(0, method.Columns).Skip(method.HasIntercept ? 1 : 0).Except(fit.Search!.Aliased);

    private IEnumerable<(int Column, double Errors)> ListMoves(State state, double[] totals)
    {
        var fit = regression.Main.Fitting.Read(state);
        var method = regression.Main.CreateInput(state).Method;
        var estimates = new Estimates(method, fit);
        var pooled = fit.Final!.Sums.Derivatives;
        var within = Derivatives.Read(totals, method.Columns);
        var varying = ListSlopes(method, fit)
            .Where(k => within.ReadCurvature(k, k) > LeastShare * pooled.ReadCurvature(k, k));
        var hessian = new Cholesky(within.ReadCurvature, varying, LeastShare);
        var step = hessian.Solve(within.Gradient);
        // Firth's estimate is not at the minimum of the loss. So even the pooled sums have a step. It does not count.
        var pooledStep = method.Objective.Factorise(pooled, method.Objective.ListFree(fit.Search!.Aliased))
            .Solve(pooled.Gradient);
        foreach (var column in hessian.Kept.Where(estimates.Exists))
        {
            var move = (step[column] - pooledStep[column]) / fit.Moments!.Scales[column];
            yield return (column, Math.Abs(move) / Math.Sqrt(estimates.ReadCovariance(column, column)));
        }
    }

    [StatePart("within-hospitals")]
    private sealed record WithinHospitals(double[] Numbers);
}
