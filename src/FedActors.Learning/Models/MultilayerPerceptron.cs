//  Multilayer perceptron
//      Layers z = W^T a + b with an activation between them; the last is a log-odds (binary), one score a class
//      (softmax), or a number. Parameters: layer by layer, weights [inputs, outputs] row-major, then biases.
//  Computes: in single precision but for the loss and the softmax. Batches are taken in chunks of 256 rows.
//  Starts:   weights normal with variance 1 / inputs, drawn layer by layer in the order of the parameters from
//            SplitMix64 seeded with the job's seed; biases 0.
//  Speed:    without RunSgd, a whole secure round of a perceptron 784-256-1 takes 1.7 times as long with 100 local
//            steps, and 1.15 times as long with 13.
//  Error:    gradients to about sqrt(rows) 2^-24 of their largest summand.
//  Repeats:  the same bits with every form of the kernels, on every number of threads.

using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy;
using FedActors.Learning.Numerics;
using FedActors.Protocol.Faults;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Models;

/// <summary>A network of dense layers.</summary>
public sealed unsafe class MultilayerPerceptron : CheckedModel, IPerPatientModel
{
    private const int Chunk = 256;

    // The limit exists because the scores of a row are on the stack.
    private const int MostOutputs = 1_000;

    private readonly Layer[] _layers;
    private readonly Activation _activation;
    private readonly int _places;
    private readonly SimdForm _form;

    /// <param name="features">At least 1.</param>
    /// <param name="hidden">Neurons of each hidden layer, each at least 1; none makes a linear model.</param>
    /// <param name="outcome">The kind of outcome. Survival is not supported.</param>
    /// <param name="classes">2 to 1,000 if the outcome is a class; else ignored.</param>
    /// <exception cref="ArgumentException">The sizes or the outcome are not supported.</exception>
    public MultilayerPerceptron(
        int features, ImmutableArray<int> hidden, Activation activation, OutcomeKind outcome, int classes = 2)
        : this(features, hidden, activation, outcome, classes, SimdForms.Best)
    {
    }

    internal MultilayerPerceptron(
        int features, ImmutableArray<int> hidden, Activation activation, OutcomeKind outcome, int classes,
        SimdForm form)
        : base(features, ModelLayout.Dense([features, .. hidden, outcome == OutcomeKind.Class ? classes : 1], outcome))
    {
        if (outcome == OutcomeKind.Survival)
            throw new ArgumentException("A perceptron does not learn times of survival.", nameof(outcome));
        if (hidden.Any(size => size < 1))
            throw new ArgumentException("A hidden layer has at least one neuron.", nameof(hidden));
        if (outcome == OutcomeKind.Class && classes is < 2 or > MostOutputs)
            throw new ArgumentException(
                $"The number of classes must be 2 to {MostOutputs}, not {classes}.", nameof(classes));
        _activation = activation;
        _form = form;
        ImmutableArray<int> sizes = [features, .. hidden, Layout.Outputs];
        _layers = new Layer[sizes.Length - 1];
        var offset = 0;
        for (var l = 0; l < _layers.Length; l++)
        {
            var layer = _layers[l] = new Layer(sizes[l], sizes[l + 1], offset, _places);
            offset += (layer.In + 1) * layer.Out;
            _places = checked(_places + (layer.In + 1) * layer.Stride);
        }
    }

