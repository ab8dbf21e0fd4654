//  Multilayer perceptron
//      Layers z = W^T a + b with an activation between them; the last is a log-odds (binary), one logit per class
//      (softmax), or a number. Parameters: layer by layer, weights [inputs, outputs] row-major, then biases.
//  Starts:   weights uniform with variance 1 / inputs, drawn layer by layer in the order of the parameters from
//            SplitMix64 seeded with the job's seed; biases 0.
//  Repeats:  the last bits depend on the processor. Only a hospital's own rows pass through this code.

using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Protocol.Text;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Models;

/// <summary>A network of dense layers.</summary>
internal sealed class MultilayerPerceptron : ModelBase
{
    // Beyond this input, tanh rounds to 1.
    private const double Saturation = 20;
    private const double Shift = 2 * Saturation + 1;

    private static readonly double ExpShift = Math.Exp(Shift);

    private readonly ImmutableArray<Layer> _layers;
    private readonly Activation _activation;

    /// <param name="features">At least 1.</param>
    /// <param name="hidden">Neurons of each hidden layer, each at least 1; none makes a linear model.</param>
    /// <param name="outcome">The kind of outcome. Survival is not supported.</param>
    /// <param name="classes">2 to 1,000 if the outcome is a class; otherwise ignored.</param>
    /// <exception cref="ArgumentException">The sizes or the outcome are not supported.</exception>
    public MultilayerPerceptron(
        int features, ImmutableArray<int> hidden, Activation activation, OutcomeKind outcome, int classes = 2)
        : base(features, ModelLayout.Dense([features, .. hidden, outcome == OutcomeKind.Class ? classes : 1], outcome))
    {
        if (outcome == OutcomeKind.Survival)
            throw new ArgumentException("A perceptron cannot learn survival times.", nameof(outcome));
        if (hidden.Any(size => size < 1))
            throw new ArgumentException("A hidden layer has at least one neuron.", nameof(hidden));
        _activation = activation;
        ImmutableArray<int> sizes = [features, .. hidden, Layout.Outputs];
        var layers = new List<Layer>();
        var offset = 0;
        var neurons = 0;
        foreach (var (inputs, outputs) in sizes.Zip(sizes.Skip(1)))
        {
            layers.Add(new Layer(inputs, outputs, offset, neurons..(neurons + outputs)));
            offset += (inputs + 1) * outputs;
            neurons += outputs;
        }
        _layers = [.. layers];
        ScratchLength = neurons;
    }

    /// <inheritdoc />
    public override int ScratchLength { get; }

    /// <inheritdoc />
    public override string Formula =>
        $"a = {EnumText.Of(_activation)}(biases + a * weights), layer by layer from a = input, the last layer without "
            + $"{EnumText.Of(_activation)}; then, with z = a, {Output.Formula}";

    /// <inheritdoc />
    public override string Export(OnnxGraph graph, ReadOnlySpan<double> parameters, string inputs)
    {
        var tensors = Layout.Tensors;
        var values = inputs;
        for (var k = 0; k < tensors.Length; k += 2)
        {
            var weights = tensors[k];
            var biases = tensors[k + 1];
            values = graph.Add(
                "MatMul", values, graph.Constant(parameters.Slice(weights.Offset, weights.Length), [.. weights.Shape]));
            values = graph.Add(
                "Add", values, graph.Constant(parameters.Slice(biases.Offset, biases.Length), 1, biases.Length));
            if (k + 2 < tensors.Length)
                values = graph.Add($"{_activation}", values);        // ONNX uses the same names
        }
        return Output.Export(graph, values);
    }

    private protected override void Forward(
        ReadOnlySpan<double> parameters, ReadOnlySpan<double> inputs, Span<double> scratch)
    {
        for (var l = 0; l < _layers.Length; l++)
        {
            var layer = _layers[l];
            var outputs = scratch[layer.Neurons];
            parameters[layer.Biases].CopyTo(outputs);
            for (var i = 0; i < layer.In; i++)
                TensorPrimitives.MultiplyAdd(parameters[layer.GetWeightRange(i)], inputs[i], outputs, outputs);
            if (l < _layers.Length - 1)
                Activate(outputs);
            Subnormals.Flush(outputs);
            inputs = outputs;
        }
    }

    // Backpropagation from the residuals in the last layer. Each hidden neuron's value is replaced by its delta.
    private protected override void Backward(
        ReadOnlySpan<double> parameters, ReadOnlySpan<double> inputs, Span<double> scratch, Span<double> gradient)
    {
        for (var l = _layers.Length - 1; l >= 0; l--)
        {
            var layer = _layers[l];
            var hidden = l > 0 ? scratch[_layers[l - 1].Neurons] : [];
            var layerInputs = l > 0 ? hidden : inputs;
            var deltas = scratch[layer.Neurons];
            TensorPrimitives.Add(gradient[layer.Biases], deltas, gradient[layer.Biases]);
            for (var i = 0; i < layer.In; i++)
            {
                var weights = layer.GetWeightRange(i);
                TensorPrimitives.MultiplyAdd(deltas, layerInputs[i], gradient[weights], gradient[weights]);
                if (l > 0)
                    hidden[i] =
                        ComputeActivationDerivative(hidden[i]) * DeterministicSum.Dot(parameters[weights], deltas);
            }
            Subnormals.Flush(hidden);
        }
    }

    private void Activate(Span<double> preActivations)
    {
        if (_activation == Activation.Relu)
        {
            TensorPrimitives.Max(preActivations, 0, preActivations);
            return;
        }
        foreach (ref var preActivation in preActivations)
            preActivation = Tanh(preActivation);
    }

    // A tanh whose running time does not depend on its input. Math.Tanh is six times as fast near 0, so timing would
    // reveal which rows are dummy rows. The shift avoids the fast paths of Math.Exp. The absolute error is below 1e-14.
    private static double Tanh(double preActivation)
    {
        var power = Math.Exp(2 * Math.Min(Saturation, Math.Max(-Saturation, preActivation)) + Shift);
        return (power - ExpShift) / (power + ExpShift);
    }

    // The derivative of the activation, from its output.
    private double ComputeActivationDerivative(double output)
    {
        if (_activation == Activation.Tanh)
            return 1 - output * output;
        return output > 0 ? 1 : 0;
    }

    /// <param name="Offset">Where the layer's weights begin among the parameters.</param>
    /// <param name="Neurons">Where its outputs lie in the scratch.</param>
    private sealed record Layer(int In, int Out, int Offset, Range Neurons)
    {
        public Range Biases => GetWeightRange(In);

        /// <summary>The weights from one input to all outputs.</summary>
        public Range GetWeightRange(int input)
        {
            var start = Offset + input * Out;
            return start..(start + Out);
        }
    }
}
