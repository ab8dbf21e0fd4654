using FedActors.Core.Numerics;

namespace FedActors.Statistics.Fits;

/// <summary>What a search can assume about a loss.</summary>
public enum LossShape
{
    /// <summary>It may fall without end, as under separation.</summary>
    Convex,

    /// <summary>It is half the squared error.</summary>
    Quadratic,

    /// <summary>A minimum always exists, as with Firth's penalty. The Hessian is only approximate.</summary>
    Bounded,
}

/// <summary>What a fit minimises: the sum of the losses, plus a penalty.</summary>
public sealed record Objective(int Parameters, LossShape Shape, Ridge Penalty)
{
    // An input is aliased if the earlier ones explain all but this share of it. R's coxph uses 2e-12.
    private const double AliasTolerance = 1e-11;

    // A smaller pivot is only a rounding error.
    private const double PivotTolerance = 1e-13;

    /// <summary>Whether hospitals send only the diagonal of the Hessian.</summary>
    public bool IsWide => Parameters > Derivatives.MaxForHessian;

    /// <inheritdoc cref="LossShape.Quadratic"/>
    public bool IsQuadratic => Shape == LossShape.Quadratic;

    /// <summary>The second derivative of the penalty.</summary>
    public double ReadPenalty(int parameter) => Penalty.Read(parameter, parameter);

    /// <summary>One element of the objective's Hessian.</summary>
    public double ReadCurvature(Derivatives sums, int row, int column) =>
        sums.ReadCurvature(row, column) + Penalty.Read(row, column);

    public double Evaluate(double[] point, Derivatives sums) =>
        sums.Loss + DeterministicSum.Dot(point, Penalty.Multiply(point)) / 2;

    public double[] Differentiate(double[] point, Derivatives sums) =>
        [.. sums.Gradient.Zip(Penalty.Multiply(point), (lossGradient, penaltyGradient) =>
            lossGradient + penaltyGradient)];

    /// <summary>Factorises the Hessian of the objective, for these parameters.</summary>
    public Cholesky Factorise(Derivatives sums, IEnumerable<int> parameters) =>
        new((i, j) => ReadCurvature(sums, i, j), parameters, PivotTolerance);

    /// <summary>The parameters that the patients cannot tell from earlier ones. In a wide model, only those without
    /// any curvature are found.</summary>
    public int[] FindAliased(Derivatives sums)
    {
        var all = Enumerable.Range(0, Parameters).ToList();
        if (IsWide)
            return [.. all.Where(i => sums.ReadCurvature(i, i) <= 0)];
        return [.. all.Except(new Cholesky(sums.ReadCurvature, all, AliasTolerance).Kept)];
    }

    /// <summary>The parameters that a fit moves. The others stay 0. A penalty makes each parameter unique.</summary>
    public int[] ListFree(int[] aliased) =>
        [.. Enumerable.Range(0, Parameters).Where(i => ReadPenalty(i) > 0 || !aliased.Contains(i))];
}
