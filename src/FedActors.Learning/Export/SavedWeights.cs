using FedActors.Core.Quantization;
using FedActors.Learning.Models;
using FedActors.Protocol.Cryptography;

namespace FedActors.Learning.Export;

/// <summary>The content of a result's <c>model.safetensors</c>.</summary>
/// <param name="Graph">The <see cref="NetworkFile.Graph"/>; empty unless the model is a network.</param>
public sealed record SavedWeights(ModelLayout Layout, GlobalModel Weights, ReadOnlyMemory<byte> Graph)
{
    /// <param name="network">As the result describes it; null for any other model.</param>
    /// <exception cref="FormatException">The file is damaged, or has another network.</exception>
    public static SavedWeights Read(Stream file, NetworkDescription? network)
    {
        if (network is null)
        {
            var (layout, numbers) = Safetensors.ReadAll(file);
            return Own(layout, numbers, graph: []);
        }
        var found = NetworkFile.Read(file);
        return found.Description.Sha256 == network.Sha256 ? Of(found) : throw new FormatException();
    }

    /// <summary>The two parts of a network.</summary>
    public static SavedWeights Of(NetworkFile file) => Own(file.Layout, file.Weights, file.Graph);

    private static SavedWeights Own(ModelLayout layout, byte[] numbers, byte[] graph) =>
        new(layout, GlobalModel.Wrap(numbers, Digest.Of(numbers), layout.Length, layout.Element), graph);
}
