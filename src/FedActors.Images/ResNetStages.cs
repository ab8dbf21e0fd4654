//  The four stages of the default encoder
//      Early stages of a network see texture and colour, late ones see shapes. Medical images need both.
//  Numbers:  each channel of a stage is averaged over the image. Its square root follows, so that no strong channel
//            dominates. Each stage then gets the length 1/2. An image has 64 + 128 + 256 + 512 numbers and the
//            length 1. No number depends on another image.
//  Source:   onnx.proto3 of github.com/onnx/onnx for the numbers of the fields.

using System.Collections.Immutable;
using System.Numerics.Tensors;
using Google.Protobuf;
using Microsoft.ML.OnnxRuntime;

namespace FedActors.Images;

/// <summary>Makes the ResNet-18 beside the program give all four of its stages.</summary>
internal static class ResNetStages
{
    /// <summary>The numbers of one image.</summary>
    public const int Numbers = 960;

    private const int GraphOfModel = 7;
    private const int OutputOfGraph = 12;
    private const int NameOfOutput = 1;
    private const float StageLength = 0.5f;

    /// <summary>The file's names for the end of each stage.</summary>
    public static ImmutableArray<string> Outputs { get; } =
        ["ReLU283_Output_0", "ReLU315_Output_0", "ReLU347_Output_0", "ReLU379_Output_0"];

    /// <summary>The same network with the <see cref="Outputs"/> too.</summary>
    public static byte[] Expose(byte[] onnx)
    {
        // A reader of Protobuf merges a second graph into the first.
        var outputs = Outputs.Select(name => WriteField(OutputOfGraph, WriteName(name)));
        return [.. onnx, .. WriteField(GraphOfModel, [.. outputs.SelectMany(bytes => bytes)])];
    }

    /// <param name="stages">The <see cref="Outputs"/> for one image, each 1 x channels x height x width.</param>
    /// <returns><see cref="Numbers"/> values from 0 to 0.5.</returns>
    public static float[] Summarise(IEnumerable<OrtValue> stages) => [.. stages.SelectMany(Summarise)];

    private static float[] Summarise(OrtValue stage)
    {
        var maps = stage.GetTensorDataAsSpan<float>();
        var numbers = new float[stage.GetTensorTypeAndShape().Shape[1]];
        var pixels = maps.Length / numbers.Length;
        for (var channel = 0; channel < numbers.Length; channel++)
            numbers[channel] = MathF.Sqrt(TensorPrimitives.Sum(maps.Slice(channel * pixels, pixels)) / pixels);

        var length = TensorPrimitives.Norm(numbers);
        if (length > 0)
            TensorPrimitives.Multiply(numbers, StageLength / length, numbers);
        return numbers;
    }

    private static byte[] WriteName(string name) =>
        WriteField(NameOfOutput, ByteString.CopyFromUtf8(name).ToByteArray());

    private static byte[] WriteField(int number, byte[] content)
    {
        using var bytes = new MemoryStream();
        using (var writer = new CodedOutputStream(bytes, leaveOpen: true))
        {
            writer.WriteTag(number, WireFormat.WireType.LengthDelimited);
            writer.WriteBytes(ByteString.CopyFrom(content));
        }
        return bytes.ToArray();
    }
}
