//  The networks that a job can declare
//      cnn:       for each width: convolution 3 x 3, norm, ReLU, maximum of 2 x 2. Then the mean over the image.
//      resnet-18: He, Zhang, Ren, Sun, "Deep residual learning", CVPR 2016, with the layers of torchvision.
//      Both end with one linear output, whose sigmoid is the probability.
//  Weights:  one flat vector, as the federation sends it. The tensors of the layers are parts of its memory.
//  GPU:      convolutions run in bfloat16 there. Weights, norms and losses stay in single precision.

using System.Collections.Immutable;
using System.Runtime.InteropServices;
using FedActors.Core.Jobs;
using static TorchSharp.torch;
using F = TorchSharp.torch.nn.functional;

namespace FedActors.Torch;

/// <summary>A network with its weights.</summary>
internal sealed class Network : IDisposable
{
    private const int MostGroups = 8;

    private readonly Dictionary<string, Tensor> _weights = [];
    private readonly bool _isMixed;

    /// <param name="layout">Its tensors may stand in any order.</param>
    /// <param name="numbers">All weights, in the layout's type.</param>
    public Network(NetworkPlan plan, ModelLayout layout, ReadOnlySpan<byte> numbers, Device device)
    {
        (Plan, Layout, _isMixed) = (plan, layout, device.type == TorchSharp.DeviceType.CUDA);
        using var read = layout.Element == ElementType.Float64
            ? tensor(MemoryMarshal.Cast<byte, double>(numbers).ToArray())
            : tensor(MemoryMarshal.Cast<byte, float>(numbers).ToArray());
        All = read.to(ScalarType.Float32, device, copy: true).DetachFromDisposeScope();
        foreach (var one in layout.Tensors)
        {
            using var part = All.narrow(0, one.Offset, one.Length);
            var own = part.view([.. one.Shape.Select(size => (long)size)]).detach().DetachFromDisposeScope();
            _weights[one.Name] = own.requires_grad_(!one.Name.Contains(".running_", StringComparison.Ordinal));
        }
        Trained = [.. layout.Tensors.Where(one => _weights[one.Name].requires_grad)];
    }

    public NetworkPlan Plan { get; }

    public ModelLayout Layout { get; }

    /// <summary>All weights, one after another.</summary>
    public Tensor All { get; }

    /// <summary>The tensors that gradients change. The others are running means and variances.</summary>
    public ImmutableArray<ModelTensor> Trained { get; }

    public Tensor this[string name] => _weights[name];

    /// <summary>All weights in the layout's type.</summary>
    public byte[] ToBytes()
    {
        using var scope = NewDisposeScope();
        return All.to(Layout.Element == ElementType.Float64 ? ScalarType.Float64 : ScalarType.Float32).cpu()
            .bytes.ToArray();
    }

    /// <summary>The score of each image. Its sigmoid is the probability.</summary>
    /// <param name="images">Images, channels, rows, columns.</param>
    /// <param name="isTraining">Whether norm = batch looks at these images, and not at its running means.</param>
    /// <param name="tape">Receives what each layer with weights did; null if nobody asks.</param>
    public Tensor Score(Tensor images, bool isTraining = false, List<Step>? tape = null)
    {
        var features = Maps(images, isTraining, tape).mean([2, 3]);
        var score = F.linear(features, _weights["fc.weight"], _weights["fc.bias"]);
        tape?.Add(new Step(StepKind.Linear, "fc.weight", "fc.bias", features, score));
        return score.squeeze(1);
    }

    /// <summary>What the network found in each part of an image. The last layer gets the means.</summary>
    /// <returns>Images, filters, rows, columns.</returns>
    /// <inheritdoc cref="Score"/>
    public Tensor Maps(Tensor images, bool isTraining = false, List<Step>? tape = null)
    {
        var x = images;
        if (Plan.Kind == NetworkKind.Cnn)
        {
            for (var i = 1; i <= Plan.Widths.Length; i++)
                x = F.max_pool2d(F.relu(Layer(x, $"conv{i}", $"bn{i}", 3, 1)), 2);
        }
        else
        {
            x = F.max_pool2d(F.relu(Layer(x, "conv1", "bn1", 7, 2)), 3, 2, 1);
            for (var stage = 1; stage <= 4; stage++)
                x = Block(Block(x, $"layer{stage}.0.", stage == 1 ? 1 : 2), $"layer{stage}.1.", 1);
        }
        return x;

        Tensor Block(Tensor x, string name, int stride)
        {
            var y = F.relu(Layer(x, name + "conv1", name + "bn1", 3, stride));
            y = Layer(y, name + "conv2", name + "bn2", 3, 1);
            return F.relu(y + (stride == 1 ? x : Layer(x, name + "downsample.0", name + "downsample.1", 1, stride)));
        }

        Tensor Layer(Tensor x, string filters, string norm, int size, int stride)
        {
            var bias = Plan.Norm == NetworkNorm.None ? filters + ".bias" : "";
            var (weight, shift) = (_weights[filters + ".weight"], bias.Length > 0 ? _weights[bias] : null);
            var y = _isMixed
                ? F.conv2d(x.to(ScalarType.BFloat16), weight.to(ScalarType.BFloat16), shift?.to(ScalarType.BFloat16),
                    [stride, stride], [size / 2, size / 2]).to(ScalarType.Float32)
                : F.conv2d(x, weight, shift, [stride, stride], [size / 2, size / 2]);
            tape?.Add(new Step(StepKind.Convolution, filters + ".weight", bias, x, y) { Size = size, Stride = stride });
            if (Plan.Norm == NetworkNorm.None)
                return y;
            if (Plan.Norm == NetworkNorm.Batch)
                return F.batch_norm(y, _weights[norm + ".running_mean"], _weights[norm + ".running_var"],
                    _weights[norm + ".weight"], _weights[norm + ".bias"], isTraining);
            var normed = F.group_norm(y, GroupsOf(y), _weights[norm + ".weight"], _weights[norm + ".bias"]);
            tape?.Add(new Step(StepKind.Norm, norm + ".weight", norm + ".bias", y, normed));
            return normed;
        }
    }

    public void Dispose()
    {
        foreach (var weight in _weights.Values)
            weight.Dispose();
        All.Dispose();
    }

    /// <summary>The number of groups into which a norm divides the filters of a layer.</summary>
    internal static long GroupsOf(Tensor x)
    {
        var groups = MostGroups;
        while (x.shape[1] % groups > 0)
            groups /= 2;
        return groups;
    }

    internal enum StepKind { Convolution, Norm, Linear }

    /// <summary>What one layer did with some images.</summary>
    /// <param name="Bias">Empty if the layer has none.</param>
    internal sealed record Step(StepKind Kind, string Weight, string Bias, Tensor Input, Tensor Output)
    {
        public int Size { get; init; }

        public int Stride { get; init; }
    }
}
