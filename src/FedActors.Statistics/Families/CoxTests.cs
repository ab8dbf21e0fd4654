//  Tests of a Cox model
//      All coefficients:      likelihood ratio, Wald and score.
//      Proportional hazards:  the score test of a further term x log(t). It needs no list of event times.
//  Source:   Therneau, Grambsch, "Modeling Survival Data", 2000, 3.4 and 6.2; R's cox.zph(transform = "log").

using FedActors.Core.Numerics;
using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Statistics.Fits;
using FedActors.Statistics.FormulaFits;
using FedActors.Statistics.Inference;
using FedActors.Tables.Faults;

namespace FedActors.Statistics.Families;

/// <summary>The tests of a finished Cox model.</summary>
internal sealed class CoxTests(FinishedFit finished)
{
    public const string Proportional = "proportional hazards";

    /// <summary>The name of the one test of all coefficients that can be robust.</summary>
    public const string Wald = "Wald";

    private const double SignificanceLevel = 0.05;

    private readonly int[] _freeColumns =
        [.. Enumerable.Range(0, finished.Design.Columns.Length).Except(finished.Estimates.Search.Aliased)];

    private Estimates Estimates => finished.Estimates;

    private FitMethod Method => Estimates.Method;
    private Derivatives AtEstimate => Estimates.Fit.Final!.Derivatives;

    public JobResult AddTo(JobResult result)
    {
        if (Estimates.Fit.First is not { } atZero)
            return result.Explain("Proportional hazards were not tested, because the model has too many coefficients.");
        var events = Math.Round(Estimates.Fit.Moments!.OutcomeMean * atZero.Rows);
        StatisticRow[] rows =
        [
            new("logLikelihood", -AtEstimate.Loss),
            new("nullLogLikelihood", -atZero.Loss),
            new("events", result.SmallCounts.Round(events)),
        ];
        // A reader cannot compute the BIC from the rounded events.
        if (!Estimates.IsPenalised)
            rows = [.. rows, new("bic", Math.Log(events) * _freeColumns.Length + 2 * AtEstimate.Loss)];
        result = result.Add(StatisticRow.Fit.Write(rows));
        if (!Estimates.IsPenalised)
            result = AddOverallTests(result, atZero);
        if (!Estimates.IsConverged)
            return result;
        var trend = TimeTrend.Read(Estimates.Fit.Final!.Diagnostics, Method.Columns);
        if (trend.EventsAtZero > 0)
            return result.Warn(AnalysisFaults.EstimateMissing, "Proportional hazards were not tested, because some "
                + "events have time 0, which has no logarithm. Add 1 to all times. A formula can say "
                + "Surv(days + 1, died).");
        return AddProportionalHazards(result, trend);
    }

    private JobResult AddOverallTests(JobResult result, Derivatives atZero)
    {
        ResultTest[] tests =
        [
            Significance.TestChiSquare("likelihood ratio", 2 * (atZero.Loss - AtEstimate.Loss), _freeColumns.Length),
            Estimates.ComputeWaldTest(Wald, _freeColumns),
            Significance.TestAllZero(
                "score", SelectAt(atZero.Gradient, _freeColumns), (i, j) =>
                    atZero.ReadCurvature(_freeColumns[i], _freeColumns[j])),
        ];
        foreach (var test in tests)
            result = result.Add(test);
        if (Method.ChooseErrors(Estimates.Fit) == StandardErrors.Model)
            return result;
        return result.Explain("Only the Wald tests are robust. The others assume independent, unweighted rows.");
    }

    private JobResult AddProportionalHazards(JobResult result, TimeTrend trend)
    {
        // Adjust the information and the scores of the time trends for the estimated coefficients. The scores need this
        // too, because the coefficients' scores are not 0 in a penalised fit.
        var information = (Method.Objective with { Penalty = Ridge.None }).Factorise(AtEstimate, _freeColumns);
        double[][] crossInformation = [.. finished.Design.Columns.Select((_, j) => ReadColumn(trend.Hessian, j))];
        var projections = Array.ConvertAll(crossInformation, information.Solve);
        double[] efficientScores = [.. trend.Gradient.Zip(
            projections, (score, projection) => score - DeterministicSum.Dot(projection, AtEstimate.Gradient))];
        foreach (var term in _freeColumns.GroupBy(column => finished.Design.Columns[column].Term!))
            result = result.Add(Test($"{Proportional}: {term.Key.Name}", [.. term]));
        var overall = Test(Proportional, _freeColumns);
        result = result.Add(overall).Explain(
            "Proportional hazards were tested by score tests for effects that change "
            + "with the logarithm of time (Grambsch and Therneau).");
        if (!(overall.P < SignificanceLevel))
            return result;
        return result.Warn(AnalysisFaults.AssumptionDoubtful, "The hazards do not look proportional (p = "
            + $"{NumberText.Of(overall.P, 2)}). A hazard ratio is then an average over time. The tests show which "
            + "terms are affected. You can put such a term into strata() in the formula.");

        ResultTest Test(string name, int[] columns) =>
            Significance.TestAllZero(
                name, SelectAt(efficientScores, columns), (i, j) => GetEfficientInformation(columns[i], columns[j]));

        double GetEfficientInformation(int i, int j) =>
            trend.SecondHessian[PackedSymmetricMatrix.Locate(Method.Columns, i, j)] - DeterministicSum.Dot(
                crossInformation[i], projections[j]);
    }

    private double[] ReadColumn(double[] matrix, int column) =>
        [.. finished.Design.Columns.Select(
            (_, row) => matrix[PackedSymmetricMatrix.Locate(Method.Columns, row, column)])];

    private static double[] SelectAt(double[] values, int[] indices) =>
        Array.ConvertAll(indices, index => values[index]);
}
