//  The file of a PyTorch network
//      A safetensors file. Its metadata hold the graphs, and its trained tensors come last. So it has two parts: the
//      graph with the frozen weights, and the weights that train. With other such weights, it is a network again.

using System.Collections.Immutable;
using System.Text.Json;
using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Export;

/// <summary>What the header of a network's file says.</summary>
/// <param name="Layout">The tensors that train.</param>
public sealed record NetworkOutline(NetworkDescription Description, ModelLayout Layout);

/// <summary>The two parts of a network's file. Reading it executes nothing.</summary>
/// <param name="Layout">The tensors that train.</param>
/// <param name="Graph">The file before these tensors.</param>
/// <param name="Weights">Their numbers, as binary32.</param>
public sealed record NetworkFile(NetworkDescription Description, ModelLayout Layout, byte[] Graph, byte[] Weights)
{
    private const int Format = 1;

    private static readonly JsonSerializerOptions StrictJson = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        AllowDuplicateProperties = false,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    /// <summary>Whether all weights are frozen. The export has then added a placeholder as the trained tensor.
    /// </summary>
    public bool IsFrozen => HasOnlyPlaceholder(Layout);

    /// <summary>Whether these are the trained tensors of a file that <see cref="IsFrozen"/>.</summary>
    public static bool HasOnlyPlaceholder(ModelLayout layout) =>
        layout.Tensors is [{ Name: "#placeholder", Length: 1 }];

    /// <summary>Reads a whole file.</summary>
    /// <param name="file">Can seek.</param>
    /// <exception cref="FormatException">The Python package of this version has not written it, or no job could
    /// attach it.</exception>
    public static NetworkFile Read(Stream file)
    {
        var header = Safetensors.ReadHeader(file);
        var metadata = ReadMetadata(header.Texts);
        var graphLength = GetGraphLength(header, metadata);
        if (Math.Max(graphLength, file.Length - graphLength) > AttachedFile.MaxBytes)
            throw new FormatException(Safetensors.TooLarge);
        var graph = new byte[graphLength];
        var weights = new byte[file.Length - graphLength];
        file.Position = 0;
        file.ReadExactly(graph);
        file.ReadExactly(weights);
        var (description, layout) = Describe(header, metadata, Digest.Of(graph));
        return new NetworkFile(description, layout, graph, weights);
    }

    /// <summary>Reads the header of a file that has only the <see cref="Graph"/>; null if it is no such file.</summary>
    /// <param name="sha256">The caller has checked it.</param>
    public static NetworkOutline? ReadOutline(string path, Digest sha256)
    {
        try
        {
            using var file = File.OpenRead(path);
            var header = Safetensors.ReadHeader(file, allowsTruncation: true);
            var metadata = ReadMetadata(header.Texts);
            return GetGraphLength(header, metadata) == file.Length ? Describe(header, metadata, sha256) : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    /// <summary>FA-4150 unless a job's model is that of its file. An officer reads the fault, so it quotes nothing of
    /// the file.</summary>
    public static Fault? Check(NetworkOutline? outline, ModelMetadata model)
    {
        var hasTensors = outline?.Layout.Lines.SequenceEqual(model.Layout.Lines) == true;
        if (hasTensors && SettingsJson.Write(outline!.Description) == SettingsJson.Write(model.Network!))
            return null;
        return new Fault(NetworkFaults.NetworkUnfit, "The job's description of its network does not match the file.",
            "job.model.file", "Export and submit the network with the version of FedActors that the hospitals have.");
    }

    private static long GetGraphLength(Safetensors.Header header, Metadata metadata)
    {
        var trained = header.Tensors.TakeLast(metadata.Trained.Length).ToList();
        var names = trained.Where(tensor => tensor.Type == "F32").Select(tensor => tensor.Name);
        if (trained.Count == 0 || !names.SequenceEqual(metadata.Trained))
            throw new FormatException("The trained tensors of the network are not at the end of its file.");
        return header.Start + trained[0].Start;
    }

    private static NetworkOutline Describe(Safetensors.Header header, Metadata metadata, Digest graph)
    {
        // A graph keeps each of its constants as a tensor with one number.
        var frozen = header.Tensors.SkipLast(metadata.Trained.Length).Where(tensor => tensor.Length > 1);
        var description = metadata.Describe(graph) with { FrozenWeights = frozen.Sum(tensor => (long)tensor.Length) };
        if (description.Images.Any(image => image is null) || !description.IsValid())
            throw new FormatException("The images of the network are too large, or its outputs do not fit its target.");
        var trained = header.Tensors.TakeLast(metadata.Trained.Length).ToList();
        return new NetworkOutline(description, Safetensors.CreateLayout(trained, ElementType.Float32));
    }

    private static Metadata ReadMetadata(JsonElement metadataJson)
    {
        try
        {
            var metadata =
                JsonSerializer.Deserialize<Metadata>(metadataJson.GetProperty("network").GetString() ?? "", StrictJson);
            return metadata?.Format == Format ? metadata : throw new JsonException();
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            throw new FormatException("The file does not contain a network exported by this version of FedActors.");
        }
    }

    private sealed record Metadata(
        int Format, ImmutableArray<ImageColumn> Images, ImageColumn? Mask, ImmutableArray<string> Terms, string Outcome,
        int Outputs, ImmutableArray<string> Trained, Dictionary<string, NodeList?> Graphs, string? Intercepts = null,
        LinearProbe? Probe = null, string? Loss = null)
    {
        public NetworkDescription Describe(Digest graph)
        {
            var outcome = Outcome switch
            {
                "binary" => OutcomeKind.Binary,
                "class" => OutcomeKind.Class,
                "real" => OutcomeKind.Real,
                "mask" => OutcomeKind.Nothing,
                _ => throw new FormatException("The network has an unknown kind of target."),
            };
            var nodes = Graphs.GetValueOrDefault("prediction")?.Nodes ?? [];
            return new NetworkDescription($"{graph}", Images, Terms, outcome, Outputs, Mask)
            {
                Layers = LayerKinds.List(nodes.Select(node => node?.Op ?? "")),
                Intercepts = Intercepts,
                Probe = Probe,
                Loss = Loss,
            };
        }
    }

    private sealed record NodeList(ImmutableArray<Node?> Nodes);

    private sealed record Node(string Op);
}