    /// <inheritdoc />
    public override string Formula =>
        $"a = {EnumText.Of(_activation)}(biases + a * weights), layer by layer from a = input, the last layer without "
            + $"{EnumText.Of(_activation)}; then " + Layout.Outcome switch
            {
                OutcomeKind.Class => "probability of class k = exp(a_k) / sum of exp(a)",
                OutcomeKind.Real => "number = centre + scale * a, with those of the target",
                OutcomeKind.Binary => "probability = 1 / (1 + exp(-a))",
                _ => throw new InvalidOperationException($"Unknown kind of outcome: {Layout.Outcome}."),
            };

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
        return Layout.Outcome switch
        {
            OutcomeKind.Binary => graph.Add("Sigmoid", values),
            OutcomeKind.Class => graph.Add("Softmax", values),
            OutcomeKind.Real => values,
            _ => throw new InvalidOperationException($"Unknown kind of outcome: {Layout.Outcome}."),
        };
    }

    private protected override double Pass(ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient)
    {
        var memory = Reserve();
        Read(parameters, memory.Weights);
        var loss = MeanLoss(memory, batch, withGradient: !gradient.IsEmpty);
        if (!gradient.IsEmpty)
            Write(memory.Gradient, gradient);
        return loss;
    }

    private protected override void Answer(
        ReadOnlySpan<double> parameters, PatientTable patients, Span<double> answers)
    {
        var memory = Reserve();
        Read(parameters, memory.Weights);
        for (var start = 0; start < patients.Rows; start += Chunk)
        {
            var rows = Math.Min(Chunk, patients.Rows - start);
            Scores(memory, PatientBatch.All(patients).Slice(start, rows));
            for (var i = 0; i < rows; i++)
            {
                var own = answers.Slice((start + i) * Layout.Outputs, Layout.Outputs);
                ScoresOf(memory, i, own);
                if (Layout.Outcome == OutcomeKind.Class)
                    StableMath.Softmax(own);
                else if (Layout.Outcome == OutcomeKind.Binary)
                    own[0] = 1 / (1 + Math.Exp(-own[0]));
            }
        }
    }

    /// <inheritdoc />
    public PatientWriter BindGradients(ReadOnlyMemory<double> parameters, PatientTable patients)
    {
        CheckTable(parameters.Span, patients);

        // If the first patient reserved this memory, a lack of it would reveal that the job has selected somebody.
        Reserve();
        var weights = new float[_places];
        fixed (float* places = weights)
            Read(parameters.Span, places);
        return (patient, gradient) =>
        {
            CheckLength(gradient.Length, Layout.Length, nameof(gradient));
            fixed (float* places = weights)
                WriteGradient(Reserve() with { Weights = places }, PatientBatch.OfPatient(patients, patient), gradient);
        };
    }

    /// <summary>
    /// Takes several steps w -= rate (gradient of the batch's mean loss + decay w), biases without decay. The weights
    /// stay in single precision between the steps, which saves conversions.
    /// </summary>
    /// <param name="parameters">As long as the layout says; overwritten.</param>
    /// <exception cref="ArgumentException">A length or the table's features do not fit the model.</exception>
    public void RunSgd(Span<double> parameters, BatchOrder batches, int steps, double rate, double decay)
    {
        var keep = (float)(1 - rate * decay);
        var step = (float)rate;
        for (var taken = 0; taken < steps; taken++)
        {
            var batch = batches.Next();
            if (taken == 0)
                CheckBatch(parameters, batch);
            var memory = Reserve();
            if (taken == 0)
                Read(parameters, memory.Weights);
            if (batch.Count > Chunk)
            {
                MeanLoss(memory, batch, withGradient: true);
                foreach (var layer in _layers)
                {
                    float* weights = memory.Weights + layer.Place, gradient = memory.Gradient + layer.Place;
                    var biases = layer.In * layer.Stride;
                    ActivationKernels.Step(weights, gradient, biases, keep, step);
                    ActivationKernels.Step(weights + biases, gradient + biases, layer.Stride, 1, step);
                }
                continue;
            }
            // The deltas include the learning rate, so the products add directly to the weights. No gradient is stored.
            Forward(memory, batch, scale: -step / batch.Count);
            Backward(memory, batch.Count, memory.Weights, keep);
        }
        if (steps > 0)
            Write(Reserve().Weights, parameters);
    }

    private double MeanLoss(Memory memory, PatientBatch batch, bool withGradient)
    {
        if (withGradient)
            new Span<float>(memory.Gradient, _places).Clear();
        var loss = 0.0;
        for (var start = 0; start < batch.Count; start += Chunk)
        {
            var rows = batch.Slice(start, Math.Min(Chunk, batch.Count - start));
            loss += Forward(memory, rows, scale: withGradient ? 1f / batch.Count : null);
            if (withGradient)
                Backward(memory, rows.Count, memory.Gradient, keepWeights: 1);
        }
        return loss / batch.Count;
    }

    private void WriteGradient(Memory memory, PatientBatch rows, Span<double> gradient)
    {
        if (rows.Count == 1)
        {
            WriteRowGradient(memory, rows, gradient);
            return;
        }
        MeanLoss(memory, rows, withGradient: true);
        Write(memory.Gradient, gradient);
    }

    // The gradient of one row is an outer product in each layer. Writing it directly saves three passes over it.
    private void WriteRowGradient(Memory memory, PatientBatch row, Span<double> gradient)
    {
        Forward(memory, row, scale: 1);
        for (var l = _layers.Length - 1; l >= 0; l--)
        {
            if (l > 0)
                DeltaBelow(memory, l, rows: 1);
            var layer = _layers[l];
            var inputs = memory.Input(l).At;
            var ofBiases = gradient.Slice(layer.Offset + layer.In * layer.Out, layer.Out);
            TensorPrimitives.ConvertTruncating<float, double>(new Span<float>(memory.Deltas(l), layer.Out), ofBiases);
            for (var i = 0; i < layer.In; i++)
                TensorPrimitives.Multiply(ofBiases, inputs[i], gradient.Slice(layer.Offset + i * layer.Out, layer.Out));
        }
    }

    private void Backward(Memory memory, int rows, float* into, float keepWeights)
    {
        for (var l = _layers.Length - 1; l >= 0; l--)
        {
            if (l > 0)
                DeltaBelow(memory, l, rows);
            AddGradient(memory, l, rows, into, keepWeights);
        }
    }

    // Returns the sum of the losses. With a scale, also writes the last layer's deltas times the scale.
    private double Forward(Memory memory, PatientBatch rows, float? scale)
    {
        Scores(memory, rows);
        var last = _layers.Length - 1;
        var labels = rows.Patients.Labels;
        Span<double> scores = stackalloc double[Layout.Outputs];
        var loss = 0.0;
        for (var i = 0; i < rows.Count; i++)
        {
            ScoresOf(memory, i, scores);
            loss += LossAndResidual(scores, labels[rows.RowAt(i)]);
            if (scale is not { } factor)
                continue;
            var delta = memory.Deltas(last) + (nint)i * _layers[last].Stride;
            for (var k = 0; k < Layout.Outputs; k++)
                delta[k] = (float)scores[k] * factor;
        }
        return loss;
    }

    // Replaces scores by residuals and returns the loss.
    private double LossAndResidual(Span<double> scores, double label)
    {
        switch (Layout.Outcome)
        {
            case OutcomeKind.Class:
                var score = scores[(int)label];
                var loss = StableMath.Softmax(scores) - score;
                scores[(int)label] -= 1;
                return loss;
            case OutcomeKind.Real:
                scores[0] -= label;
                return scores[0] * scores[0] / 2;
            case OutcomeKind.Binary:
                var z = scores[0];
                scores[0] = 1 / (1 + Math.Exp(-z)) - label;
                return StableMath.LogOnePlusExp(z) - label * z;
            default:
                throw new InvalidOperationException($"Unknown kind of outcome: {Layout.Outcome}.");
        }
    }

    private void Scores(Memory memory, PatientBatch rows)
    {
        memory.Gather(rows, _layers[0].In);
        for (var l = 0; l < _layers.Length; l++)
        {
            var layer = _layers[l];
            var weights = memory.Weights + layer.Place;
            MatrixProduct.Run(
                WholeTiles(rows.Count), layer.Out, layer.In, memory.Input(l), new MatrixView(weights, layer.Stride, 1),
                memory.Answers(l), layer.Stride, 0, memory.Scratch, _form);
            ActivationKernels.Activate(memory.Answers(l), weights + layer.In * layer.Stride, rows.Count, layer.Stride,
                l == _layers.Length - 1 ? null : _activation);
        }
    }

    private void ScoresOf(Memory memory, int row, Span<double> scores)
    {
        var last = _layers.Length - 1;
        var own = memory.Answers(last) + (nint)row * _layers[last].Stride;
        for (var k = 0; k < scores.Length; k++)
            scores[k] = own[k];
    }

    // Each row of a product depends only on its own input row. So old values after the last row of a chunk do no harm:
    // nobody reads the rows that they produce. A single row needs no tile.
    private static int WholeTiles(int rows) =>
        rows == 1 ? 1 : (rows + MatrixProduct.TileRows - 1) / MatrixProduct.TileRows * MatrixProduct.TileRows;

    private void DeltaBelow(Memory memory, int l, int rows)
    {
        var layer = _layers[l];
        var below = _layers[l - 1];
        var deltas = new MatrixView(memory.Deltas(l), layer.Stride, 1);
        var weights = new MatrixView(memory.Weights + layer.Place, layer.Stride, 1);
        MatrixProduct.Run(
            WholeTiles(rows), layer.In, layer.Out, deltas, weights.Transposed, memory.Deltas(l - 1), below.Stride, 0,
            memory.Scratch, _form);
        ActivationKernels.Derive(memory.Deltas(l - 1), memory.Answers(l - 1), rows * below.Stride, _activation);
    }

    private void AddGradient(Memory memory, int l, int rows, float* into, float keepWeights)
    {
        var layer = _layers[l];
        var deltas = new MatrixView(memory.Deltas(l), layer.Stride, 1);
        MatrixProduct.Run(
            layer.In, layer.Out, rows, memory.Input(l).Transposed, deltas, into + layer.Place, layer.Stride,
            keepWeights, memory.Scratch, _form);
        var biases = into + layer.Place + layer.In * layer.Stride;
        ActivationKernels.AddRows(memory.Deltas(l), rows, layer.Stride, biases);
    }

    private void Read(ReadOnlySpan<double> parameters, float* places) => Move(places, default, parameters);

    private void Write(float* places, Span<double> parameters) => Move(places, parameters, default);

    // Copies between the flat vector and padded rows. The biases are the last row.
    private void Move(float* places, Span<double> to, ReadOnlySpan<double> from)
    {
        foreach (var layer in _layers)
        {
            for (var row = 0; row <= layer.In; row++)
            {
                var place = new Span<float>(places + layer.Place + (nint)row * layer.Stride, layer.Stride);
                var at = layer.Offset + row * layer.Out;
                if (to.IsEmpty)
                {
                    TensorPrimitives.ConvertTruncating(from.Slice(at, layer.Out), place);
                    place[layer.Out..].Clear();
                }
                else
                {
                    TensorPrimitives.ConvertTruncating<float, double>(place[..layer.Out], to.Slice(at, layer.Out));
                }
            }
        }
    }

    private Memory Reserve() => new(_layers, _places);

    /// <param name="Offset">The offset of the layer's weights in the flat vector.</param>
    /// <param name="Place">The offset of the layer's weights in padded memory.</param>
    private sealed record Layer(int In, int Out, int Offset, int Place)
    {
        /// <summary>The padded number of outputs: the distance between two rows of weights, answers or
        /// deltas.</summary>
        public int Stride { get; } = ActivationKernels.Padded(Out);
    }

    /// <summary>The working memory of the calling thread. Weights and gradient come first, so their place does not
    /// depend on the number of rows.</summary>
    private readonly ref struct Memory
    {
        // Grows when needed and is reused, so a step allocates nothing.
        [ThreadStatic] private static float[]? _arena;

        private readonly Layer[] _layers;
        private readonly float* _answers;
        private readonly float* _gathered;

        public Memory(Layer[] layers, int places)
        {
            _layers = layers;
            var widths = 0;
            var widest = 0;
            foreach (var layer in layers)
                (widths, widest) = (widths + layer.Stride, Math.Max(widest, layer.Out));
            var scratch = MatrixProduct.ScratchLength(Math.Max(widest, Math.Max(Chunk, layers[0].In)));
            var length = 2L * places + scratch + (long)Chunk * (2 * widths + layers[0].In) + 64 / sizeof(float);
            if (_arena is null || _arena.Length < length)
                _arena = GC.AllocateUninitializedArray<float>(checked((int)length), pinned: true);
            // The array is pinned, so its address never changes. The kernels need a multiple of 64 bytes.
            fixed (float* start = _arena)
                Weights = (float*)(((nuint)start + 63) & ~(nuint)63);
            Gradient = Weights + places;
            Scratch = Gradient + places;
            _answers = Scratch + scratch;
            _gathered = _answers + 2 * (nint)Chunk * widths;
        }

        public float* Weights { get; init; }

        public float* Gradient { get; }

        public float* Scratch { get; }

        public float* Answers(int l) => _answers + (nint)Chunk * Before(l);

        public float* Deltas(int l) => _answers + (nint)Chunk * (Before(_layers.Length) + Before(l));

        public MatrixView Input(int l) => l == 0
            ? new MatrixView(_gathered, _layers[0].In, 1)
            : new MatrixView(Answers(l - 1), _layers[l - 1].Stride, 1);

        public void Gather(PatientBatch rows, int features)
        {
            var values = rows.Patients.SingleValues;
            for (var i = 0; i < rows.Count; i++)
                values.Slice(rows.RowAt(i) * features, features)
                    .CopyTo(new Span<float>(_gathered + (nint)i * features, features));
        }

        private int Before(int l)
        {
            var widths = 0;
            for (var i = 0; i < l; i++)
                widths += _layers[i].Stride;
            return widths;
        }
    }
}
