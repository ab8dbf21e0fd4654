using System.Numerics.Tensors;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;

namespace FedActors.Core.Aggregation;

/// <summary>
/// Calculates the next model from a round's model and its opened sum. The hub commits this model, and each hospital
/// calculates it again before it trains on it. All steps are in IEEE double precision, element by element, so that both
/// get the same bytes.
/// </summary>
public static class NextGlobalModel
{
    /// <summary>The model for the first round.</summary>
    public static GlobalModel First(
        IAggregationStrategy strategy, ReadOnlySpan<double> parameters, ElementType element = ElementType.Float64) =>
        GlobalModel.Of(parameters, strategy.FirstState(parameters.Length), element);

    /// <param name="isOfPrograms">Whether programs of the hospitals train the model.</param>
    /// <exception cref="FaultException">FA-4004: the model is not finite, or is too large for any hospital to train on.
    /// </exception>
    public static GlobalModel Of(
        IAggregationStrategy strategy, GlobalModel model, DecodedSum sum, bool isOfPrograms = false)
    {
        // The model would not change, so the next round would fail in the same way.
        if (sum.Failed == sum.Parties)
            throw new FaultException(ExitCode.Failed,
                isOfPrograms ? Divergence.OfPrograms : Divergence.Fault("Training diverged at all hospitals."));
        // The last value of the mean is the training loss. The strategy gets the values before it.
        var update = new AggregatedUpdate(sum.Mean.AsMemory()[..^1], sum.TotalWeight, sum.Parties);
        if (strategy is FedAvg)
            return Add(model, update.Mean.Span);
        var state = model.State.ToArray();
        var next = strategy.Next(model.Parameters, state, update);
        if (!ModelBound.Holds(next, state))
            throw NextModel.NotFinite();
        return GlobalModel.Of(next, state, model.Element);
    }

    // FedAvg, block by block. A model of a gigabyte has no room for several copies.
    private static GlobalModel Add(GlobalModel model, ReadOnlySpan<double> mean)
    {
        const int Block = 1 << 16;
        if (mean.Length != model.Length)
            throw new ArgumentException(
                $"The update has {mean.Length} numbers, and the model {model.Length}.", nameof(mean));
        var (size, before) = (model.Element.Size(), model.ParameterBytes());
        var (content, block) = (new byte[before.Length], new double[Math.Min(Block, mean.Length)]);
        for (var at = 0; at < mean.Length; at += Block)
        {
            var numbers = block.AsSpan(0, Math.Min(Block, mean.Length - at));
            model.Element.Read(before.Span.Slice(size * at, size * numbers.Length), numbers);
            TensorPrimitives.Add(numbers, mean.Slice(at, numbers.Length), numbers);
            if (!ModelBound.Holds(numbers, []))
                throw NextModel.NotFinite();
            model.Element.Write(numbers, content.AsSpan(size * at));
        }
        return new GlobalModel(Digest.Of(content), content, mean.Length, model.Element);
    }
}
