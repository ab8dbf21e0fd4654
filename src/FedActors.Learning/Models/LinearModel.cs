//  The weights of a logistic, linear, multinomial or Cox regression
//      Each output has a score z = w·x + b. OutputLayer.cs gives its meaning. A Cox model has no bias.
//      Parameters: the weights, output after output, and then the biases.
//  Source:   McCullagh, Nelder, "Generalized Linear Models", 1989, ch. 4: the gradient is X'r / n, with the residuals
//            r = dloss/dz.

using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Models;

/// <summary>A model with one linear score for each output. A Cox model only predicts: it has no gradient steps.
/// </summary>
public sealed class LinearModel : CheckedModel, IPerPatientModel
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

    private bool HasBiases => Layout.Outcome != OutcomeKind.Survival;

    /// <inheritdoc />
    public override string Export(OnnxGraph graph, ReadOnlySpan<double> parameters, string inputs) =>
        Output.Export(graph, graph.Linear(inputs, parameters, Features, Layout.Outputs));

    private protected override void Answer(
        ReadOnlySpan<double> parameters, PatientTable patients, Span<double> answers)
    {
        for (var row = 0; row < patients.Rows; row++)
        {
            var scores = answers.Slice(row * Layout.Outputs, Layout.Outputs);
            Score(parameters, patients.Row(row), scores);
            Output.Predict(scores);
        }
    }

    private protected override double Pass(ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient)
    {
        gradient.Clear();
        var loss = 0.0;
        Span<double> scores = stackalloc double[Layout.Outputs];
        for (var i = 0; i < batch.Count; i++)
        {
            var row = batch.RowAt(i);
            var inputs = batch.Patients.Row(row);
            Score(parameters, inputs, scores);
            loss += Output.Differentiate(scores, batch.Patients.Labels[row]);
            if (!gradient.IsEmpty)
                AddGradient(inputs, scores, gradient);
        }
        TensorPrimitives.Multiply(gradient, 1.0 / batch.Count, gradient);
        return loss / batch.Count;
    }

    private void Score(ReadOnlySpan<double> parameters, ReadOnlySpan<double> inputs, Span<double> scores)
    {
        for (var k = 0; k < scores.Length; k++)
        {
            var bias = HasBiases ? parameters[scores.Length * Features + k] : 0;
            scores[k] = EightLanes.Dot(parameters.Slice(k * Features, Features), inputs) + bias;
        }
    }

    private void AddGradient(ReadOnlySpan<double> inputs, ReadOnlySpan<double> residuals, Span<double> gradient)
    {
        for (var k = 0; k < residuals.Length; k++)
        {
            var weights = gradient.Slice(k * Features, Features);
            TensorPrimitives.FusedMultiplyAdd(inputs, residuals[k], weights, weights);
            gradient[residuals.Length * Features + k] += residuals[k];
        }
    }
}
