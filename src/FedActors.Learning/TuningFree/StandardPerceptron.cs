//  The gradients of a perceptron on standardised inputs
//      Adam sees a perceptron whose inputs have a mean of 0 and a deviation of about 1, and so has a numeric target.
//      The weights stay those of the dictionary's scales. The two differ by a linear map of the first and last layer.

using System.Numerics.Tensors;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Models;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.TuningFree;

/// <summary>The preconditioner P of a perceptron. Hospitals clip and add P g for a gradient g. A step in the
/// standardised perceptron moves the weights by P' times that step.</summary>
/// <param name="state">Has the findings of <see cref="LocateInputs"/>.</param>
internal sealed class StandardPerceptron(ModelLayout layout, State state)
{
    private readonly Location _inputs = state.Find<Locations>()!.Inputs;
    private readonly double _targetSpread = state.Find<TargetScale>()?.Spread ?? 1;

    private int Features => _inputs.Centre.Length;

    // Of the first layer. Each input has a row of so many weights, and the biases are one more row.
    private int Neurons => layout.Tensors[1].Length;

    private Range LastLayer => layout.Tensors[^2].Offset..;

    /// <summary>Asks for each patient's preconditioned gradient, divided by the clip.</summary>
    public IPatientQuery CreateQuery(RowModel model, double clip) =>
        new Query(this, new GradientQuery(model, AveragesRows: true), Unit: clip * _targetSpread * _targetSpread);

    /// <summary>Multiplies a vector by the transpose of P, in place.</summary>
    public void MapBack(Span<double> vector)
    {
        var biases = GetRow(vector, Features);
        for (var input = 0; input < Features; input++)
        {
            var row = GetRow(vector, input);
            TensorPrimitives.Multiply(row, GetFactor(input), row);
            TensorPrimitives.MultiplyAdd(row, -_inputs.Centre[input], biases, biases);
        }
        TensorPrimitives.Multiply(vector[LastLayer], _targetSpread, vector[LastLayer]);
    }

    private void Precondition(Span<double> gradient)
    {
        var biases = GetRow(gradient, Features);
        for (var input = 0; input < Features; input++)
        {
            var row = GetRow(gradient, input);
            TensorPrimitives.MultiplyAdd(biases, -_inputs.Centre[input], row, row);
            TensorPrimitives.Multiply(row, GetFactor(input), row);
        }
        TensorPrimitives.Multiply(gradient[LastLayer], _targetSpread, gradient[LastLayer]);
    }

    private double GetFactor(int input) => _inputs.Gains[input] * Math.Sqrt(Features) / _inputs.Radius;

    private Span<double> GetRow(Span<double> vector, int input) => vector.Slice(input * Neurons, Neurons);

    private sealed record Query(StandardPerceptron Perceptron, GradientQuery Gradient, double Unit) : IPatientQuery
    {
        public int ScratchLength => Gradient.ScratchLength;

        public void Write(PatientRows patient, Span<double> vector)
        {
            Gradient.Write(patient, vector);
            Perceptron.Precondition(vector);
            TensorPrimitives.Divide(vector, Unit, vector);
        }
    }
}
