//  Firth's correction of a logistic regression
//      The fit maximises the log-likelihood plus half the log-determinant of the information. This maximum is finite
//      even under separation. A row's part of the penalty needs its leverage, and the leverage needs the information
//      of all hospitals. So each step takes two sums.
//  Source:   Firth, Biometrika 1993;80:27; Heinze, Schemper, Stat. Med. 2002;21:2409.

using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Statistics.Fits;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Families;

/// <summary>The likelihood of a logistic regression with Firth's penalty.</summary>
internal sealed record FirthLikelihood(int Columns, InterceptKind Intercept)
    : GlmLikelihood(new BinomialDistribution(), Columns, Intercept)
{
    public override LossShape Shape => LossShape.Bounded;
    public override string ModelErrors => "Standard errors come from the ordinary information at Firth's estimate.";

    public override IFitStep PlanSearch(FitMethod method, Fit fit) =>
        fit.Pending is null ? new FirthInformationStep(method, fit) : new FirthScoreStep(method, fit);

    public override int CountMaxSums(int maxInSearch) => 2 * base.CountMaxSums(maxInSearch);
}

/// <summary>The first of the two sums of a step: the plain derivatives.</summary>
internal sealed class FirthInformationStep(FitMethod method, Fit fit) : IFitStep
{
    public int Length => Derivatives.GetLength(method.Columns);

    public double[] Sum(PatientTable rows) => method.Differentiate(rows, fit, fit.Search!.Propose()).ToNumbers();

    public Fit Update(double[]? totals)
    {
        var next = totals is null ? null : fit with { Pending = Derivatives.Read(totals, method.Columns) };
        if (next is not null && FirthScoreStep.Factorise(method, next) is not null)
            return next;
        return method.Advance(fit, sums: null);
    }
}

/// <summary>The second of the two sums of a step: what the penalty adds to the derivatives.</summary>
internal sealed class FirthScoreStep(FitMethod method, Fit fit) : IFitStep
{
    private static readonly BinomialDistribution Logistic = new();

    public int Length => Derivatives.GetLength(method.Columns);

    /// <summary>The information without its aliased columns; null if rounding hides the curvature of another.
    /// </summary>
    public static Cholesky? Factorise(FitMethod method, Fit fit)
    {
        var objective = method.Objective;
        var aliased = fit.Search!.Sums == 0 ? objective.FindAliased(fit.Pending!) : fit.Search.Aliased;
        var free = objective.ListFree(aliased);
        var information = objective.Factorise(fit.Pending!, free);
        return information.Kept.Count == free.Length ? information : null;
    }

    public double[] Sum(PatientTable rows)
    {
        var point = fit.Search!.Propose();
        var information = Factorise(method, fit)!;
        var gradient = new double[method.Columns];
        var hessian = new double[PackedSymmetricMatrix.Length(method.Columns)];
        rows = method.Prepare(rows, fit, point);
        for (var row = 0; row < rows.Rows; row++)
        {
            var inputs = rows.Row(row).ToArray();
            var (_, risk, variance) = Logistic.Evaluate(0, rows.ComputeLinearPredictor(row, point));
            var leverage = rows.GetWeight(row) * variance * DeterministicSum.Dot(inputs, information.Solve(inputs));
            TensorPrimitives.FusedMultiplyAdd(inputs, leverage * (risk - 0.5), gradient, gradient);
            OuterProducts.Add(inputs, leverage * variance, hessian);
        }
        return new Derivatives(0, 0, gradient, hessian).ToNumbers();
    }

    public Fit Update(double[]? totals)
    {
        if (totals is null)
            return method.Advance(fit, sums: null);
        TensorPrimitives.Add<double>(totals, fit.Pending!.ToNumbers(), totals);
        var sums = Derivatives.Read(totals, method.Columns);
        var penalised = sums with { Loss = sums.Loss - Factorise(method, fit)!.LogDeterminant / 2 };
        return method.Advance(fit, penalised);
    }
}
