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
            layers.Add(new Layer(inputs, outputs, offset, neurons));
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

    // The weights are then read once for many rows.
    private protected override int RowsAtOnce => 64;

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
        var rows = inputs.Length / Features;
        for (var l = 0; l < _layers.Length; l++)
        {
            var layer = _layers[l];
            var outputs = scratch[layer.GetNeurons(rows)];
            for (var row = 0; row < rows; row++)
                parameters[layer.Biases].CopyTo(outputs[(row * layer.Out)..]);
            MatrixProduct.Add(inputs, parameters[layer.Weights], layer.Out, outputs);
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
        var rows = inputs.Length / Features;
        for (var l = _layers.Length - 1; l >= 0; l--)
        {
            var layer = _layers[l];
            var hidden = l > 0 ? scratch[_layers[l - 1].GetNeurons(rows)] : [];
            var deltas = scratch[layer.GetNeurons(rows)];
            MatrixProduct.AddTransposed(l > 0 ? hidden : inputs, deltas, layer.Out, gradient[layer.Weights]);
            for (var row = 0; row < rows; row++)
            {
                var own = deltas.Slice(row * layer.Out, layer.Out);
                TensorPrimitives.Add(gradient[layer.Biases], own, gradient[layer.Biases]);
                if (l > 0)
                    Propagate(parameters[layer.Weights], own, hidden.Slice(row * layer.In, layer.In));
            }
            Subnormals.Flush(hidden);
        }
    }

    private void Propagate(ReadOnlySpan<double> weights, ReadOnlySpan<double> deltas, Span<double> hidden)
    {
        for (var i = 0; i < hidden.Length; i++)
            hidden[i] = ComputeActivationDerivative(hidden[i])
                * DeterministicSum.Dot(weights.Slice(i * deltas.Length, deltas.Length), deltas);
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
    /// <param name="EarlierNeurons">The neurons of all earlier layers.</param>
    private sealed record Layer(int In, int Out, int Offset, int EarlierNeurons)
    {
        /// <summary>From each input to all outputs.</summary>
        public Range Weights => Offset..(Offset + In * Out);

        public Range Biases => Weights.End..(Offset + (In + 1) * Out);

        /// <summary>Where its outputs lie in the scratch, row after row.</summary>
        public Range GetNeurons(int rows) => (rows * EarlierNeurons)..(rows * (EarlierNeurons + Out));
    }
}
