//  A network for images
//      A job declares it, and no code travels. The federation needs only the names and sizes of its tensors, and the
//      weights that training starts from. The program FedActors.Torch knows the rest.
//  Names:    those of PyTorch's torchvision.
//  Start:    normal numbers of variance 2 / inputs (He et al. 2015), drawn from SplitMix64 with the job's seed.

using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace FedActors.Core.Jobs;

/// <summary>The networks that a job can declare.</summary>
public enum NetworkKind { Cnn = 1, ResNet18 = 2 }

/// <summary>How a network keeps its numbers in a good range.</summary>
public enum NetworkNorm { Group = 1, Batch = 2, None = 3 }

/// <summary>How the learning rate changes from the first round to the last.</summary>
public enum RateSchedule { Constant = 1, Cosine = 2 }

/// <summary>What a job says about a network for images.</summary>
public sealed record NetworkPlan(
    [Setting("cnn, resnet-18: width and height of the images in the network, in pixels.",
        Minimum = 16, Maximum = 1024)]
    int ImageSize = 64,
    [Setting("cnn, resnet-18: whether the network sees colours or only greys.")] bool Colours = true,
    [Setting("cnn, resnet-18: group, batch or none. batch looks at all images of a step together, so it does not work "
        + "with noise. none is for pretrained weights.")]
    NetworkNorm Norm = NetworkNorm.Group,
    [Setting("cnn, resnet-18: constant, or cosine: the learning rate falls slowly to almost 0 in the last round.")]
    RateSchedule Schedule = RateSchedule.Cosine)
{
    /// <summary>The steps that suit most networks without noise: how many a hospital takes in a round, with how many
    /// images, and how long they are.</summary>
    public const int UsualSteps = 40, UsualBatch = 32;

    /// <inheritdoc cref="UsualSteps"/>
    public const double UsualRate = 0.001;

    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        // A program must not ignore a setting of a newer version.
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        Converters = { new JsonStringEnumConverter(allowIntegerValues: false) },
    };

    public NetworkKind Kind { get; init; } = NetworkKind.Cnn;

    // With other numbers, oneDNN 3 in libtorch 2.10 reads memory that nobody wrote, and returns wrong gradients.
    [Setting("cnn only: the filters of each layer, multiples of 16. Each layer halves the image.",
        Minimum = 16, Maximum = 2048)]
    public ImmutableArray<int> Widths { get; init; } = [32, 64, 128];

    [Setting("cnn, resnet-18: random changes of the images in each step, any of mirror, turn, shift and light.")]
    public ImmutableArray<string> Augmentation { get; init; } = ["shift"];

    [Setting("cnn, resnet-18: the middle of the greys that the network sees, for DICOM and for images with 16 bits. "
        + "Give it with window-width.", Example = "-600", Minimum = -1e6, Maximum = 1e6)]
    public double? WindowCentre { get; init; }

    [Setting("cnn, resnet-18: the range of these greys. Left out: each image's own window.",
        Example = "1500", Minimum = 1, Maximum = 1e6)]
    public double? WindowWidth { get; init; }

    /// <summary>The accepted values of <see cref="Augmentation"/>.</summary>
    public static ImmutableArray<string> Augmentations { get; } = ["mirror", "turn", "shift", "light"];

    /// <summary>Number of channels of an image.</summary>
    [JsonIgnore]
    public int Channels => Colours ? 3 : 1;

    /// <exception cref="JsonException">The text does not describe a network.</exception>
    public static NetworkPlan Parse(string json) => JsonSerializer.Deserialize<NetworkPlan>(json, Json)
        ?? throw new JsonException("The network is null.");

    /// <summary>As <see cref="ModelPlan.Network"/>.</summary>
    public override string ToString() => JsonSerializer.Serialize(this, Json);

    /// <summary>As <see cref="ModelPlan.Tensors"/>.</summary>
    [JsonIgnore]
    public ImmutableArray<string> Tensors
    {
        get
        {
            var all = ImmutableArray.CreateBuilder<string>();
            if (Kind == NetworkKind.ResNet18)
            {
                Layer("conv1", "bn1", 64, Channels, 7);
                var before = 64;
                for (var stage = 1; stage <= 4; stage++)
                {
                    for (var block = 0; block < 2; block++)
                    {
                        var (name, width) = ($"layer{stage}.{block}.", 32 << stage);
                        Layer(name + "conv1", name + "bn1", width, before, 3);
                        Layer(name + "conv2", name + "bn2", width, width, 3);
                        if (before != width)
                            Layer(name + "downsample.0", name + "downsample.1", width, before, 1);
                        before = width;
                    }
                }
                Last(before);
                return all.ToImmutable();
            }
            var inputs = Channels;
            foreach (var (i, width) in Widths.Index())
            {
                Layer($"conv{i + 1}", $"bn{i + 1}", width, inputs, 3);
                inputs = width;
            }
            Last(inputs);
            return all.ToImmutable();

            void Layer(string filters, string norm, int width, int inputs, int size)
            {
                all.Add($"{filters}.weight {width}x{inputs}x{size}x{size}");
                if (Norm == NetworkNorm.None)
                {
                    all.Add($"{filters}.bias {width}");
                    return;
                }
                all.AddRange($"{norm}.weight {width}", $"{norm}.bias {width}");
                if (Norm == NetworkNorm.Batch)
                    all.AddRange($"{norm}.running_mean {width}", $"{norm}.running_var {width}");
            }

            void Last(int inputs) => all.AddRange($"fc.weight 1x{inputs}", "fc.bias 1");
        }
    }

    /// <summary>The same layout with the numbers that training starts from, if no file gives them.</summary>
    internal static ModelLayout Started(ModelLayout layout) => layout with
    {
        Tensors =
        [
            .. layout.Tensors.Select(tensor => tensor.Shape.Length > 1
                ? tensor with { StartSpread = Math.Sqrt(2.0 * tensor.Shape[0] / tensor.Length) }
                : tensor.Name.EndsWith(".weight", StringComparison.Ordinal)
                    || tensor.Name.EndsWith(".running_var", StringComparison.Ordinal)
                ? tensor with { StartMean = 1 }
                : tensor),
        ],
    };
}
