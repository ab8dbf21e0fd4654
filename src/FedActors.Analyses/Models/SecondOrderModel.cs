using FedActors.Analyses.Numerics;
using FedActors.Analyses.Tables;
using FedActors.Core.Numerics;

namespace FedActors.Analyses.Models;

/// <summary>A regression: its loss is convex, and it has the Hessian that an exact fit needs.</summary>
public abstract class SecondOrderModel(int features, ModelLayout layout) : CheckedModel(features, layout)
{
    /// <summary>Mean loss over the batch, its gradient and its Hessian.</summary>
    /// <param name="hessian">Overwritten. With length d(d+1)/2: the upper triangle, row after row. With length d: only
    /// the diagonal.</param>
    /// <inheritdoc cref="IModel.LossAndGradient"/>
    public double LossGradientAndHessian(
        ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient, Span<double> hessian)
    {
        CheckLength(gradient.Length, Layout.Length, nameof(gradient));
        if (hessian.Length != Layout.Length)
            CheckLength(hessian.Length, PackedUpper.Length(Layout.Length), nameof(hessian));
        CheckBatch(parameters, batch);
        gradient.Clear();
        hessian.Clear();
        return Pass(parameters, batch, gradient, hessian);
    }

    /// <summary>The sum of s sᵀ, where s is one patient's part of the gradient. Cluster-robust errors need it.
    /// Source: Liang, Zeger, Biometrika 1986;73:13.</summary>
    /// <returns>The upper triangle, row after row.</returns>
    public double[] SumScoreProducts(double[] parameters, PatientTable patients) =>
        OuterProducts.Sum(ListScores(parameters, patients), Layout.Length);

    /// <summary>Each patient's part of the gradient of the summed loss.</summary>
    private protected abstract IEnumerable<double[]> ListScores(double[] parameters, PatientTable patients);

    private protected override double Pass(ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient)
    {
        gradient.Clear();
        return Pass(parameters, batch, gradient, default);
    }

    /// <summary>The mean loss, and the derivatives that have a buffer. Each buffer is empty or all 0.</summary>
    private protected abstract double Pass(
        ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient, Span<double> hessian);
}
