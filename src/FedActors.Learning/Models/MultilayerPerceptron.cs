//  Multilayer perceptron
//      Layers z = W^T a + b with an activation between them; the last is a log-odds (binary), one score a class
//      (softmax), or a number. Parameters: layer by layer, weights [inputs, outputs] row-major, then biases.
//  Starts:   weights normal with variance 1 / inputs, drawn layer by layer in the order of the parameters from
//            SplitMix64 seeded with the job's seed; biases 0.
//  Repeats:  the last bits depend on the processor. Only a hospital's own rows pass through this code.

using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy;
using FedActors.Protocol.Faults;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Models;

/// <summary>A network of dense layers.</summary>
public sealed class MultilayerPerceptron : CheckedModel, IPerPatientModel
{
    private readonly Layer[] _layers;
    private readonly Activation _activation;

    /// <param name="features">At least 1.</param>
    /// <param name="hidden">Neurons of each hidden layer, each at least 1; none makes a linear model.</param>
    /// <param name="outcome">The kind of outcome. Survival is not supported.</param>
    /// <param name="classes">2 to 1,000 if the outcome is a class; else ignored.</param>
    /// <exception cref="ArgumentException">The sizes or the outcome are not supported.</exception>
    public MultilayerPerceptron(
        int features, ImmutableArray<int> hidden, Activation activation, OutcomeKind outcome, int classes = 2)
        : base(features, ModelLayout.Dense([features, .. hidden, outcome == OutcomeKind.Class ? classes : 1], outcome))
    {
        if (outcome == OutcomeKind.Survival)
            throw new ArgumentException("A perceptron does not learn times of survival.", nameof(outcome));
        if (hidden.Any(size => size < 1))
            throw new ArgumentException("A hidden layer has at least one neuron.", nameof(hidden));
        _activation = activation;
        ImmutableArray<int> sizes = [features, .. hidden, Layout.Outputs];
        _layers = new Layer[sizes.Length - 1];
        var offset = 0;
        for (var l = 0; l < _layers.Length; l++)
        {
            var layer = _layers[l] = new Layer(sizes[l], sizes[l + 1], offset);
            offset += (layer.In + 1) * layer.Out;
        }
    }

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

    /// <inheritdoc />
    public PatientWriter BindGradients(ReadOnlyMemory<double> parameters, PatientTable patients)
    {
        CheckTable(parameters.Span, patients);

        // If the first patient reserved this memory, a lack of it would reveal that the job has selected somebody.
        var neurons = ReserveNeurons();
        return (patient, gradient) =>
        {
            CheckLength(gradient.Length, Layout.Length, nameof(gradient));
            Pass(parameters.Span, PatientBatch.OfPatient(patients, patient), gradient, neurons);
        };
    }

    private protected override double Pass(
        ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient) =>
        Pass(parameters, batch, gradient, ReserveNeurons());

    private protected override void Answer(
        ReadOnlySpan<double> parameters, PatientTable patients, Span<double> answers)
    {
        var neurons = ReserveNeurons();
        var scores = neurons[^1];
        for (var row = 0; row < patients.Rows; row++)
        {
            Forward(parameters, patients.Row(row), neurons);
            Output.Predict(scores);
            scores.CopyTo(answers[(row * scores.Length)..]);
        }
    }

    // The values of one row: its inputs, and then the outputs of each layer.
    private double[][] ReserveNeurons() => [new double[Features], .. _layers.Select(layer => new double[layer.Out])];

    private double Pass(ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient, double[][] neurons)
    {
        gradient.Clear();
        var loss = 0.0;
        for (var i = 0; i < batch.Count; i++)
        {
            var row = batch.RowAt(i);
            Forward(parameters, batch.Patients.Row(row), neurons);
            loss += Output.Differentiate(neurons[^1], batch.Patients.Labels[row]);
            if (gradient.IsEmpty)
                continue;
            TensorPrimitives.Divide(neurons[^1], batch.Count, neurons[^1]);
            Backward(parameters, neurons, gradient);
        }
        return loss / batch.Count;
    }

    private void Forward(ReadOnlySpan<double> parameters, ReadOnlySpan<double> row, double[][] neurons)
    {
        row.CopyTo(neurons[0]);
        for (var l = 0; l < _layers.Length; l++)
        {
            var layer = _layers[l];
            var outputs = neurons[l + 1];
            parameters[layer.Biases].CopyTo(outputs);
            for (var i = 0; i < layer.In; i++)
                TensorPrimitives.MultiplyAdd(parameters[layer.LocateWeights(i)], neurons[l][i], outputs, outputs);
            if (l < _layers.Length - 1)
                Activate(outputs);
        }
    }

    // Backpropagation from the residuals in the last layer. Each hidden neuron's value is replaced by its delta.
    private void Backward(ReadOnlySpan<double> parameters, double[][] neurons, Span<double> gradient)
    {
        for (var l = _layers.Length - 1; l >= 0; l--)
        {
            var layer = _layers[l];
            var inputs = neurons[l];
            var deltas = neurons[l + 1];
            TensorPrimitives.Add(gradient[layer.Biases], deltas, gradient[layer.Biases]);
            for (var i = 0; i < layer.In; i++)
            {
                var weights = layer.LocateWeights(i);
                TensorPrimitives.MultiplyAdd(deltas, inputs[i], gradient[weights], gradient[weights]);
                if (l > 0)
                    inputs[i] = ComputeSlope(inputs[i]) * EightLanes.Dot(parameters[weights], deltas);
            }
        }
    }

    private void Activate(Span<double> scores)
    {
        if (_activation == Activation.Relu)
        {
            TensorPrimitives.Max(scores, 0, scores);
            return;
        }
        foreach (ref var score in scores)
            score = Math.Tanh(score);
    }

    // The derivative of the activation, from its output.
    private double ComputeSlope(double output)
    {
        if (_activation == Activation.Tanh)
            return 1 - output * output;
        return output > 0 ? 1 : 0;
    }

    /// <param name="Offset">Where the layer's weights begin among the parameters.</param>
    private sealed record Layer(int In, int Out, int Offset)
    {
        public Range Biases => LocateWeights(In);

        /// <summary>The weights from one input to all outputs.</summary>
        public Range LocateWeights(int input)
        {
            var start = Offset + input * Out;
            return start..(start + Out);
        }
    }
}
