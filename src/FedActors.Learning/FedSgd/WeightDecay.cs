using System.Numerics.Tensors;
using FedActors.Learning.Plans;

namespace FedActors.Learning.FedSgd;

/// <summary>Adds weight decay to another strategy, in the two forms that PyTorch has.</summary>
/// <param name="shrinkage">The share by which the weights shrink before the step, as in AdamW (Loshchilov and Hutter,
/// ICLR 2019).</param>
/// <param name="penalty">The multiple of the weights that is added to the gradient, as in SGD.</param>
internal sealed class WeightDecay(IServerOptimizer optimizer, double shrinkage, double penalty)
    : IServerOptimizer
{
    /// <inheritdoc />
    public double[] CreateInitialState(int parameters) => optimizer.CreateInitialState(parameters);

    /// <inheritdoc />
    public double[] Apply(ReadOnlySpan<double> parameters, Span<double> state, AggregatedUpdate sum)
    {
        var update = new double[parameters.Length];
        var shrunk = new double[parameters.Length];
        TensorPrimitives.MultiplyAdd(parameters, -penalty, sum.Mean.Span, update);
        TensorPrimitives.Multiply(parameters, 1 - shrinkage, shrunk);
        return optimizer.Apply(shrunk, state, sum with { Mean = update });
    }
}
