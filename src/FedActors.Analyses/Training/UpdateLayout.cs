using System.Collections.Immutable;
using System.Runtime.CompilerServices;

namespace FedActors.Analyses.Training;

/// <summary>
/// The tensors of an update: those of the model, in its order, without the layers that stay at the hospitals.
/// </summary>
public sealed class UpdateLayout
{
    // Every hospital asks for the layout in every round. A plan never changes.
    private static readonly ConditionalWeakTable<JobPlan, UpdateLayout> Known = [];

    /// <param name="model">The model's layout.</param>
    /// <param name="localLayers">The names of the tensors that stay at the hospitals.</param>
    public UpdateLayout(ModelLayout model, ImmutableArray<string> localLayers)
    {
        Model = model;
        Shared = LineUp(model.Tensors.Where(tensor => !localLayers.Contains(tensor.Name)));
        Local = LineUp(model.Tensors.Where(tensor => localLayers.Contains(tensor.Name)));
        Length = Shared.Sum(part => part.Tensor.Length);
        Statistics = Shared.Where(part => part.Tensor.IsStatistic).Sum(part => part.Tensor.Length);
    }

    /// <summary>The model's layout.</summary>
    public ModelLayout Model { get; }

    /// <summary>The tensors of an update.</summary>
    public ImmutableArray<PlacedTensor> Shared { get; }

    /// <summary>The other tensors, with their places in a hospital's own values.</summary>
    public ImmutableArray<PlacedTensor> Local { get; }

    /// <summary>The count of numbers in an update.</summary>
    public int Length { get; }

    /// <summary>How many of these numbers are running statistics.</summary>
    public int Statistics { get; }

    /// <summary>The layout of the updates of a job that trains a model.</summary>
    public static UpdateLayout For(JobPlan plan) =>
        Known.GetValue(plan, unknown => new UpdateLayout(unknown.Model.Layout, unknown.Training.LocalLayers));

    /// <summary>Sets the changes of all running statistics to 0.</summary>
    /// <param name="update">Length <see cref="Length"/>.</param>
    public void ClearStatistics(Span<double> update)
    {
        foreach (var (tensor, at) in Shared.Where(part => part.Tensor.IsStatistic))
            update.Slice(at, tensor.Length).Clear();
    }

    /// <summary>The names of some tensors of <see cref="Shared"/>: the first ten with weights, and the first ten with
    /// running statistics.</summary>
    public ImmutableArray<string> NameTensors(ImmutableArray<int> indexes)
    {
        const int MostNamed = 10;
        var kinds = indexes.Select(index => Shared[index].Tensor).GroupBy(tensor => tensor.IsStatistic);
        return [.. kinds.SelectMany(kind => kind.Take(MostNamed)).Select(tensor => tensor.Name)];
    }

    private static ImmutableArray<PlacedTensor> LineUp(IEnumerable<ModelTensor> tensors)
    {
        var placed = ImmutableArray.CreateBuilder<PlacedTensor>();
        var at = 0;
        foreach (var tensor in tensors)
        {
            placed.Add(new PlacedTensor(tensor, at));
            at += tensor.Length;
        }
        return placed.ToImmutable();
    }
}

/// <summary>A tensor of the model in a vector that has only some of the model's tensors.</summary>
/// <param name="Tensor">Its offset is its place in the model.</param>
/// <param name="At">The index of its first number in the shorter vector.</param>
public sealed record PlacedTensor(ModelTensor Tensor, int At);
