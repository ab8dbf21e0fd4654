//  Federated Newton
//      Hospitals send the gradient g and the Hessian H of their mean loss. The means are weighted by patients, and Ω is
//      the number of all patients. The step solves (Ω H + l2 D) step = -(Ω g + l2 D w). D is 1 for penalised
//      coordinates and 0 for a bias. This is exactly the Newton step for all patients together, with the objective sum
//      of losses + (l2/2)|w|².
//  Cox:      a rare or skewed input with a strong effect can make a step far too long. To notice this, the strategy
//            computes a Newton step along the line from the weights to 0. If that step covers more than half of the
//            line, the strategy only halves the weights. The rule needs no earlier round, and does not move the
//            minimum.
//  Source:   Nocedal, Wright, "Numerical Optimization", 2006, ch. 3.3; Cholesky by MathNet.Numerics.
//  Fails:    if the matrix is not positive definite (l2 = 0 and some features depend on each other).

using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Numerics;
using MathNet.Numerics.LinearAlgebra;

namespace FedActors.Core.Aggregation;

/// <summary>Makes one Newton step from the sums of gradients and Hessians.</summary>
/// <param name="views">The model's tensors, which say what the penalty covers.</param>
/// <param name="l2">Weight of the penalty, at least 0.</param>
public sealed class FederatedNewton(ImmutableArray<ModelTensor> views, double l2) : IAggregationStrategy
{
    private const double Rounding = 1.1e-16;
    private const int MostNamed = 8;

    /// <summary>The names of the first parameters, for faults.</summary>
    public IReadOnlyList<string> Inputs { get; init; } = [];

    /// <inheritdoc />
    public double[] Next(ReadOnlySpan<double> parameters, Span<double> state, AggregatedUpdate sum)
    {
        var d = parameters.Length;
        if (sum.Mean.Length != d + PackedUpper.Length(d))
            throw new ArgumentException($"A sum of {sum.Mean.Length} numbers cannot update {d} parameters with Newton.",
                nameof(sum));
        if (!TensorPrimitives.IsFiniteAll(sum.Mean.Span))
            throw NextModel.NotFinite();
        var gradient = sum.Mean.Span[..d];
        var hessian = sum.Mean.Span[d..];
        var matrix = Matrix<double>.Build.Dense(d, d);
        var right = Vector<double>.Build.Dense(d);
        for (var i = 0; i < d; i++)
        {
            right[i] = -sum.Weight * gradient[i];
            var row = hessian.Slice(PackedUpper.RowStart(d, i), d - i);
            for (var j = i; j < d; j++)
                matrix[i, j] = matrix[j, i] = sum.Weight * row[j - i];
        }
        foreach (var view in views.Where(view => view.IsRegularized))
        {
            for (var i = view.Offset; i < view.Offset + view.Length; i++)
            {
                matrix[i, i] += l2;
                right[i] -= l2 * parameters[i];
            }
        }
        if (IsCox && HasOvershot(Vector<double>.Build.Dense(parameters.ToArray()), matrix, right))
            return [.. parameters.ToArray().Select(weight => weight / 2)];
        // An input that is 0 for all patients keeps its weight. Such an input stands for rare words of which no
        // hospital could tell.
        var largest = matrix.Diagonal().Maximum();
        for (var i = 0; i < d; i++)
        {
            if (matrix[i, i] == 0 && right[i] == 0)
                matrix[i, i] = largest;
        }
        var next = Solve(matrix, right).ToArray();
        TensorPrimitives.Add(next, parameters, next);
        return NextModel.Finite(next);
    }

    // Of the models for Newton's method, only Cox regression has no bias.
    private bool IsCox => views is [_];

    // The slope is in units of the log likelihood. A slope below 1 is near enough to the minimum.
    private static bool HasOvershot(Vector<double> weights, Matrix<double> curvature, Vector<double> descent) =>
        -(weights * descent) > Math.Max(1, weights * curvature * weights / 2);

    private Vector<double> Solve(Matrix<double> matrix, Vector<double> right)
    {
        try
        {
            var factor = matrix.Cholesky();
            var pivots = factor.Factor.Diagonal();
            // A pivot within the rounding error of the largest one is meaningless, even if it is positive.
            if (pivots.Minimum() > Math.Sqrt(matrix.RowCount * Rounding) * pivots.Maximum())
                return factor.Solve(right);
        }
        catch (ArgumentException)     // MathNet throws this if the matrix is not positive definite
        {
        }
        throw new FaultException(ExitCode.Failed, new Fault(
            FaultNumber.Singular,
            "Newton's method has no single solution. " + (DependentIn(matrix) is [_, _, ..] names
                ? $"These inputs follow from each other: '{string.Join("', '", names.Take(MostNamed))}'"
                    + (names.Count > MostNamed ? $" and {names.Count - MostNamed} more." : ".")
                : "Inputs depend on each other, never change, or are not scaled."),
            "job.training.l2",
            "Leave out inputs that follow from other inputs, such as 'female' beside 'sex', or set job.training.l2 "
                + "above 0. If the job gives scales, check them."
                + (IsCox ? " Cox regression compares patients within a hospital. So leave out an input that is "
                    + "the same for all patients of a hospital." : "")));
    }

    // The matrix has no curvature in a direction in which inputs cancel each other. Without the division by the
    // diagonal, an input with small values would look the same.
    private List<string> DependentIn(Matrix<double> matrix)
    {
        if (Inputs.Count == 0 || matrix.Diagonal().Minimum() <= 0)
            return [];
        var eigen = matrix.MapIndexed((i, j, value) => value / Math.Sqrt(matrix[i, i]) / Math.Sqrt(matrix[j, j]))
            .Evd(Symmetricity.Symmetric);
        var flat = eigen.EigenVectors.EnumerateColumns().Where((_, k) => eigen.EigenValues[k].Real < 1e-10).ToList();
        return [.. Inputs.Take(matrix.RowCount)
            .Where((_, i) => flat.Exists(direction => Math.Abs(direction[i]) > 1e-3))];
    }
}
