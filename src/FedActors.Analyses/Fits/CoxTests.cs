//  Tests of a Cox model
//      All coefficients:      likelihood ratio, Wald and score.
//      Proportional hazards:  the score test of a further term x log(t). It needs no list of event times.
//  Source:   Therneau, Grambsch, "Modeling Survival Data", 2000, 3.4 and 6.2; R's cox.zph(transform = "log").

using FedActors.Analyses.Faults;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Numerics;
using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Protocol.Numerics;

namespace FedActors.Analyses.Fits;

/// <summary>The tests of a finished Cox model.</summary>
internal sealed class CoxTests(FitMethod method, Fit fit, Design design, Estimates estimates)
{
    public const string Proportional = "proportional hazards";

    private const double Level = 0.05;

    private readonly int[] _free = method.Objective.ListFree(estimates.Search.Aliased);

    private Derivatives AtEstimate => fit.Final!.Sums.Derivatives;

    public JobResult AddTo(JobResult result)
    {
        var atZero = fit.AtZero!;
        var rows = new StatisticRow[]
        {
            new("logLikelihood", -AtEstimate.Loss),
            new("nullLogLikelihood", -atZero.Loss),
            new("events", Math.Round(fit.Moments!.OutcomeMean * atZero.Rows)),
        };
        result = result.Add(StatisticRow.Fit.Write(rows))
            .Add(Significance.TestChiSquare("likelihood ratio", 2 * (atZero.Loss - AtEstimate.Loss), _free.Length))
            .Add(estimates.Test("Wald", _free))
            .Add(Significance.TestAllZero(
                "score", Pick(atZero.Gradient, _free), (i, j) => atZero.ReadCurvature(_free[i], _free[j])));
        if (method.Errors != StandardErrors.Model)
            result = result.Explain("Only the Wald tests are robust. The others assume independent, unweighted rows.");
        if (!estimates.IsConverged)
            return result;
        if (fit.Final!.Trend!.EventsAtZero > 0)
            return result.Warn(AnalysisFaults.EstimateMissing,
                "Proportional hazards were not tested, because some events "
                + "have the time 0, which has no logarithm. Add 1 to all times, as in Surv(days + 1, died).");
        return AddProportionalHazards(result, fit.Final.Trend);
    }

    private JobResult AddProportionalHazards(JobResult result, TimeTrend trend)
    {
        // What the trends share with the coefficients is taken out of their information.
        var information = method.Objective.Factorise(AtEstimate, _free);
        double[][] mixed = [.. design.Columns.Select((_, j) => ReadColumn(trend.Hessian, j))];
        var explained = Array.ConvertAll(mixed, information.Solve);
        foreach (var term in _free.GroupBy(column => design.Columns[column].Term!))
            result = result.Add(Test($"{Proportional}: {term.Key.Name}", [.. term]));
        var overall = Test(Proportional, _free);
        result = result.Add(overall).Explain("Proportional hazards were tested by score tests for effects that change "
            + "with the logarithm of time (Grambsch and Therneau).");
        if (!(overall.P < Level))
            return result;
        return result.Warn(AnalysisFaults.AssumptionDoubtful, "The hazards do not look proportional (p = "
            + $"{NumberText.Of(overall.P, 2)}). A hazard ratio is then an average over time. The tests name the terms. "
            + "Consider strata() for such a term.");

        ResultTest Test(string name, int[] columns) =>
            Significance.TestAllZero(name, Pick(trend.Gradient, columns), (i, j) => Remain(columns[i], columns[j]));

        double Remain(int i, int j) =>
            trend.SecondHessian[PackedUpper.Locate(method.Columns, i, j)] - EightLanes.Dot(mixed[i], explained[j]);
    }

    private double[] ReadColumn(double[] matrix, int column) =>
        [.. design.Columns.Select((_, row) => matrix[PackedUpper.Locate(method.Columns, row, column)])];

    private static double[] Pick(double[] values, int[] places) => Array.ConvertAll(places, place => values[place]);
}
