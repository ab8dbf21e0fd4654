using FedActors.Core.Jobs;
using FedActors.Core.Numerics;

namespace FedActors.Analyses.Models;

/// <summary>A convex model with one score for each patient. It has a Hessian, which Newton's method needs.</summary>
/// <param name="hasBias">Whether a bias follows the weights. The penalty does not apply to the bias.</param>
public abstract class SecondOrderModel(int features, bool hasBias, OutcomeKind outcome)
    : CheckedModel(features, ModelLayout.Linear([features], "bias", hasBias ? 1 : 0, outcome))
{
    /// <summary>Mean loss over the batch, its gradient and its Hessian.</summary>
    /// <param name="hessian">Packed upper triangle, row after row, length d(d+1)/2; overwritten.</param>
    /// <inheritdoc cref="IModel.LossAndGradient"/>
    public double LossGradientAndHessian(
        ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient, Span<double> hessian)
    {
        CheckLength(gradient.Length, Layout.Length, nameof(gradient));
        CheckLength(hessian.Length, PackedUpper.Length(Layout.Length), nameof(hessian));
        CheckBatch(parameters, batch);
        gradient.Clear();
        hessian.Clear();
        return Pass(parameters, batch, gradient, hessian);
    }

    private protected override double Pass(ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient)
    {
        gradient.Clear();
        return Pass(parameters, batch, gradient, default);
    }

    /// <summary>The mean loss, and the derivatives that have a buffer. Each buffer is empty or all 0.</summary>
    private protected abstract double Pass(
        ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient, Span<double> hessian);
}
