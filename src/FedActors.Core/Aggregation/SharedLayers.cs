//  Local layers
//      Some layers of the model never leave a hospital. Each hospital keeps its own values for them. Only the other
//      layers are summed.
//  Source:   Arivazhagan et al., "Federated Learning with Personalization Layers" (FedPer), arXiv:1912.00818, algorithm
//            1.
//  Layout:   an update contains the shared layers' coordinates in the order of the tensors. In the global model, the
//            local layers always have their first values. Every hospital starts from them.

using FedActors.Core.Jobs;

namespace FedActors.Core.Aggregation;

/// <summary>Applies a strategy to the shared layers and does not change the local ones.</summary>
/// <param name="plan">Names the local layers.</param>
/// <param name="strategy">Updates the shared coordinates. Its state covers only these.</param>
public sealed class SharedLayers(TrainingPlan plan, ModelLayout layout, IAggregationStrategy strategy)
    : IAggregationStrategy
{
    /// <inheritdoc />
    public double[] FirstState(int parameters) => strategy.FirstState(plan.UpdateLength(layout));

    /// <inheritdoc />
    public double[] Next(ReadOnlySpan<double> parameters, Span<double> state, AggregatedUpdate sum)
    {
        var shared = new double[plan.UpdateLength(layout)];
        Gather(plan, layout, parameters, shared, local: false);
        shared = strategy.Next(shared, state, sum);
        var next = parameters.ToArray();
        Scatter(plan, layout, shared, next, local: false);
        return next;
    }

    /// <summary>Copies the shared or the local coordinates out of a whole vector.</summary>
    /// <param name="from">The same length as the model.</param>
    /// <param name="to">Overwritten. As long as these coordinates together.</param>
    public static void Gather(
        TrainingPlan plan, ModelLayout layout, ReadOnlySpan<double> from, Span<double> to, bool local)
    {
        foreach (var view in layout.Tensors)
        {
            if (plan.LocalLayers.Contains(view.Name) != local)
                continue;
            from.Slice(view.Offset, view.Length).CopyTo(to);
            to = to[view.Length..];
        }
    }

    /// <summary>
    /// The reverse of <see cref="Gather"/>. Does not change the other coordinates of <paramref name="to"/>.
    /// </summary>
    public static void Scatter(
        TrainingPlan plan, ModelLayout layout, ReadOnlySpan<double> from, Span<double> to, bool local)
    {
        foreach (var view in layout.Tensors)
        {
            if (plan.LocalLayers.Contains(view.Name) != local)
                continue;
            from[..view.Length].CopyTo(to[view.Offset..]);
            from = from[view.Length..];
        }
    }
}
