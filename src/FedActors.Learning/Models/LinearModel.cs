//  The weights of a logistic, linear, multinomial or Cox regression
//      Each output has a score z = w·x + b. OutputLayer.cs gives its meaning. A Cox model has no bias.
//      Parameters: the weights, output after output, and then the biases.
//  Source:   McCullagh, Nelder, "Generalized Linear Models", 1989, ch. 4: the gradient is X'r / n, with the residuals
//            r = dloss/dz.

using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Models;

/// <summary>A model with one linear score for each output. A Cox model only predicts: it has no gradient steps.
/// </summary>
internal sealed class LinearModel : ModelBase
{
    /// <param name="features">At least 1.</param>
    /// <param name="classes">For <see cref="OutcomeKind.Class"/>: 2 to 1,000.</param>
    /// <exception cref="ArgumentException">There are too few features or classes, or too many classes.</exception>
    public LinearModel(OutcomeKind outcome, int features, int classes = 2)
        : base(features, ModelLayout.Linear(outcome, features, classes))
    {
    }

    /// <inheritdoc />
    public override string Formula =>
        $"z = {(HasBiases ? "bias + " : "")}sum of weight * input; then {Output.Formula}";

    /// <inheritdoc />
    public override int ScratchLength => Layout.Outputs;

    private bool HasBiases => Layout.Outcome != OutcomeKind.Survival;

    /// <inheritdoc />
    public override string Export(OnnxGraph graph, ReadOnlySpan<double> parameters, string inputs) =>
        Output.Export(graph, graph.AddLinear(inputs, parameters, Features, Layout.Outputs));

    private protected override void Forward(
        ReadOnlySpan<double> parameters, ReadOnlySpan<double> inputs, Span<double> scratch)
    {
        for (var k = 0; k < scratch.Length; k++)
        {
            var bias = HasBiases ? parameters[scratch.Length * Features + k] : 0;
            scratch[k] = DeterministicSum.Dot(parameters.Slice(k * Features, Features), inputs) + bias;
        }
    }

    private protected override void Backward(
        ReadOnlySpan<double> parameters, ReadOnlySpan<double> inputs, Span<double> scratch, Span<double> gradient)
    {
        for (var k = 0; k < scratch.Length; k++)
        {
            var weights = gradient.Slice(k * Features, Features);
            TensorPrimitives.FusedMultiplyAdd(inputs, scratch[k], weights, weights);
            gradient[scratch.Length * Features + k] += scratch[k];
        }
    }
}
