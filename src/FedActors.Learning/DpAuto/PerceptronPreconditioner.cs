//  The gradients of a perceptron on standardised inputs
//      Adam sees a perceptron whose inputs are centred and scaled, and so is a numeric target.
//      The weights stay those of the dictionary's scales. The two differ by a linear map of the first and last layer.

using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Models;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.DpAuto;

/// <summary>The preconditioner P of a perceptron. Hospitals clip and add P g for a gradient g. A step in the
/// standardised perceptron moves the weights by P' times that step.</summary>
/// <param name="state">Has the findings of <see cref="InputScalingStage"/>.</param>
internal sealed class PerceptronPreconditioner(ModelLayout layout, AnalysisState state)
{
    private readonly LocationScale _inputs = state.Find<InputLocationScales>()!.Inputs;
    private readonly ImmutableArray<double> _gains = state.Find<InputLocationScales>()!.Inputs.FindLayerGains();
    private readonly double _targetSpread = state.Find<TargetScale>()?.Spread ?? 1;

    // Of the first layer. Each input has a row of so many weights, and the biases are one more row.
    private readonly int _neurons = layout.Tensors[1].Length;
    private readonly Range _lastLayer = layout.Tensors[^2].Offset..;

    private int Features => _inputs.Centre.Length;

    /// <summary>Asks for each patient's preconditioned gradient, divided by the clip.</summary>
    public IPatientQuery CreateQuery(RowModel model, double clip) =>
        new Query(this, new GradientQuery(model, AveragesRows: true), Unit: clip * _targetSpread * _targetSpread);

    /// <summary>Multiplies a vector by the transpose of P, in place.</summary>
    public void MapBack(Span<double> vector)
    {
        var biases = GetRow(vector, Features);
        // The first weights and the learning rate suit a neuron with all inputs, but unused ones add nothing to it.
        var correction = Math.Sqrt((double)Features / _inputs.UsedColumns);
        for (var input = 0; input < Features; input++)
        {
            var row = GetRow(vector, input);
            TensorPrimitives.Multiply(row, correction * _gains[input], row);
            TensorPrimitives.MultiplyAdd(row, -_inputs.Centre[input], biases, biases);
        }
        TensorPrimitives.Multiply(vector[_lastLayer], _targetSpread, vector[_lastLayer]);
    }

    private void Precondition(Span<double> gradient)
    {
        var biases = GetRow(gradient, Features);
        for (var input = 0; input < Features; input++)
        {
            var row = GetRow(gradient, input);
            TensorPrimitives.MultiplyAdd(biases, -_inputs.Centre[input], row, row);
            TensorPrimitives.Multiply(row, _gains[input], row);
        }
        TensorPrimitives.Multiply(gradient[_lastLayer], _targetSpread, gradient[_lastLayer]);
    }

    private Span<double> GetRow(Span<double> vector, int input) => vector.Slice(input * _neurons, _neurons);

    private sealed record Query(PerceptronPreconditioner Perceptron, GradientQuery Gradient, double Unit)
        : IPatientQuery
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
