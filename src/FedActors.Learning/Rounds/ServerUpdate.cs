using FedActors.Core.Quantization;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;

namespace FedActors.Learning.Rounds;

/// <summary>
/// The server update of federated learning: applies the aggregated update to the global model, for example with FedAvg,
/// FedAdam or dp-auto. Each hospital computes it itself, so the hub never sees the model. All arithmetic is in IEEE
/// double precision and in a fixed order, so that all hospitals get the same bytes. The optimiser works on one block at
/// a time, to avoid a copy of a large model in doubles. The running statistics of batch normalisation bypass it.
/// </summary>
/// <param name="optimizer">The server optimiser. It turns the mean update into the next weights.</param>
/// <param name="layout">The tensors of the model.</param>
internal sealed class ServerUpdate(IServerOptimizer optimizer, ModelLayout layout)
{
    private const int BlockSize = 1 << 13;

    // The initial value of each state vector of the optimiser, such as momentum. Each is as long as an update.
    private readonly double[] _initialState = optimizer.CreateInitialState(1);

    /// <summary>The length of a differentially private sum, which ends with the count of dropped patients.</summary>
    public int? NoisyLength { get; init; }

    /// <summary>Whether the strategy mixes coordinates, as a preconditioner does. It then gets the model as a single
    /// block.</summary>
    public bool NeedsWholeModel { get; init; }

    /// <summary>Reads the mean update from an index on, if the sum does not hold one number for each weight.</summary>
    public Action<int, Span<double>>? Unpack { get; init; }

    private ElementType Element => layout.Element;

    /// <summary>The model for the first round: these parameters, and the strategy's first state.</summary>
    public GlobalModel Start(GlobalModel parameters)
    {
        if (_initialState.Length == 0)
            return parameters;
        var content = new byte[checked(Element.Size() * (layout.Length + _initialState.Length * layout.Length))];
        parameters.As(layout).ParameterBytes().CopyTo(content);
        var block = new double[Math.Min(BlockSize, layout.Length)];
        for (var vector = 0; vector < _initialState.Length; vector++)
        {
            Array.Fill(block, _initialState[vector]);
            for (var start = 0; start < layout.Length; start += BlockSize)
            {
                var length = Math.Min(BlockSize, layout.Length - start);
                Element.Write(block.AsSpan(0, length), content.AsSpan(LocateState(vector, start, length)));
            }
        }
        return CreateModel(content);
    }

    /// <summary>The model after a round.</summary>
    /// <exception cref="ArgumentException">The model or the sum has another length than the layout.</exception>
    /// <exception cref="FaultException">FA-4004: the model is not finite, or is too large for any hospital to train on.
    /// </exception>
    public GlobalModel Advance(GlobalModel model, DecodedSum sum)
    {
        var sumFits = Unpack is not null || sum.Mean.Length == (NoisyLength ?? layout.Length);
        var modelFits = model.Length == layout.Length && model.StateLength == _initialState.Length * layout.Length;
        if (!sumFits || !modelFits)
            throw new ArgumentException(
                $"An update of {sum.Mean.Length} numbers does not fit a model of {model.Length} with a state of "
                    + $"{model.StateLength}.", nameof(sum));
        var content = sum.Buffers?.Rent(model.Bytes) ?? GC.AllocateUninitializedArray<byte>(model.Bytes);
        model.ToBytes().CopyTo(content);
        if (NeedsWholeModel)
        {
            UpdateWeights(first: 0, layout.Length, blockLength: layout.Length, sum, content);
            return CreateModel(content);
        }

        var statistics = sum.Statistics.AsSpan();
        foreach (var tensor in layout.Tensors)
        {
            if (!tensor.IsStatistic)
            {
                UpdateWeights(tensor.Offset, tensor.Length, Math.Min(BlockSize, tensor.Length), sum, content);
            }
            // With differential privacy, the sum has no statistics. They keep their values.
            else if (!sum.Statistics.IsEmpty)
            {
                UpdateStatistics(tensor, statistics[..tensor.Length], content);
                statistics = statistics[tensor.Length..];
            }
        }
        return CreateModel(content);
    }

    private void UpdateWeights(int first, int count, int blockLength, DecodedSum sum, Span<byte> content)
    {
        var readMean = Unpack ?? sum.Mean.Read;
        var weightBlock = new double[blockLength];
        var meanBlock = new double[blockLength];
        var stateBlock = new double[_initialState.Length * blockLength];
        for (var start = 0; start < count; start += blockLength)
        {
            var length = Math.Min(blockLength, count - start);
            var offset = first + start;
            var stored = content[Element.Locate(offset, length)];
            var weights = weightBlock.AsSpan(0, length);
            var mean = meanBlock.AsMemory(0, length);
            var state = stateBlock.AsSpan(0, _initialState.Length * length);
            Element.Read(stored, weights);
            readMean(offset, mean.Span);
            for (var vector = 0; vector < _initialState.Length; vector++)
                Element.Read(content[LocateState(vector, offset, length)], state.Slice(vector * length, length));

            var update = new AggregatedUpdate(mean, sum.TotalWeight, sum.Parties) { Offset = offset };
            optimizer.ApplyInPlace(weights, state, update);
            if (!ModelBound.Holds(weights, state))
                throw OptimizerChecks.CreateNotFiniteFault();

            Element.Write(weights, stored);
            for (var vector = 0; vector < _initialState.Length; vector++)
                Element.Write(state.Slice(vector * length, length), content[LocateState(vector, offset, length)]);
        }
    }

    private void UpdateStatistics(ModelTensor tensor, ReadOnlySpan<double> changes, Span<byte> content)
    {
        var stored = content[Element.Locate(tensor.Offset, tensor.Length)];
        var values = new double[tensor.Length];
        Element.Read(stored, values);
        // A hospital clamps its statistics to the same bound. Rounding must not carry them over it.
        for (var i = 0; i < values.Length; i++)
            values[i] = Math.Clamp(values[i] + changes[i], -ModelBound.Weight, ModelBound.Weight);
        Element.Write(values, stored);
    }

    private Range LocateState(int vector, int start, int length) =>
        Element.Locate(layout.Length + vector * layout.Length + start, length);

    private GlobalModel CreateModel(byte[] content) =>
        GlobalModel.Wrap(content, Digest.Of(content), layout.Length, Element);
}
