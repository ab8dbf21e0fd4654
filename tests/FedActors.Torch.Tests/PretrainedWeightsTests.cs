using System.Runtime.InteropServices;
using DuckDB.NET.Data;
using FedActors.Core.Jobs;
using FedActors.Imaging;
using static TorchSharp.torch;
using F = TorchSharp.torch.nn.functional;

namespace FedActors.Torch.Tests;

public sealed class PretrainedWeightsTests
{
    /// <summary>FedActors.Images made the numbers of a synthetic image with ONNX Runtime, from the same encoder.</summary>
    [Test]
    public void The_pretrained_network_sees_an_image_as_the_encoder_does()
    {
        var (file, expected) = Encoded();
        var encoder = File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "ResNet18.onnx"));
        var (plan, weights) = PretrainedWeights.Read(encoder);
        plan = plan with { ImageSize = 224 };
        var layout = ModelLayout.Of(plan.Tensors, OutcomeKind.Binary, 1) with { Element = ElementType.Float32 };
        using var scope = NewDisposeScope();
        using var network = new Network(plan, layout, MemoryMarshal.AsBytes<float>(weights), CPU);
        var picture = ImageReader.Read(
            File.ReadAllBytes(Path.Combine(TestFolder.Files, file)), 224, null, out _)!.Single().Resize(224, 224);
        var image = (tensor(picture.Values).view(1, 1, 224, 224) - tensor(ImageTable.Mean).view(1, 3, 1, 1))
            / tensor(ImageTable.Deviation).view(1, 3, 1, 1);

        using var quiet = no_grad();
        var maps = network.Maps(image);
        // The encoder's last block, which the network does not have.
        var last = PretrainedWeights.LayersOf(encoder).TakeLast(2).ToArray();
        var features = F.relu(maps + Filter(F.relu(Filter(maps, last[0])), last[1])).mean([2L, 3L]).data<float>().ToArray();

        // At the edges, the encoder sees a slightly different grey around the image.
        var error = features.Zip(expected, (one, other) => Math.Pow(one - other, 2)).Sum() / expected.Sum(one => one * one);
        Assert.That(error, Is.LessThan(.001));
    }

    private static Tensor Filter(Tensor maps, (float[] Filters, float[] Shifts) layer) =>
        F.conv2d(maps, tensor(layer.Filters).view(512, 512, 3, 3), tensor(layer.Shifts), padding: [1, 1]);

    private static (string File, float[] Numbers) Encoded()
    {
        using var database = new DuckDBConnection("DataSource=:memory:");
        database.Open();
        using var query = database.CreateCommand();
        query.CommandText = $"SELECT * FROM '{Path.Combine(TestFolder.Files, "drawn.parquet")}' LIMIT 1";
        using var row = query.ExecuteReader();
        row.Read();
        return (row.GetString(0), [.. Enumerable.Range(1, row.FieldCount - 1).Select(row.GetFloat)]);
    }
}
