using FedActors.Core.Numerics;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Fits;

/// <summary>A likelihood in which each row has a part of its own.</summary>
public abstract record RowLikelihood(int Columns, InterceptKind Intercept) : Likelihood(Columns, Intercept)
{
    public override Derivatives Differentiate(PatientTable rows, double[] point)
    {
        var gradient = new double[Parameters];
        var hessian = new double[Derivatives.GetHessianLength(Parameters)];
        var loss = 0.0;
        for (var row = 0; row < rows.Rows; row++)
            loss += AddRow(rows, row, point, gradient, hessian);
        return new Derivatives(rows.Rows, loss, gradient, hessian);
    }

    public override IEnumerable<double[]> ListScores(PatientTable rows, double[] point)
    {
        var unusedDiagonal = new double[Parameters];
        for (var unit = 0; unit < rows.Units; unit++)
        {
            var score = new double[Parameters];
            var (first, count) = rows.GetRowRange(unit);
            for (var row = first; row < first + count; row++)
                AddRow(rows, row, point, score, unusedDiagonal);
            yield return score;
        }
    }

    /// <summary>Adds the derivatives of one row's weighted loss, and returns that loss.</summary>
    /// <param name="hessian">An upper triangle, or only a diagonal. <see cref="OuterProducts.Add"/> takes both.</param>
    protected abstract double AddRow(PatientTable rows, int row, double[] point, double[] gradient, double[] hessian);
}
