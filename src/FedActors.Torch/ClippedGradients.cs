//  The sum of clipped gradients
//      Some images -> the gradient of each, all at once -> add those of one patient -> clip -> round to a grid -> add.
//  Gradients: a convolution's gradient for one image is the product of the gradient of its output and the unfolded
//             input.
//            So no layer runs twice.
//  Exact:    each coordinate of a clipped gradient is rounded to a multiple of a power of two. Doubles add such numbers
//            without an error. So the sum does not depend on the order, and one patient changes it by at most the clip.
//  Alone:    a patient's gradient must not depend on the other images in the batch, not even in the last bit. All
//            batches have the same size, because libraries choose their method by size. The order of additions within a
//            method does not depend on values. So if an image in another place and with other neighbours gives the same
//            bits once, it always does. This is tried before the first sum. If it fails, each image is computed alone.
//  Source:   Goodfellow, "Efficient per-example gradient computations", 2015; Rochette et al. 2019 for convolutions.
//            src/FedActors.Core/Privacy/NormClipping.md for the clip.

using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using FedActors.Core.Privacy;
using static TorchSharp.torch;
using F = TorchSharp.torch.nn.functional;

namespace FedActors.Torch;

/// <summary>Adds the gradients of patients, each clipped.</summary>
internal sealed class ClippedGradients
{
    private const int MostImages = 64;
    private const long MostNumbers = 1 << 27;                                   // of the gradients in memory

    // Steps of the grid in one clip. Sums of 2^22 patients stay exact.
    private const double Fineness = 1L << 30;

    // By network and size of its images. The weights do not matter.
    private static readonly ConcurrentDictionary<string, bool> Tried = [];

    private readonly Network _network;
    private readonly int _length;

    /// <param name="images">Sizes of one image: channels, rows, columns.</param>
    public ClippedGradients(Network network, long[] images)
    {
        (_network, _length) = (network, network.Layout.Length);
        BatchSize = (int)Math.Clamp(MostNumbers / _length, 1, MostImages);
        if (BatchSize > 1 && !Tried.GetOrAdd($"{network.Plan} {string.Join('x', images)}", _ => IsEachAlone(images)))
            BatchSize = 1;
    }

    /// <summary>Images whose gradients are computed together.</summary>
    public int BatchSize { get; }

    /// <param name="patients">For each patient, the numbers of the images.</param>
    /// <param name="load">Returns the images with these numbers, and their labels.</param>
    /// <param name="onStep">Receives the number of finished patients.</param>
    public double[] Sum(
        int[][] patients, double clip, Func<int[], (Tensor Images, Tensor Labels)> load, Action<int> onStep)
    {
        var (sum, own, done) = (new double[_length], new double[_length], 0);
        // Rounding moves a coordinate by at most half a unit.
        var unit = Math.ScaleB(1, (int)Math.Ceiling(Math.Log2(clip))) / Fineness;
        var target = clip - Math.Sqrt(_length) * unit / 2;
        var images = patients.SelectMany((rows, patient) => rows.Select(row => (Row: row, Patient: patient))).ToArray();
        foreach (var batch in images.Chunk(BatchSize))
        {
            using var scope = NewDisposeScope();
            var (loaded, labels) = load([.. batch.Select(one => one.Row)]);
            var gradients = Of(loaded, labels).cpu();
            var numbers = MemoryMarshal.Cast<byte, float>(gradients.bytes);
            for (var i = 0; i < batch.Length; i++)
            {
                AddTo(own, numbers.Slice(i * _length, _length));
                var isLast = batch[i].Row == patients[batch[i].Patient][^1];
                if (!isLast)
                    continue;
                NormClipping.Clip(own, target);
                AddRounded(own, unit, sum);
                Array.Clear(own);
                onStep(++done);
            }
        }
        return sum;
    }

