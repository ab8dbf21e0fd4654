//  The layout of a model
//      A model is one flat vector. The layout lists the tensors in the vector, one after another, without gaps.
//  Start:    a tensor starts as 0, or with uniform random numbers that have the tensor's standard deviation.
//            They are drawn in the order of the coordinates from SplitMix64 with the job's seed, so that all
//            hospitals get the same bits.

using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.InteropServices;
using FedActors.Core.Dictionaries;
using FedActors.Core.Quantization;
using FedActors.Protocol.Randomness;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Models;

/// <summary>
/// The structure of a model, as far as the rounds need it. It follows from the plan. Only the trainer knows
/// what the numbers mean.
/// </summary>
/// <param name="Tensors">In their order in the vector.</param>
/// <param name="Outcome">What the model predicts.</param>
/// <param name="Outputs">Count of numbers in one prediction.</param>
public sealed record ModelLayout(ImmutableArray<ModelTensor> Tensors, OutcomeKind Outcome, int Outputs)
{
    private const string Scalar = "scalar";

    /// <summary>The type of the stored numbers.</summary>
    public ElementType Element { get; init; } = ElementType.Float64;

    /// <summary>Count of numbers in the whole vector.</summary>
    public int Length => Tensors.Length == 0 ? 0 : checked(Tensors[^1].Offset + Tensors[^1].Length);

    /// <summary>How many of these numbers are running statistics.</summary>
    public int Statistics => Tensors.Where(tensor => tensor.IsStatistic).Sum(tensor => tensor.Length);

    /// <summary>The layout of a linear model: one tensor of weights, and one of biases unless it is a Cox model.
    /// </summary>
    /// <param name="classes">Counts only for <see cref="OutcomeKind.Class"/>.</param>
    public static ModelLayout Linear(OutcomeKind outcome, int features, int classes)
    {
        var hasClasses = outcome == OutcomeKind.Class;
        var outputs = hasClasses ? classes : 1;
        var length = checked(outputs * features);
        var weights =
            new ModelTensor("weights", 0, hasClasses ? [classes, features] : [features], length, IsRegularized: true);
        var biases = new ModelTensor(hasClasses ? "biases" : "bias", length, [outputs], outputs, IsRegularized: false);
        return new ModelLayout(
            outcome == OutcomeKind.Survival ? [weights] : [weights, biases], outcome, Math.Max(1, outputs));
    }

    /// <summary>The layout of a dense network. Each layer has weights [inputs, outputs] and biases.</summary>
    /// <param name="sizes">The number of inputs, then the number of neurons in each layer.</param>
    public static ModelLayout Dense(ImmutableArray<int> sizes, OutcomeKind outcome)
    {
        var tensors = ImmutableArray.CreateBuilder<ModelTensor>();
        var offset = 0;
        for (var layer = 1; layer < sizes.Length; layer++)
        {
            var inputs = sizes[layer - 1];
            var outputs = sizes[layer];
            var weights = checked(inputs * outputs);
            tensors.Add(new ModelTensor(
                $"layer{layer}.weights", offset, [inputs, outputs], weights, IsRegularized: true)
            {
                StartSpread = 1 / Math.Sqrt(inputs),
            });
            tensors.Add(new ModelTensor(
                $"layer{layer}.biases", checked(offset + weights), [outputs], outputs, IsRegularized: false));
            offset = checked(offset + weights + outputs);
        }
        return new ModelLayout(tensors.ToImmutable(), outcome, sizes[^1]);
    }

    /// <summary>A layout of any tensors.</summary>
    /// <param name="tensors">Name and sizes of each: <c>conv1.weight 16x1x3x3</c>. A tensor without
    /// dimensions has the sizes <c>scalar</c>.</param>
    /// <exception cref="FormatException">A line has another form.</exception>
    /// <exception cref="OverflowException">The model is too large.</exception>
    public static ModelLayout Parse(ImmutableArray<string> tensors, OutcomeKind outcome, int outputs)
    {
        var parsedTensors = ImmutableArray.CreateBuilder<ModelTensor>(tensors.Length);
        var offset = 0;
        foreach (var line in tensors)
        {
            var space = line.LastIndexOf(' ');
            var shape = ParseShape(line[(space + 1)..]);
            var length = shape.Aggregate(1, (product, size) => checked(product * size));
            if (space is < 1 or > NamePattern.MaxLength || length < 1)
                throw new FormatException($"'{line}' is not a tensor's name and sizes.");
            parsedTensors.Add(new ModelTensor(line[..space], offset, shape, length, IsRegularized: false));
            offset = checked(offset + length);
        }
        return new ModelLayout(parsedTensors.ToImmutable(), outcome, outputs);
    }

