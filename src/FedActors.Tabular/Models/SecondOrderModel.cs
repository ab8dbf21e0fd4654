using FedActors.Core.Jobs;
using FedActors.Core.Numerics;
using FedActors.Tabular.Tables;

namespace FedActors.Tabular.Models;

/// <summary>
/// A convex model with one score for each patient. One pass over the batch computes the loss, and also the gradient and
/// the Hessian if there are buffers for them.
/// </summary>
public abstract class SecondOrderModel : ISecondOrderModel
{
    /// <param name="features">At least 1.</param>
    /// <param name="hasBias">Whether a bias follows the weights. The penalty does not apply to the bias.</param>
    /// <exception cref="ArgumentOutOfRangeException">Fewer than 1 feature.</exception>
    private protected SecondOrderModel(int features, bool hasBias, OutcomeKind outcome)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(features, 1);
        Features = features;
        Layout = ModelLayout.Linear([features], "bias", hasBias ? 1 : 0, outcome);
    }

    /// <inheritdoc />
    public ModelLayout Layout { get; }

    /// <inheritdoc />
    public abstract string Formula { get; }

    /// <inheritdoc />
    public abstract string Export(OnnxGraph graph, ReadOnlySpan<double> parameters, string inputs);

    /// <summary>The number of features.</summary>
    private protected int Features { get; }

    /// <inheritdoc />
    public double Loss(ReadOnlySpan<double> parameters, PatientBatch batch) =>
        CheckedPass(parameters, batch, default, default);

    /// <inheritdoc />
    public double LossAndGradient(ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient)
    {
        ModelChecks.Length(gradient.Length, Layout.Length, nameof(gradient));
        return CheckedPass(parameters, batch, gradient, default);
    }

    /// <inheritdoc />
    public double LossGradientAndHessian(
        ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient, Span<double> hessian)
    {
        ModelChecks.Length(gradient.Length, Layout.Length, nameof(gradient));
        ModelChecks.Length(hessian.Length, PackedUpper.Length(Layout.Length), nameof(hessian));
        return CheckedPass(parameters, batch, gradient, hessian);
    }

    /// <inheritdoc />
    public void Predict(ReadOnlySpan<double> parameters, PatientTable patients, Span<double> answers)
    {
        ModelChecks.Length(parameters.Length, Layout.Length, nameof(parameters));
        ModelChecks.Length(patients.Features, Features, nameof(patients));
        ModelChecks.Length(answers.Length, patients.Rows, nameof(answers));
        Answer(parameters, patients, answers);
    }

    /// <summary>The mean loss, and the derivatives that have a buffer. The buffers must be all 0.</summary>
    /// <param name="gradient">As long as the parameters, or empty.</param>
    /// <param name="hessian">Packed upper triangle, or empty.</param>
    private protected abstract double Pass(
        ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient, Span<double> hessian);

    /// <summary>Like <see cref="Predict"/>, after the lengths were checked.</summary>
    private protected abstract void Answer(
        ReadOnlySpan<double> parameters, PatientTable patients, Span<double> answers);

    private double CheckedPass(
        ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient, Span<double> hessian)
    {
        ModelChecks.Length(parameters.Length, Layout.Length, nameof(parameters));
        ModelChecks.Batch(batch, Layout.Outcome, Features);
        gradient.Clear();
        hessian.Clear();
        return Pass(parameters, batch, gradient, hessian);
    }
}
