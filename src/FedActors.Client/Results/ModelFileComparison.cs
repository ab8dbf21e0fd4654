using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Learning.Export;
using Google.Protobuf;

namespace FedActors.Client.Results;

/// <summary>
/// Compares the files of a model with the signed model. An earlier version may have written fewer keys, explained the
/// model in other words, or named another producer.
/// </summary>
internal static class ModelFileComparison
{
    private static readonly JsonDocumentOptions Strict = new() { AllowDuplicateProperties = false };

    // The keys of model.json that explain the model to people. No program reads them.
    private static readonly string[] Explanations = ["formula", "preparation"];

    // The fields of ONNX's ModelProto that describe the file: producer name and version, domain, model version,
    // documentation and metadata.
    private static readonly int[] OnnxDescriptions = [2, 3, 4, 5, 6, 14];

    public static FileMatch CompareJson(string file, TrainedModel model)
    {
        var found = Parse(File.ReadAllBytes(file));
        var expected = Parse(model.ToJson());
        if (JsonNode.DeepEquals(found, expected))
            return FileMatch.Same;
        var hasSameWords = Explanations.All(key => JsonNode.DeepEquals(found[key], expected[key]));
        foreach (var key in Explanations)
            found.Remove(key);
        if (!IsPartOf(found, expected))
            return FileMatch.Changed;

        // A key may be missing only if the file describes the same model without it.
        if (!IsPartOf(expected, Parse(TrainedModel.Read(file).ToJson())))
            return FileMatch.Changed;
        return hasSameWords ? FileMatch.Same : FileMatch.NumbersOnly;
    }

    public static FileMatch CompareSafetensors(string file, TrainedModel model)
    {
        using var stream = File.OpenRead(file);
        if (SavedWeights.Read(stream, model.Model.Network).Weights.Hash != model.Weights.Hash)
            return FileMatch.Changed;

        // A network's header is part of its graph, whose hash has just been checked.
        if (model.Model.IsNetwork)
            return FileMatch.Same;
        var header = new byte[Safetensors.Open(stream).Start];
        stream.Position = 0;
        stream.ReadExactly(header);
        var found = Parse(header.AsSpan(sizeof(ulong)));
        var expected = Parse(model.CreateSafetensorsHeader().AsSpan(sizeof(ulong)));
        return IsPartOf(found, expected) ? FileMatch.Same : FileMatch.Changed;
    }

    public static FileMatch CompareOnnx(string file, TrainedModel model)
    {
        var found = File.ReadAllBytes(file);
        var expected = OnnxFile.Export(model);
        if (found.AsSpan().SequenceEqual(expected))
            return FileMatch.Same;
        var computesTheSame = RemoveDescriptions(found).AsSpan().SequenceEqual(RemoveDescriptions(expected));
        return computesTheSame ? FileMatch.NumbersOnly : FileMatch.Changed;
    }

    private static JsonObject Parse(ReadOnlySpan<byte> json) =>
        JsonNode.Parse(json, documentOptions: Strict) as JsonObject ?? throw new FormatException();

    // The whole may have more keys, at any depth. Lists must have the same length.
    private static bool IsPartOf(JsonNode? part, JsonNode? whole) => (part, whole) switch
    {
        (JsonObject keys, JsonObject allKeys) =>
            keys.All(entry => allKeys.ContainsKey(entry.Key) && IsPartOf(entry.Value, allKeys[entry.Key])),
        (JsonArray items, JsonArray allItems) =>
            items.Count == allItems.Count && items.Zip(allItems, IsPartOf).All(same => same),
        _ => JsonNode.DeepEquals(part, whole),
    };

    private static byte[] RemoveDescriptions(byte[] onnx)
    {
        using var input = new CodedInputStream(onnx);
        using var kept = new MemoryStream();
        while (!input.IsAtEnd)
        {
            var start = (int)input.Position;
            var field = WireFormat.GetTagFieldNumber(input.ReadTag());
            input.SkipLastField();
            if (!OnnxDescriptions.Contains(field))
                kept.Write(onnx.AsSpan(start..(int)input.Position));
        }
        return kept.ToArray();
    }
}
