//  Weights of a ResNet-18 that was trained with photographs
//      The default encoder is an ONNX file. This class arranges its weights for a network in PyTorch.
//  Names:    those of torchvision. But each convolution has a bias and no norm, and the last layer has one output.
//  Size:     the encoder has one block more than a ResNet-18, at its end. This block is left out.
//  Norms:    the encoder's batch norms multiply and shift each filter by fixed numbers. So they become part of the
//            filters, and the network has no running statistics.
//  Input:    the encoder expects blue, green, red from 0 to 255, less its own mean. The first filters are changed so
//            that they take red, green, blue in the usual scale of ImageNet.
//  Source:   onnx.proto3 of github.com/onnx/onnx for the numbers of the fields.

using System.Runtime.InteropServices;
using FedActors.Core.Quantization;
using FedActors.Learning.Models;
using FedActors.Tables.Inputs;
using Google.Protobuf;

namespace FedActors.Images;

/// <summary>Reads the weights of the ResNet-18 beside the program.</summary>
internal static class PretrainedWeights
{
    private const double Epsilon = 1e-5;                                        // of the encoder's norms

    private static readonly double[] Mean = [123.1516, 115.9029, 103.0626];     // red, green, blue

    /// <summary>The names and shapes of the network's tensors.</summary>
    public static ModelLayout Layout { get; } = CreateLayout();

    /// <summary>All weights in the order of <see cref="Layout"/>. The last layer is new: it has zeros.</summary>
    /// <param name="onnx">The encoder.</param>
    public static float[] Read(byte[] onnx)
    {
        var weights = new float[Layout.Length];
        var offsets = Layout.Tensors.ToDictionary(tensor => tensor.Name, tensor => tensor.Offset);
        foreach (var (convolution, layer) in ListConvolutions().Zip(ReadLayers(onnx)))
        {
            layer.Filters.CopyTo(weights, offsets[$"{convolution.Name}.weight"]);
            layer.Shifts.CopyTo(weights, offsets[$"{convolution.Name}.bias"]);
        }
        return weights;
    }

    /// <summary>The filters of each convolution with their norm, in the order of the file.</summary>
    internal static List<Layer> ReadLayers(byte[] onnx)
    {
        var graph = Fields(Fields(onnx)[7][0]);
        var tensors = graph[5].Select(Fields).ToDictionary(
            tensor => tensor[8][0].ToStringUtf8(),
            tensor => MemoryMarshal.Cast<byte, float>(tensor[4][0].Span).ToArray());
        var nodes = graph[1].Select(Fields).ToLookup(node => node[4][0].ToStringUtf8());
        var layers = nodes["Conv"].Zip(nodes["BatchNormalization"], FoldNorm).ToList();
        TakeDefaultColours(layers[0]);
        return layers;

        Layer FoldNorm(FieldsByNumber convolution, FieldsByNumber norm)
        {
            var layer = new Layer(CopyInput(convolution, 1), CopyInput(norm, 2));
            var scale = CopyInput(norm, 1);
            var mean = CopyInput(norm, 3);
            var variance = CopyInput(norm, 4);
            for (var filter = 0; filter < layer.Shifts.Length; filter++)
            {
                var factor = scale[filter] / Math.Sqrt(variance[filter] + Epsilon);
                layer.Shifts[filter] -= (float)(factor * mean[filter]);
                foreach (ref var weight in layer.GetFilter(filter))
                    weight *= (float)factor;
            }
            return layer;
        }

        float[] CopyInput(FieldsByNumber node, int input) => [.. tensors[node[1][input].ToStringUtf8()]];
    }

    private static ModelLayout CreateLayout()
    {
        List<string> tensors = [];
        foreach (var (name, outputs, inputs, size) in ListConvolutions())
            tensors.AddRange($"{name}.weight {outputs}x{inputs}x{size}x{size}", $"{name}.bias {outputs}");
        var layout = ModelLayout.Parse([.. tensors, "fc.weight 1x512", "fc.bias 1"], OutcomeKind.Binary, 1);
        return layout with { Element = ElementType.Float32 };
    }

    // The encoder's filters have no names. They stand in this order: the shortcut of a block comes first.
    private static IEnumerable<Convolution> ListConvolutions()
    {
        yield return new Convolution("conv1", 64, 3, 7);
        var inputs = 64;
        for (var stage = 1; stage <= 4; stage++)
        {
            var width = 32 << stage;
            for (var block = 0; block < 2; block++)
            {
                var name = $"layer{stage}.{block}";
                if (inputs != width)
                    yield return new Convolution($"{name}.downsample.0", width, inputs, 1);
                yield return new Convolution($"{name}.conv1", width, inputs, 3);
                yield return new Convolution($"{name}.conv2", width, width, 3);
                inputs = width;
            }
        }
    }

    private static void TakeDefaultColours(Layer first)
    {
        for (var filter = 0; filter < first.Shifts.Length; filter++)
            first.Shifts[filter] += TakeDefaultColours(first.GetFilter(filter));
    }

    // Changes a filter for blue, green, red into one for red, green, blue. Returns what its bias gains.
    private static float TakeDefaultColours(Span<float> filter)
    {
        var size = filter.Length / 3;
        var old = filter.ToArray();
        var bias = 0.0;
        for (var channel = 0; channel < 3; channel++)
        {
            for (var i = 0; i < size; i++)
            {
                var weight = old[(2 - channel) * size + i];
                filter[channel * size + i] = 255 * PixelScale.ImageNet.StandardDeviation[channel] * weight;
                bias += (255 * PixelScale.ImageNet.Mean[channel] - Mean[channel]) * weight;
            }
        }
        return (float)bias;
    }

    // The fields of a message that are texts, bytes or messages, by number.
    private static FieldsByNumber Fields(ByteString message) => Fields(message.ToByteArray());

    private static FieldsByNumber Fields(byte[] message)
    {
        var fields = new FieldsByNumber();
        var input = new CodedInputStream(message);
        for (uint tag; (tag = input.ReadTag()) != 0;)
        {
            if (WireFormat.GetTagWireType(tag) != WireFormat.WireType.LengthDelimited)
            {
                input.SkipLastField();
                continue;
            }
            var number = WireFormat.GetTagFieldNumber(tag);
            if (!fields.TryGetValue(number, out var values))
                fields[number] = values = [];
            values.Add(input.ReadBytes());
        }
        return fields;
    }

    /// <summary>The filters of a convolution, one after another, and the bias of each.</summary>
    internal sealed record Layer(float[] Filters, float[] Shifts)
    {
        public Span<float> GetFilter(int filter)
        {
            var length = Filters.Length / Shifts.Length;
            return Filters.AsSpan(filter * length, length);
        }
    }

    private sealed record Convolution(string Name, int Outputs, int Inputs, int Size);

    private sealed class FieldsByNumber : Dictionary<int, List<ByteString>>;
}
