using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using FedActors.Core.Faults;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;

namespace FedActors.Analyses.Training;

/// <summary>Writes and reads the settings of a model in <c>model.json</c> and in a hub's result.</summary>
public static class ModelSettings
{
    private static readonly JsonSerializerOptions Json = new()
    {
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.KebabCaseLower, allowIntegerValues: false) },
    };

    /// <summary>What the plan says about its model, with the keys of <c>model.json</c>.</summary>
    public static JsonObject Describe(JobPlan plan)
    {
        var description = Describe(plan.Model);
        if (plan.Model.Outcome == OutcomeKind.Binary && plan.Evaluation.Threshold is { } threshold)
            description["threshold"] = threshold;
        if (plan.Evaluation.Horizon is { } horizon)
            description["wantedHorizon"] = horizon;
        return description;
    }

    /// <summary>What the model's weights mean. <see cref="ModelHash"/> covers all of it.</summary>
    internal static JsonObject Describe(ModelPlan model)
    {
        var description = new JsonObject
        {
            ["kind"] = EnumText.Of(model.Kind),
            ["columns"] = new JsonArray([.. model.Meaning.SkipLast(1).Select(line => JsonNode.Parse(line))]),
            ["target"] = JsonNode.Parse(model.Meaning.LastOrDefault("{}")),
        };
        Write(model, description);
        if (model.Kind == ModelKind.External)
            description["layout"] = new JsonArray([.. model.Tensors.Select(line => JsonValue.Create(line))]);
        if (model.Kind == ModelKind.External || model.Element == ElementType.Float32)
            description["numbers"] = EnumText.Of(model.Element);
        return description;
    }

    /// <summary>Adds the settings that belong to the model's kind.</summary>
    public static void Write(ModelPlan model, JsonObject file)
    {
        foreach (var field in FieldsOf(model.Kind))
            file[field.Key] = JsonSerializer.SerializeToNode(field.Property.GetValue(model), Json);
    }

    /// <summary>A model of this kind with the file's settings, and without inputs.</summary>
    /// <exception cref="JsonException">A setting has the wrong type.</exception>
    public static ModelPlan Read(ModelKind kind, JsonNode file)
    {
        var model = new ModelPlan(kind, []);
        foreach (var field in FieldsOf(kind).Where(field => file[field.Key] is not null))
            field.Property.SetValue(model, file[field.Key].Deserialize(field.Property.PropertyType, Json));
        return model;
    }

    /// <summary>Reads <see cref="Describe(JobPlan)"/>. The caller applies the model's <see cref="Preparation"/>.
    /// </summary>
    /// <exception cref="JsonException">A setting has the wrong type. Other damage gives other exceptions.</exception>
    public static ModelPlan Read(JsonNode description)
    {
        var columns = description["columns"]!.AsArray().Select(column => column!.ToJsonString());
        var model = Read(EnumText.Parse<ModelKind>((string)description["kind"]!), description) with
        {
            Meaning = [.. columns, description["target"]!.ToJsonString()],
        };
        if (description["layout"] is JsonArray layout)
            model = model with { Tensors = [.. layout.Select(line => (string)line!)] };
        if (description["numbers"] is { } numbers)
            model = model with { Element = EnumText.Parse<ElementType>((string)numbers!) };
        return model;
    }

    // The files describe tensors in their own way. A prediction does not need the hash of a hospital's program.
    private static IEnumerable<SettingField> FieldsOf(ModelKind kind) => SettingFields.Of(typeof(ModelPlan)).Where(field =>
        field.Setting?.Of == kind
        && field.Property.Name is not (nameof(ModelPlan.Tensors) or nameof(ModelPlan.Program)));
}
