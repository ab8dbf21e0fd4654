using System.Diagnostics;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using FedActors.Learning.Export;
using Microsoft.ML.OnnxRuntime;

namespace FedActors.Images.Tests;

/// <summary>Runs the network of samples/skin-lesions/train.py in PyTorch. It needs Debian's python3-torch.</summary>
public sealed class PretrainedWeightsTests
{
    private const int Size = 224;

    // The encoder has one more block than the network. The script adds it, so that the numbers can be compared.
    private const string Script = """
        import sys, numpy, torch, fedactors, train
        model, last = train.ResNet18(), train.Block(512, 512)
        fedactors.torch.load(model, sys.argv[1] + "/weights.safetensors")
        numbers = torch.from_numpy(numpy.fromfile(sys.argv[1] + "/last-block", numpy.float32))
        torch.nn.utils.vector_to_parameters(numbers, last.parameters())
        colours = torch.from_numpy(numpy.fromfile(sys.argv[1] + "/image", numpy.float32)).view(1, 3, 224, 224)
        maps = last(model.find_maps((colours - train.MEAN) / train.DEVIATION))
        print(*maps.mean((2, 3))[0].tolist())
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-weights-").FullName;

    [OneTimeTearDown]
    public void Delete() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void The_network_of_the_skin_sample_sees_an_image_as_the_encoder_does()
    {
        var onnx = File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "ResNet18.onnx"));
        float[] image = [.. Enumerable.Range(0, 3 * Size * Size).Select(DrawPixel)];
        using (var file = File.Create(Path.Combine(_folder, "weights.safetensors")))
            Safetensors.Write(
                file, PretrainedWeights.Layout, MemoryMarshal.AsBytes<float>(PretrainedWeights.Read(onnx)));
        var lastBlock = PretrainedWeights.ReadLayers(onnx).TakeLast(2);
        Write("last-block", [.. lastBlock.SelectMany(layer => layer.Filters.Concat(layer.Shifts))]);
        Write("image", image);

        var features = RunScript();

        // At the edges, the encoder sees a slightly different grey around the image.
        var expected = Encode(onnx, image);
        var error = features.Zip(expected, (one, other) => Math.Pow(one - other, 2)).Sum();
        Assert.That(features, Has.Length.EqualTo(512));
        Assert.That(error / expected.Sum(one => one * one), Is.LessThan(.001));
    }

    // Each colour has its own waves, so that a wrong order of the colours is noticed.
    private static float DrawPixel(int index)
    {
        var colour = 1 + index / (Size * Size);
        var row = index / Size % Size;
        return 0.5f + 0.4f * MathF.Sin(colour * row / 9f) * MathF.Cos(index % Size / (5f * colour));
    }

    private static float[] Encode(byte[] onnx, float[] image)
    {
        var means = PixelScale.ResNet18.Mean;
        var colours = image.Chunk(Size * Size).Zip(means, (pixels, mean) => pixels.Select(one => 255 * (one - mean)));
        float[] blueFirst = [.. colours.Reverse().SelectMany(pixels => pixels)];
        using var session = new InferenceSession(onnx);
        using var input = OrtValue.CreateTensorValueFromMemory(blueFirst, [1, 3, Size, Size]);
        using var options = new RunOptions();
        using var outputs = session.Run(options, session.InputNames, [input], session.OutputNames);
        return outputs[0].GetTensorDataAsSpan<float>().ToArray();
    }

    private static string FindCheckout([CallerFilePath] string source = "") =>
        Path.GetFullPath(Path.Combine(source, "..", "..", ".."));

    private void Write(string name, float[] numbers) =>
        File.WriteAllBytes(Path.Combine(_folder, name), MemoryMarshal.AsBytes<float>(numbers));

    private double[] RunScript()
    {
        var start = new ProcessStartInfo("/usr/bin/python3", ["-B", "-c", Script, _folder])
        {
            WorkingDirectory = Path.Combine(FindCheckout(), "samples", "skin-lesions"),
            Environment = { ["PYTHONPATH"] = Path.Combine(FindCheckout(), "python") },
            RedirectStandardOutput = true,
        };
        using var python = Process.Start(start)!;
        var output = python.StandardOutput.ReadToEnd();
        python.WaitForExit();
        Assert.That(python.ExitCode, Is.Zero);
        return [.. output.Split(' ').Select(number => double.Parse(number, CultureInfo.InvariantCulture))];
    }
}