    /// <summary>The lines from which <see cref="Parse"/> makes the same tensors.</summary>
    public ImmutableArray<string> Lines =>
        [.. Tensors.Select(tensor => $"{tensor.Name} {FormatShape(tensor.Shape)}")];

    /// <summary>The same layout, in which the tensors with matching names are running statistics.</summary>
    /// <param name="patterns">As <see cref="ModelPlan.Statistics"/>.</param>
    public ModelLayout WithStatisticsMarked(ImmutableArray<string> patterns)
    {
        // A plan with more patterns is refused, but its layout may be needed before.
        var parsed = patterns.Take(NamePattern.MaxPatterns).Select(text => new NamePattern(text)).ToList();
        var marked = Tensors.Select(tensor => tensor with { IsStatistic = parsed.Exists(tensor.Matches) });
        return this with { Tensors = [.. marked] };
    }

    /// <summary>The names of some tensors: the first ten with weights, and the first ten with running statistics.
    /// </summary>
    public ImmutableArray<string> ListTensorNames(ImmutableArray<int> indexes)
    {
        const int MaxNamed = 10;
        var kinds = indexes.Select(index => Tensors[index]).GroupBy(tensor => tensor.IsStatistic);
        return [.. kinds.SelectMany(kind => kind.Take(MaxNamed)).Select(tensor => tensor.Name)];
    }

    /// <summary>The parameters at the start of training. They are uniform, because a normal draw needs a logarithm,
    /// whose last bits depend on the platform.</summary>
    /// <param name="seed">The job's seed.</param>
    public ImmutableArray<double> CreateInitialParameters(long seed)
    {
        var parameters = new double[Length];
        var source = new SplitMix64(unchecked((ulong)seed));
        foreach (var tensor in Tensors.Where(tensor => tensor.StartSpread > 0))
        {
            var limit = Math.Sqrt(3) * tensor.StartSpread;
            for (var i = 0; i < tensor.Length; i++)
                parameters[tensor.Offset + i] = limit * (2 * source.NextUniform() - 1);
        }
        return ImmutableCollectionsMarshal.AsImmutableArray(parameters);
    }

    private static ImmutableArray<int> ParseShape(string sizes) => sizes == Scalar
        ? []
        : [.. sizes.Split('x').Select(size => int.Parse(size, NumberStyles.None, CultureInfo.InvariantCulture))];

    private static string FormatShape(ImmutableArray<int> shape) => shape.IsEmpty ? Scalar : string.Join('x', shape);
}

/// <summary>A named part of a model's vector.</summary>
/// <param name="Name">The tensor's name in <c>model.json</c> and <c>model.safetensors</c>.</param>
/// <param name="Offset">Index of the tensor's first number in the vector.</param>
/// <param name="Shape">Row-major. The product is <paramref name="Length"/>.</param>
/// <param name="Length">Count of numbers in the tensor.</param>
/// <param name="IsRegularized">Whether the l2 penalty covers the tensor. It does not cover biases.</param>
public sealed record ModelTensor(string Name, int Offset, ImmutableArray<int> Shape, int Length, bool IsRegularized)
{
    /// <summary>
    /// Standard deviation of the tensor's numbers at the start of training. With 0 they are all 0.
    /// </summary>
    public double StartSpread { get; init; }

    /// <summary>Whether the hospitals measure the tensor instead of training it, as BatchNorm's running variance.
    /// </summary>
    public bool IsStatistic { get; init; }

    /// <summary>Whether the tensor's name fits a pattern, in which * stands for any text.</summary>
    public bool Matches(NamePattern pattern) => pattern.Matches(Name);
}
