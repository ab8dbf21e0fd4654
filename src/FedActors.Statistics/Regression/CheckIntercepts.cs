//  The hospital as a confounder
//      At the pooled estimates, each hospital finds its own best intercept. One Newton step with the sums of these rows
//      says how far each estimate would move with strata(hospital). For a linear regression, the step is exact.

using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Numerics;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.Numerics;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Regression;

/// <summary>Warns if own intercepts for the hospitals would move an estimate by more than its standard error. A Cox
/// model needs no such check, because each hospital is a stratum of it.</summary>
/// <param name="fitting">It has a <see cref="GlmLikelihood"/>.</param>
/// <param name="advice">Completes "To compare patients only within their hospital,".</param>
public sealed class CheckIntercepts(JobContext job, FitModel fitting, Func<State, Design> designIn, string advice)
    : IAnalysis
{
    // A column that varies only between hospitals keeps less than this share of its curvature.
    private const double LeastShare = 1e-9;

    private const int MostNamed = 12;

    public Disclosure Limits { get; } = new(MostRounds: 1) { Sums = [FitQuestion.Sums] };

    // The last sum of the fit is longer.
    public VectorLengths Longest => fitting.Longest;

    /// <summary>Whether the model has one intercept for all hospitals, and could have one for each.</summary>
    public static bool Suits(ModelForm form) =>
        form.Allows(ModelOptions.HospitalStrata) && form.Intercept != InterceptKind.EachHospital;

    public Step? NextStep(State state)
    {
        var fit = fitting.Read(state);
        var input = fitting.ReadInput(state)!;
        if (state.Sums > 0 || fit.Final is null)
            return null;
        if (input.Method.Objective.IsWide || !ListSlopes(input.Method, fit).Any())
            return null;
        var within = input.Method.Likelihood with { Intercept = InterceptKind.EachHospital };
        var method = input.Method with { Likelihood = within };
        var point = fit.Search!.Point;
        var question = TableQuestion.AskForReals(Derivatives.Measure(method.Columns), async (patients, stop) =>
            method.Differentiate(await input.Read(patients, stop), fit, point).ToNumbers());
        return new SumStep("intercepts", job, question);
    }

    public State Update(State state, OpenSum sum) =>
        WideNumbers.Read(sum.Totals.AsSpan()) is { } totals ? state.With(new WithinHospitals(totals)) : state;

    public JobResult Finish(State state, JobResult result)
    {
        if (state.Find<WithinHospitals>() is not { } within)
            return result;
        var design = designIn(state);
        var moved = ListMoves(state, within.Numbers).Where(move => move.Errors > 1).Select(move =>
            $"'{design.Columns[move.Column].Name}' by about {NumberText.Of(move.Errors, 2)}").ToList();
        if (moved.Count == 0)
            return result;
        return result.Warn(RegressionFaults.HospitalConfounds,
            "The hospital may be a confounder. An own intercept for each "
            + $"hospital would move {HospitalChecks.Some(moved, MostNamed)} standard errors. To compare patients only "
            + $"within their hospital, {advice}.");
    }

    private static IEnumerable<int> ListSlopes(FitMethod method, Fit fit) =>
        Enumerable.Range(0, method.Columns).Skip(method.HasIntercept ? 1 : 0).Except(fit.Search!.Aliased);

    private IEnumerable<(int Column, double Errors)> ListMoves(State state, double[] totals)
    {
        var fit = fitting.Read(state);
        var method = fitting.ReadInput(state)!.Method;
        var estimates = new Estimates(method, fit);
        var pooled = fit.Final!.Derivatives;
        var within = Derivatives.Read(totals, method.Columns);
        var varying = ListSlopes(method, fit)
            .Where(k => within.ReadCurvature(k, k) > LeastShare * pooled.ReadCurvature(k, k));
        var objective = method.Objective;
        var point = fit.Search!.Point;
        var hessian = new Cholesky((i, j) => objective.ReadCurvature(within, i, j), varying, LeastShare);
        var step = hessian.Solve(objective.Differentiate(point, within));

        // Firth's estimate is not at the minimum of the loss. So even the pooled sums have a step. It does not count.
        var pooledStep = estimates.SolveInformation(objective.Differentiate(point, pooled));
        foreach (var column in hessian.Kept.Where(estimates.Exists))
        {
            var move = (step[column] - pooledStep[column]) / fit.Moments!.Scales[column];
            yield return (column, Math.Abs(move) / Math.Sqrt(estimates.ReadCovariance(column, column)));
        }
    }

    [StatePart("within-hospitals")]
    private sealed record WithinHospitals(double[] Numbers);
}
