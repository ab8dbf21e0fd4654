using System.Globalization;
using System.Numerics.Tensors;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using FedActors.Core.Quantization;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.TestKit;

/// <summary>Stands for the runner of a linear network on images of two pixels. An image's name is its first pixel, or
/// its defect. As a crafted graph can, it sees the place of a row, and gives NaN for a stand-in.
/// A mask's name is the first pixel of both its classes, and only the first class has the second pixel.</summary>
/// <param name="drift">How far the place and the seed of a row move its logits.</param>
internal sealed class MadeUpNetwork(NetworkDescription network, float drift) : INetworkRunner
{
    private const int BlockSize = 5;
    private const int Pixels = 2;
    private const int MaskClasses = 2;

    /// <summary>The names of all files that the node has asked for.</summary>
    public HashSet<string> Read { get; } = [];

    public int Blocks { get; private set; }

    /// <summary>The rows whose features the node has asked for.</summary>
    public int FeatureRows { get; private set; }

    private int Inputs => Pixels + network.Terms.Length;

    /// <summary>Writes the file of such a network. It reads the column scan, and a mask from the column outline.
    /// </summary>
    /// <param name="outcome">binary, class (of three), real or mask.</param>
    /// <param name="isProbe">Whether it is a linear probe with two features.</param>
    public static string Write(string folder, string outcome, bool isProbe, params string[] terms) =>
        Write(folder, outcome, isProbe, idleWeights: 0, terms);

    /// <summary>Writes a network that reads only this term of a table. It can be proposed, but not run.</summary>
    public static string WriteForTable(string folder, string term)
    {
        var metadata = $$"""
            {"format":1,"images":[],"mask":null,"terms":["{{term}}"],"outcome":"binary","outputs":1,"trained":["w"],
             "graphs":{"prediction":{"nodes":[{"op":"mm"}]} } }
            """;
        var layout = ModelLayout.Parse(["w 1"], OutcomeKind.Binary, 1) with { Element = ElementType.Float32 };
        var path = Path.Combine(folder, "table.safetensors");
        using var file = File.Create(path);
        Safetensors.Write(file, layout, new byte[sizeof(float)], ("network", metadata));
        return path;
    }

    /// <summary>The same network with further weights, which no prediction reads.</summary>
    public static string Write(string folder, string outcome, bool isProbe, int idleWeights, params string[] terms)
    {
        var outputs = outcome switch { "class" => 3, "mask" => MaskClasses * Pixels, _ => 1 };
        int[] shape = [1, 1, Pixels];
        int[] maskShape = [MaskClasses, 1, Pixels];
        var metadata = new
        {
            format = 1,
            images = new[] { new { column = "scan", shape } },
            mask = outcome == "mask" ? new { column = "outline", shape = maskShape } : null,
            terms,
            outcome,
            outputs,
            trained = (string[])["w", "b"],
            intercepts = "b",
            probe = isProbe ? new { features = Pixels, termsAt = Pixels } : null,
            graphs = new { prediction = new { nodes = new[] { new { op = "mm" } } } },
        };
        // The last weights are true intercepts only if there is one output and no term.
        var others = outputs * (Pixels + terms.Length - (isProbe ? 0 : 1)) + idleWeights;
        var layout = ModelLayout.Parse([$"w 1x{others}", $"b {outputs}"], OutcomeKind.Binary, 1);
        var path = Path.Combine(folder, $"{outcome}.safetensors");
        using var file = File.Create(path);
        Safetensors.Write(file, layout with { Element = ElementType.Float32 }, new byte[sizeof(float) * layout.Length],
            ("network", JsonSerializer.Serialize(metadata)));
        return path;
    }

    /// <summary>Follows from the row's content. So a patient keeps her draws in a neighbouring table.</summary>
    public static RowRandomness DrawByContent(Table table, int row)
    {
        var content = string.Join(' ', table.Columns.Select(column => column.Text(row)));
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(content));
        return new RowRandomness(hash[0], hash[1]);
    }

    public ValueTask<RunnerShapes> StartAsync(CancellationToken cancellationToken) =>
        new(new RunnerShapes(BlockSize, [.. network.Files.Select(file => file.Length)]));

    public ValueTask<DecodedFile> ReadAsync(FileReference file, CancellationToken cancellationToken)
    {
        Read.Add(file.Name);
        if (float.TryParse(file.Name, CultureInfo.InvariantCulture, out var pixel))
            return new(DecodedFile.FromPixels(file.ImageName is null ? [pixel, 1] : [pixel, 1, pixel, 0]));
        return new(DecodedFile.Skip(Enum.TryParse(file.Name, out FileDefect defect) ? defect : FileDefect.Unreadable));
    }

    public ValueTask<DecodedFile> DecodeAsync(FileReference file, CancellationToken cancellationToken) =>
        ReadAsync(file, cancellationToken);

    // With drift, the frozen layers are hostile. Cubing makes some features huge, subnormal or infinite.
    public ValueTask ComputeFeaturesAsync(float[] row, float[] layerInputs, CancellationToken cancellationToken)
    {
        Assert.That(row[Pixels..], Is.All.Zero);
        FeatureRows++;
        row.CopyTo(layerInputs, 0);
        if (drift != 0)
            layerInputs[0] = row[0] * row[0] * row[0];
        return default;
    }

    public ValueTask ComputeAsync(
        NetworkPass pass, float[] weights, RowBlock block, float[][] outputs, CancellationToken cancellationToken)
    {
        Assert.That(block.Seeds, Has.Length.EqualTo(BlockSize));
        Blocks++;
        foreach (var (place, output) in outputs.Index())
        {
            var row = block.GetRow(place).ToArray();
            var shift = drift * (place + (byte)block.Seeds[place] / 256f) / row[1];
            float[] logits = [.. weights.Chunk(Inputs).Take(network.Outputs)
                .Select(own => TensorPrimitives.Dot(own, row.AsSpan(..Inputs)) + shift)];
            if (network.Probe is not null)
                TensorPrimitives.Add(logits, weights.AsSpan(^logits.Length..), logits);
            (pass == NetworkPass.Prediction ? logits : Differentiate(logits, row)).CopyTo(output, 0);
        }
        return default;
    }

    public ValueTask<BatchLoss> SumAsync(
        float[] weights, RowBlock rows, float[]? gradient, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<long> TrainAsync(
        OptimizerOptions optimizer, float[] weights, IAsyncEnumerable<TrainingBatch> batches,
        CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask DisposeAsync() => default;

    // The loss is the squared distance of each logit from the row's first target, which is scaled to -1 and 1.
    private float[] Differentiate(float[] logits, float[] row)
    {
        var errors = Array.ConvertAll(logits, logit => logit - (2 * row[Inputs] - 1));
        var gradient = errors.SelectMany(error => row[..Inputs].Select(input => 2 * error * input));
        return [.. gradient, errors.Average(error => error * error)];
    }
}
