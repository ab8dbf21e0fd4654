using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

//  Softmax regression
//      P(class k | x) = exp(z_k) / sum_j exp(z_j), z_k = w_k·x + b_k.
//      Parameters: the rows w_0 to w_(K-1), then the biases.
//  Loss:     log sum_j exp(z_j) - z_y, taken from the largest score so that nothing overflows.
//  Source:   Bishop, "Pattern Recognition and Machine Learning", 2006, 4.3.4: gradient of w_k is (p_k - [y = k]) x.
//  Repeats:  rows in order, dot products over eight lanes: the bits do not depend on vector widths or threads.


namespace FedActors.Learning.Models;

/// <summary>Softmax regression over a fixed number of features and classes.</summary>
public sealed class SoftmaxRegression : CheckedModel, IPerPatientModel
{
    private readonly int _classes;

    /// <param name="features">At least 1.</param>
    /// <param name="classes">At least 2, at most <see cref="MostClasses"/>.</param>
    /// <exception cref="ArgumentOutOfRangeException">Too few or too many of either.</exception>
    public SoftmaxRegression(int features, int classes)
        : base(features, ModelLayout.Linear([classes, features], "biases", classes, OutcomeKind.Class))
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(classes, 2);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(classes, MostClasses);
        _classes = classes;
    }

    /// <summary>The limit exists because the scores of a row are on the stack.</summary>
    public const int MostClasses = 1_000;

    /// <inheritdoc />
    public override string Formula =>
        "probability of class k = exp(z_k) / sum of exp(z), with z = biases + weights * input";

    /// <inheritdoc />
    public override string Export(OnnxGraph graph, ReadOnlySpan<double> parameters, string inputs) =>
        graph.Add("Softmax", graph.Linear(inputs, parameters, Features, _classes));

    private protected override void Answer(
        ReadOnlySpan<double> parameters, PatientTable patients, Span<double> answers)
    {
        for (var row = 0; row < patients.Rows; row++)
        {
            var own = answers.Slice(row * _classes, _classes);
            Score(parameters, patients.Row(row), own);
            StableMath.Softmax(own);
        }
    }

    private protected override double Pass(ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient)
    {
        gradient.Clear();
        var loss = 0.0;
        Span<double> residuals = stackalloc double[_classes];
        for (var i = 0; i < batch.Count; i++)
        {
            var row = batch.RowAt(i);
            loss += LossAndResidual(parameters, batch.Patients, row, residuals);
            if (!gradient.IsEmpty)
                AddGradient(batch.Patients.Row(row), residuals, gradient);
        }
        TensorPrimitives.Multiply(gradient, 1.0 / batch.Count, gradient);
        return loss / batch.Count;
    }

    private double LossAndResidual(ReadOnlySpan<double> parameters, PatientTable patients, int row,
        Span<double> residuals)
    {
        var truth = (int)patients.Labels[row];
        Score(parameters, patients.Row(row), residuals);
        var score = residuals[truth];
        var loss = StableMath.Softmax(residuals) - score;
        residuals[truth] -= 1;
        return loss;
    }

    private double Score(ReadOnlySpan<double> parameters, ReadOnlySpan<double> row, int label) =>
        EightLanes.Dot(parameters.Slice(label * Features, Features), row) + parameters[_classes * Features + label];

    private void Score(ReadOnlySpan<double> parameters, ReadOnlySpan<double> row, Span<double> scores)
    {
        for (var k = 0; k < _classes; k++)
            scores[k] = Score(parameters, row, k);
    }

    private void AddGradient(ReadOnlySpan<double> row, ReadOnlySpan<double> residuals, Span<double> gradient)
    {
        for (var k = 0; k < _classes; k++)
        {
            var into = gradient.Slice(k * Features, Features);
            TensorPrimitives.MultiplyAdd(row, residuals[k], into, into);
        }
        var biases = gradient[(_classes * Features)..];
        TensorPrimitives.Add(biases, residuals, biases);
    }
}
