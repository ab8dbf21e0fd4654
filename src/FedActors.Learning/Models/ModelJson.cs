using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation.TimeToEvent;
using FedActors.Tables.Designs;

namespace FedActors.Learning.Models;

/// <summary>Writes and reads what a model's weights mean, for <c>model.json</c> and for a job's result.</summary>
internal static class ModelJson
{
    /// <summary>What the model's weights mean. <see cref="ModelHash"/> covers all of it.</summary>
    public static JsonObject Describe(ModelPlan model)
    {
        var description = new JsonObject
        {
            ["kind"] = EnumText.Of(model.Kind),
            ["design"] = DesignJson.Write(model.Design),
        };
        WriteKeysOfKind(model, description);
        if (!model.IsBuiltIn)
            description["layout"] = JsonSerializer.SerializeToNode(model.Tensors);
        if (model.IsScript || model.Element == ElementType.Float32)
            description["numbers"] = EnumText.Of(model.Element);
        return description;
    }

    /// <summary>Adds the keys that only some models have.</summary>
    public static void WriteKeysOfKind(ModelPlan model, JsonObject file)
    {
        if (model.Encoders is not null)
            file["encoders"] = JsonNode.Parse(model.Encoders);
        if (model.Baseline is { } baseline)
            file["baseline"] = baseline.ToJson();

        if (model.Network is { } network)
            file["network"] = JsonNode.Parse(SettingsJson.Write(network));
        if (model.Kind == ModelKind.Mlp)
        {
            file["hidden"] = JsonSerializer.SerializeToNode(model.Hidden);
            file["activation"] = EnumText.Of(model.Activation);
        }

        if (model.IsScript)
            file["statistics"] = JsonSerializer.SerializeToNode(model.Statistics);
    }

    /// <summary>Reads <see cref="Describe"/> from a text that a stranger may have written.</summary>
    /// <inheritdoc cref="Read" path="/exception"/>
    public static ModelPlan Parse(string description) =>
        Read(JsonNode.Parse(description) ?? throw new JsonException("The description is empty."));

    /// <summary>Reads <see cref="Describe"/>, or a <c>model.json</c>.</summary>
    /// <exception cref="JsonException">The description is damaged.</exception>
    public static ModelPlan Read(JsonNode description)
    {
        try
        {
            var design = DesignJson.Read(description["design"]);
            var model = ReadSettings(description).ToPlan().With(design);
            return model with
            {
                Encoders = description["encoders"]?.ToJsonString(),
                Baseline = BaselineHazard.Read(description["baseline"]),
            };
        }
        catch (Exception e) when (e is FormatException or InvalidOperationException or ArgumentException)
        {
            throw new JsonException("The description of the model is damaged.", e);
        }
    }

    private static ModelSettings ReadSettings(JsonNode description)
    {
        var settings = new ModelSettings
        {
            Kind = EnumText.Parse<ModelKind>((string?)description["kind"] ?? ""),
            Numbers = EnumText.Parse<ElementType>((string?)description["numbers"] ?? "float64"),
        };
        if (settings.Kind == ModelKind.Mlp)
            settings = settings with
            {
                Hidden = ReadList<int>(description["hidden"]) ?? [],
                Activation = EnumText.Parse<Activation>((string?)description["activation"] ?? "tanh"),
            };
        if (settings.Kind == ModelKind.Torch)
            settings = settings with
            {
                Network = SettingsJson.Read<NetworkDescription>(description["network"]?.ToJsonString() ?? ""),
                Tensors = ReadList<string>(description["layout"]) ?? [],
            };
        if (settings.Kind == ModelKind.Script)
            settings = settings with
            {
                Tensors = ReadList<string>(description["layout"]) ?? [],
                Statistics = ReadList<string>(description["statistics"]) ?? ModelPlan.DefaultStatistics,
            };
        return SettingRanges.FindExcess(settings) is { } key
            ? throw new JsonException($"{key} is out of range.")
            : settings;
    }

    private static ImmutableArray<T>? ReadList<T>(JsonNode? list) =>
        list?.AsArray().Select(ReadItem<T>).ToImmutableArray();

    private static T ReadItem<T>(JsonNode? item) =>
        item is null ? throw new JsonException("A list has an empty entry.") : item.GetValue<T>();
}
