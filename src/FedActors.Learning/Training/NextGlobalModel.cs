using FedActors.Core.VectorCodes;
using FedActors.Learning.Models;
using FedActors.Learning.Optimisers;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Learning.Training;

/// <summary>
/// Calculates the next model from a round's model and its opened sum. Each hospital calculates this model itself,
/// and the hub never sees it. All steps are in IEEE double precision, element by element, so that all hospitals
/// get the same bytes. The strategy sees one block at a time, because a large model has no room for a copy in doubles.
/// It never sees running statistics.
/// </summary>
/// <param name="strategy">Turns the mean update of the weights into the next weights.</param>
/// <param name="layout">The tensors of the model.</param>
public sealed class NextGlobalModel(IAggregationStrategy strategy, ModelLayout layout)
{
    private const int Block = 1 << 13;

    // One number for each vector in the strategy's state. Each vector is as long as an update.
    private readonly double[] _firstState = strategy.FirstState(1);

    // A sum with noise ends with the count of dropped patients.
    private int? NoisyLength { get; init; }

    private ElementType Element => layout.Element;

    /// <summary>The calculation for a job.</summary>
    public static NextGlobalModel For(TrainingJob job)
    {
        var strategy = job.Steps.CreateStrategy();
        if (job.Privacy.IsDistributed)
            strategy = new NoisyGradientStep(job, strategy);
        return new NextGlobalModel(strategy, job.Model.Layout) { NoisyLength = job.Noise?.Dimension };
    }

    /// <summary>The model for the first round: these parameters, and the strategy's first state.</summary>
    public GlobalModel Start(GlobalModel parameters)
    {
        if (_firstState.Length == 0)
            return parameters;
        var content = new byte[checked(Element.Size() * (layout.Length + _firstState.Length * layout.Length))];
        parameters.As(layout).ParameterBytes().CopyTo(content);
        var block = new double[Math.Min(Block, layout.Length)];
        for (var vector = 0; vector < _firstState.Length; vector++)
        {
            Array.Fill(block, _firstState[vector]);
            for (var at = 0; at < layout.Length; at += Block)
            {
                var length = Math.Min(Block, layout.Length - at);
                Element.Write(block.AsSpan(0, length), content.AsSpan(LocateState(vector, at, length)));
            }
        }
        return Seal(content);
    }

    /// <summary>The model after a round.</summary>
    /// <exception cref="ArgumentException">The model or the sum has another length than the layout.</exception>
    /// <exception cref="FaultException">FA-4004: the model is not finite, or is too large for any hospital to train on.
    /// </exception>
    public GlobalModel Advance(GlobalModel model, DecodedSum sum)
    {
        if (sum.Mean.Length != (NoisyLength ?? layout.Length) || model.Length != layout.Length
            || model.StateLength != _firstState.Length * layout.Length)
            throw new ArgumentException(
                $"An update of {sum.Mean.Length} numbers does not fit a model of {model.Length} with a state of "
                    + $"{model.StateLength}.", nameof(sum));
        var content = sum.Buffers?.Rent(model.Bytes) ?? GC.AllocateUninitializedArray<byte>(model.Bytes);
        model.ToBytes().CopyTo(content);
        var statistics = sum.Statistics.AsSpan();
        foreach (var tensor in layout.Tensors)
        {
            if (!tensor.IsStatistic)
            {
                MoveWeights(tensor, sum, content);
            }
            // With noise, the sum has no statistics. They keep their values.
            else if (!sum.Statistics.IsEmpty)
            {
                MoveStatistics(tensor, statistics[..tensor.Length], content);
                statistics = statistics[tensor.Length..];
            }
        }
        return Seal(content);
    }

    private void MoveWeights(ModelTensor tensor, DecodedSum sum, Span<byte> content)
    {
        var start = tensor.Offset;
        var longest = Math.Min(Block, tensor.Length);
        var weightBlock = new double[longest];
        var meanBlock = new double[longest];
        var stateBlock = new double[_firstState.Length * longest];
        for (var at = 0; at < tensor.Length; at += Block)
        {
            var length = Math.Min(Block, tensor.Length - at);
            var stored = content[Element.Locate(tensor.Offset + at, length)];
            var weights = weightBlock.AsSpan(0, length);
            var mean = meanBlock.AsMemory(0, length);
            var state = stateBlock.AsSpan(0, _firstState.Length * length);
            Element.Read(stored, weights);
            sum.Mean.Read(start + at, mean.Span);
            for (var vector = 0; vector < _firstState.Length; vector++)
                Element.Read(content[LocateState(vector, start + at, length)], state.Slice(vector * length, length));

            var update = new AggregatedUpdate(mean, sum.TotalWeight, sum.Parties) { Offset = tensor.Offset + at };
            strategy.Move(weights, state, update);
            if (!ModelBound.Holds(weights, state))
                throw NextModel.NotFinite();

            Element.Write(weights, stored);
            for (var vector = 0; vector < _firstState.Length; vector++)
                Element.Write(state.Slice(vector * length, length), content[LocateState(vector, start + at, length)]);
        }
    }

    private void MoveStatistics(ModelTensor tensor, ReadOnlySpan<double> changes, Span<byte> content)
    {
        var stored = content[Element.Locate(tensor.Offset, tensor.Length)];
        var values = new double[tensor.Length];
        Element.Read(stored, values);
        // A hospital cuts its statistics to the same bound. Rounding must not carry them over it.
        for (var i = 0; i < values.Length; i++)
            values[i] = Math.Clamp(values[i] + changes[i], -ModelBound.Weight, ModelBound.Weight);
        Element.Write(values, stored);
    }

    private Range LocateState(int vector, int at, int length) =>
        Element.Locate(layout.Length + vector * layout.Length + at, length);

    private GlobalModel Seal(byte[] content) =>
        GlobalModel.Own(content, Digest.Of(content), layout.Length, Element);
}