    /// <summary>The gradient of each image, one row each.</summary>
    /// <param name="images">At most <see cref="BatchSize"/>. Black images fill the rest of the batch.</param>
    internal Tensor Of(Tensor images, Tensor labels)
    {
        using var scope = NewDisposeScope();
        var missing = BatchSize - images.shape[0];
        if (missing > 0)
        {
            images = cat([images, zeros([missing, .. images.shape[1..]], device: images.device)]);
            labels = cat([labels, zeros(missing, device: labels.device)]);
        }
        var tape = new List<Network.Step>();
        var scores = _network.Score(images, tape: tape);
        var loss = F.binary_cross_entropy_with_logits(scores, labels, reduction: nn.Reduction.Sum);
        var slopes = autograd.grad([loss], [.. tape.Select(step => step.Output)]);
        using var quiet = no_grad();
        var all = empty([BatchSize, _length], device: images.device);
        foreach (var (step, slope) in tape.Zip(slopes))
        {
            var ((weight, bias), flat) = (GradientOf(step, slope), (long)BatchSize);
            Put(step.Weight, weight.reshape(flat, -1));
            if (step.Bias.Length > 0)
                Put(step.Bias, bias);
        }
        return all.MoveToOuterDisposeScope();

        void Put(string name, Tensor gradient)
        {
            var place = _network.Layout.Tensors.First(tensor => tensor.Name == name);
            all.narrow(1, place.Offset, place.Length).copy_(gradient);
        }
    }

    private static (Tensor Weight, Tensor Bias) GradientOf(Network.Step step, Tensor slope)
    {
        if (step.Kind == Network.StepKind.Linear)
            return (slope.unsqueeze(2) * step.Input.unsqueeze(1), slope);
        if (step.Kind == Network.StepKind.Norm)
            return ((slope * F.group_norm(step.Input, Network.GroupsOf(step.Input))).sum([2L, 3L]),
                slope.sum([2L, 3L]));
        // A view of the input: image, channel, row and column in the filter, row and column in the output.
        var border = step.Size / 2;
        var windows = F.pad(step.Input, [border, border, border, border])
            .unfold(2, step.Size, step.Stride).unfold(3, step.Size, step.Stride).permute(0, 1, 4, 5, 2, 3);
        // One image at a time, so that the copy of its windows stays in the processor's cache.
        var copy = empty(windows.shape[1..], device: slope.device);
        var (columns, slopes) = (copy.flatten(3).flatten(0, 2).t(), slope.flatten(2));
        var weight = empty([slope.shape[0], slope.shape[1], columns.shape[1]], device: slope.device);
        for (var image = 0; image < slope.shape[0]; image++)
        {
            copy.copy_(windows[image]);
            weight[image].addmm_(slopes[image], columns, beta: 0);
        }
        return (weight, slope.sum([2L, 3L]));
    }

    // Whether an image has the same gradient in the first and in each other place, with other neighbours.
    private bool IsEachAlone(long[] size)
    {
        using var scope = NewDisposeScope();
        using var random = new Generator(1, _network.All.device);
        var images = randn([BatchSize, .. size], device: _network.All.device, generator: random);
        var labels = ones(BatchSize, device: _network.All.device);
        var first = Of(images, labels);
        var order = arange(BatchSize, device: _network.All.device).roll(1 + BatchSize / 3);
        var moved = Of(images.index_select(0, order), labels);
        var others = Of(cat([images.narrow(0, 0, 1), -images.narrow(0, 1, BatchSize - 1)]), labels);
        return Same(first.index_select(0, order), moved) && Same(first[0], others[0]);

        static bool Same(Tensor one, Tensor other) => one.eq(other).all().item<bool>();
    }

    private static void AddTo(Span<double> sum, ReadOnlySpan<float> gradient)
    {
        for (var i = 0; i < sum.Length; i++)
            sum[i] += gradient[i];
    }

    private static void AddRounded(ReadOnlySpan<double> clipped, double unit, Span<double> sum)
    {
        // Adding and subtracting this number rounds to whole units.
        var rounder = 1.5 * (1L << 52) * unit;
        for (var i = 0; i < sum.Length; i++)
            sum[i] += clipped[i] + rounder - rounder;
    }
}
