using FedActors.Analyses.Inputs;
using FedActors.Analyses.Models;
using FedActors.Analyses.Numerics;

namespace FedActors.Analyses.Fits;

/// <summary>What a fit minimises: the sum of the losses, plus (l2/2)|w|². Intercepts have no penalty.</summary>
/// <param name="Layout">The weights of each output, then the intercepts.</param>
public sealed record Objective(ModelLayout Layout, double L2)
{
    // An input is aliased if the earlier ones explain all but this share of it. R's coxph uses 2e-12.
    private const double AliasTolerance = 1e-11;

    // A smaller pivot is only a rounding error.
    private const double PivotTolerance = 1e-13;

    /// <summary>Whether hospitals send only the diagonal of the Hessian.</summary>
    public bool IsWide => Layout.Length > Derivatives.MostForHessian;

    /// <summary>Whether the loss is half the squared error.</summary>
    public bool IsQuadratic => Layout.Outcome == OutcomeKind.Real;

    /// <summary>Whether a minimum always exists, as with Firth's penalty. The Hessian is then only approximate.
    /// </summary>
    public bool IsFirth { get; init; }

    private int Weights => Layout.Tensors[0].Length;

    /// <summary>The second derivative of the penalty.</summary>
    public double ReadPenalty(int parameter) => parameter < Weights ? L2 : 0;

    public double Evaluate(double[] point, Derivatives sums) =>
        sums.Loss + L2 / 2 * point.Take(Weights).Sum(weight => weight * weight);

    public double[] Differentiate(double[] point, Derivatives sums) =>
        [.. sums.Gradient.Select((slope, i) => slope + ReadPenalty(i) * point[i])];

    /// <summary>Factorises the Hessian of the objective, for these parameters.</summary>
    public Cholesky Factorise(Derivatives sums, IEnumerable<int> parameters) =>
        new((i, j) => sums.ReadCurvature(i, j) + (i == j ? ReadPenalty(i) : 0), parameters, PivotTolerance);

    /// <summary>The variance of a linear regression's errors; 1 for other models.</summary>
    public double EstimateDispersion(Derivatives sums, int parameters) =>
        IsQuadratic ? 2 * sums.Loss / Math.Max(1, sums.Rows - parameters) : 1;

    /// <summary>The parameters that the patients cannot tell from earlier ones. In a wide model, only those without
    /// any curvature are found.</summary>
    public int[] FindAliased(Derivatives sums)
    {
        var candidates = ListInOrder().Where(i => !IsOfFirstClass(i)).ToList();
        if (IsWide)
            return [.. candidates.Where(i => sums.ReadCurvature(i, i) <= 0)];
        return [.. candidates.Except(new Cholesky(sums.ReadCurvature, candidates, AliasTolerance).Kept)];
    }

    /// <summary>The parameters that a fit moves. The others stay 0. A penalty makes each weight unique.</summary>
    public int[] ListFree(int[] aliased) =>
        [.. ListInOrder().Where(i => ReadPenalty(i) > 0 || !(IsOfFirstClass(i) || aliased.Contains(i)))];

    // Intercepts come first, as in R.
    private IEnumerable<int> ListInOrder() =>
        Enumerable.Range(Weights, Layout.Length - Weights).Concat(Enumerable.Range(0, Weights));

    // Softmax depends only on differences between classes, so the first class is the reference.
    private bool IsOfFirstClass(int parameter) =>
        Layout.Outcome == OutcomeKind.Class && (parameter == Weights || parameter < Weights / Layout.Outputs);
}
