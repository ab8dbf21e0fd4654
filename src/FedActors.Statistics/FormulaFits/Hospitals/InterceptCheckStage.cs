using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Text;
using FedActors.Statistics.Fits;
using FedActors.Tables.Checks;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.FormulaFits.Hospitals;

/// <summary>A finished fit with its rows.</summary>
/// <param name="Coefficients">In the order of the result.</param>
public sealed record CheckedFit(FitInput Input, Fit Fit, List<Coefficient> Coefficients)
{
    /// <summary>Whether the job asks about a term, and does not merely adjust for it.</summary>
    public required Func<FormulaTerm, bool> IsExposure { get; init; }
}

/// <summary>Finds the estimates that differences between hospitals distort. One sum says how far own intercepts would
/// move them. If any would move, another sum says whether its column differs between hospitals. If the check cannot
/// run, the result says so. See Hospitals.md.</summary>
/// <param name="advise">Completes "To compare patients only within their hospital,".</param>
public sealed class InterceptCheckStage(JobContext job, Func<AnalysisState, CheckedFit> fitIn, Func<string> advise)
    : IAnalysis
{
    private const int MaxNamed = 12;

    public AnalysisLimits Limits { get; } = new(MaxRounds: 2) { Sums = [FitQuestion.Sums] };

    /// <summary>The method if all values occur. Null if the owner of the fit declares the length.</summary>
    public FitMethod? Widest { get; init; }

    /// <summary>Whether the job has said how it treats hospitals. It then keeps its estimates, with a warning.
    /// </summary>
    public bool OnlyWarns { get; init; }

    public MaxVectorLengths MaxVectorLengths => Widest is not null && Stratify(Widest) is not null
        ? MaxVectorLengths.ForReals(ColumnSpread.GetLength(Widest.Columns))
        : default;

    public Step? NextStep(AnalysisState state)
    {
        var fitted = fitIn(state);
        var (input, fit, _) = fitted;
        if (fit.Final is null || Stratify(input.Method) is not { } method)
            return null;
        var point = fit.Search!.Point;
        if (state.Sums == 0)
            return Ask("intercepts", Derivatives.GetLength(method.Parameters),
                rows => method.Differentiate(rows, fit, point).ToNumbers());
        if (state.Sums > 1 || !ListMoves(fitted, state).Any())
            return null;
        return Ask("differences", ColumnSpread.GetLength(method.Columns),
            rows => ColumnSpread.Sum(method.Scale(rows.Unsplit ?? rows, fit), method.Weights));

        SumStep Ask(string name, int length, Func<PatientTable, double[]> sum)
        {
            var question = TableQuestion.AskForReals(
                length, async (patients, cancellationToken) => sum(await input.Read(patients, cancellationToken)));
            return new SumStep(name, job, question) { IsAboutFit = true };
        }
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        if (MultiWordEncoding.Read(sum.Totals.AsSpan()) is not { } totals)
            return state;
        if (state.Sums == 0)
            return state.With(new WithinHospitals(totals));
        state = state.With(new Differences(totals));
        var terms = ListConfounded(fitIn(state), state).Where(IsDecisive).Select(move => move.Coefficient.Term!.Name);
        return terms.Distinct().ToArray() is [_, ..] names ? state.With(new Confounding(names)) : state;
    }

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var fitted = fitIn(state);
        if (!CanBeConfounded(fitted.Input.Method))
            return result;
        if (ReadStep(fitted, state) is not { } step)
            return result.Explain("The job did not check whether the hospital is a confounder, because the model is "
                + "too large or has no estimates.");
        result = HideComparisonsOfHospitals(result, fitted, step);
        var moves = ListConfounded(fitted, state);
        if (moves.Count == 0)
            return result;
        var hidden = moves.Where(IsDecisive).Select(move => move.Coefficient).ToList();
        var sizes = moves.ConvertAll(
            move => $"'{move.Coefficient.Name}' by about {NumberText.Of(move.Shift.Errors, 2)}");
        var consequence = hidden.Count == 0
            ? ""
            : $"The result therefore has no estimate for {TruncatedList.Quote(hidden.Select(item => item.Name))}. ";
        return result.HideEstimates(hidden).Warn(RegressionFaults.HospitalConfounds,
            "The hospital may be a confounder. A separate intercept for each hospital would move "
            + $"{TruncatedList.Of(sizes, MaxNamed)} standard errors. {consequence}To compare patients only within "
            + $"their hospital, {advise()}.", moves.Select(move => move.Coefficient.Name));
    }

    // Strata compare patients within their hospital already, and so does a Cox model by default.
    private static bool CanBeConfounded(FitMethod method) =>
        method.Likelihood.Intercept != InterceptKind.EachHospital && method.Columns > (method.HasIntercept ? 1 : 0);

    private static FitMethod? Stratify(FitMethod method)
    {
        if (!CanBeConfounded(method) || method.Likelihood.Stratify() is not { } within)
            return null;
        var isWide = method.Parameters + within.CountExtraParameters() > Derivatives.MaxForHessian;
        return isWide ? null : method with { Likelihood = within };
    }

    private static InterceptStep? ReadStep(CheckedFit fitted, AnalysisState state)
    {
        if (state.Find<WithinHospitals>() is not { } within)
            return null;
        var objective = Stratify(fitted.Input.Method)!.Objective;
        return new InterceptStep(new Estimates(fitted.Input.Method, fitted.Fit), objective,
            Derivatives.Read(within.Numbers, objective.Parameters));
    }

    private static IEnumerable<Move> ListMoves(CheckedFit fitted, AnalysisState state)
    {
        if (ReadStep(fitted, state) is not { } step)
            yield break;
        foreach (var (index, coefficient) in fitted.Coefficients.Index())
        {
            if (coefficient.Term is { } term && step.FindShift(index) is { Errors: > 1 } shift)
                yield return new Move(coefficient, index % fitted.Input.Method.Columns, shift,
                    shift.ChangesConclusion(fitted.IsExposure(term)));
        }
    }

    // An odds ratio also moves if hospitals differ only in their baseline risk. That is no confounding.
    private static List<Move> ListConfounded(CheckedFit fitted, AnalysisState state)
    {
        if (state.Find<Differences>() is not { } differences)
            return [];
        var spread = new ColumnSpread(fitted.Input.Method.Columns, differences.Numbers);
        return [.. ListMoves(fitted, state).Where(move => spread.Differs(move.Column))];
    }

    private bool IsDecisive(Move move) => move.ChangesConclusion && !OnlyWarns;

    // Without an intercept, the levels of the first term take its place.
    private JobResult HideComparisonsOfHospitals(JobResult result, CheckedFit fitted, InterceptStep step)
    {
        var hidden = fitted.Coefficients.Where((item, index) => item.Term is not null && step.ComparesHospitals(index))
            .ToList();
        if (hidden.Count == 0 || OnlyWarns || fitted.Input.Method.Likelihood.Intercept == InterceptKind.None)
            return result;
        string[] names = [.. hidden.Select(item => item.Name)];
        return result.HideEstimates(hidden).Warn(CheckFaults.ExposureOfHospitals,
            $"The result has no estimate for {TruncatedList.Quote(names)}, because no hospital has both these patients "
            + "and those that they are compared with. If patients of different hospitals are comparable, fit a "
            + "regression with hospitals-alike = true.", names);
    }

    private sealed record Move(Coefficient Coefficient, int Column, Shift Shift, bool ChangesConclusion);

    [StatePart("within-hospitals")]
    private sealed record WithinHospitals(double[] Numbers);

    [StatePart("differences-between-hospitals")]
    private sealed record Differences(double[] Numbers);
}
