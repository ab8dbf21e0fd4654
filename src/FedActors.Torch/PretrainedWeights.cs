//  Weights of a ResNet-18 that was trained with photographs
//      The encoder of FedActors.Images is an ONNX file. This class turns its weights into a safetensors file for
//      model { kind = resnet-18, norm = none }.
//  Size:     the encoder has one block more than a ResNet-18, at its end. This block is left out.
//  Norms:    the encoder's batch norms multiply and shift each filter by fixed numbers. So they become part of the
//            filters, and each image is computed alone, as noise for patients needs it.
//  Input:    the encoder expects blue, green, red from 0 to 255, less its own mean. The first filters are changed so
//            that they take what all networks here take.
//  Source:   onnx.proto3 of github.com/onnx/onnx for the numbers of the fields.

using System.Runtime.InteropServices;
using FedActors.Core.Jobs;
using Google.Protobuf;

namespace FedActors.Torch;

/// <summary>Reads the weights of the ResNet-18 beside the program.</summary>
internal static class PretrainedWeights
{
    private const double Epsilon = 1e-5;                                        // of the encoder's norms

    private static readonly double[] Mean = [123.1516, 115.9029, 103.0626];     // red, green, blue

    /// <param name="onnx">The encoder.</param>
    /// <returns>The network, and all of its weights in its order. The last layer is new: it starts with
    /// zeros.</returns>
    public static (NetworkPlan Plan, float[] Weights) Read(byte[] onnx)
    {
        var plan = new NetworkPlan(Norm: NetworkNorm.None) { Kind = NetworkKind.ResNet18 };
        var layout = ModelLayout.Of(plan.Tensors, OutcomeKind.Binary, 1);
        var weights = new float[layout.Length];
        // The encoder's filters have no names. They stand in the order of the layers, but the shortcut of a block comes
        // first.
        var names = layout.Tensors.Where(tensor => tensor.Shape.Length == 4)
            .Select(tensor => tensor.Name[..^".weight".Length])
            .GroupBy(name => name.StartsWith("layer", StringComparison.Ordinal) ? name[.."layer1.0".Length] : name)
            .SelectMany(
                block => block.OrderByDescending(name => name.Contains("downsample", StringComparison.Ordinal)));
        foreach (var (name, (filters, shifts)) in names.Zip(LayersOf(onnx)))
        {
            filters.CopyTo(weights, layout.Tensors.First(tensor => tensor.Name == name + ".weight").Offset);
            shifts.CopyTo(weights, layout.Tensors.First(tensor => tensor.Name == name + ".bias").Offset);
        }
        return (plan, weights);
    }

    /// <summary>The filters of each convolution with their norm, in the order of the file.</summary>
    internal static IEnumerable<(float[] Filters, float[] Shifts)> LayersOf(byte[] onnx)
    {
        var graph = Fields(Fields(onnx)[7][0]);
        var tensors = graph[5].Select(Fields).ToDictionary(
            tensor => tensor[8][0].ToStringUtf8(),
            tensor => MemoryMarshal.Cast<byte, float>(tensor[4][0].Span).ToArray());
        var nodes = graph[1].Select(Fields).Select(node => (Kind: node[4][0].ToStringUtf8(), Inputs: node[1])).ToList();
        var isFirst = true;
        foreach (var (layer, norm) in nodes.Where(node => node.Kind == "Conv")
            .Zip(nodes.Where(node => node.Kind == "BatchNormalization")))
        {
            float[] filters = [.. Numbers(layer, 1)], shifts = [.. Numbers(norm, 2)];
            var (scale, mean, variance) = (Numbers(norm, 1), Numbers(norm, 3), Numbers(norm, 4));
            foreach (var (filter, weights) in filters.Chunk(filters.Length / shifts.Length).Index())
            {
                var factor = scale[filter] / Math.Sqrt(variance[filter] + Epsilon);
                shifts[filter] -= (float)(factor * mean[filter]);
                for (var i = 0; i < weights.Length; i++)
                    weights[i] *= (float)factor;
                if (isFirst)
                    shifts[filter] += TakeColours(weights);
                weights.CopyTo(filters, filter * weights.Length);
            }
            isFirst = false;
            yield return (filters, shifts);
        }

        float[] Numbers((string Kind, List<ByteString> Inputs) node, int input) =>
            tensors[node.Inputs[input].ToStringUtf8()];
    }

    // Changes a filter for blue, green, red into one for red, green, blue in the scale of ImageTable.
    private static float TakeColours(Span<float> filter)
    {
        var (size, old, bias) = (filter.Length / 3, filter.ToArray(), 0.0);
        for (var channel = 0; channel < 3; channel++)
        {
            for (var i = 0; i < size; i++)
            {
                var weight = old[(2 - channel) * size + i];
                filter[channel * size + i] = 255 * ImageTable.Deviation[channel] * weight;
                bias += (255 * ImageTable.Mean[channel] - Mean[channel]) * weight;
            }
        }
        return (float)bias;
    }

    // The fields of a message that are texts, bytes or messages, by number.
    private static FieldsByNumber Fields(ByteString message) => Fields(message.ToByteArray());

    private static FieldsByNumber Fields(byte[] message)
    {
        var (fields, input) = (new FieldsByNumber(), new CodedInputStream(message));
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

    private sealed class FieldsByNumber : Dictionary<int, List<ByteString>>;
}
