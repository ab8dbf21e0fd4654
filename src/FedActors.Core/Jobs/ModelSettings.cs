using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace FedActors.Core.Jobs;

/// <summary>Writes and reads the settings of a model in <c>model.json</c> and in a hub's result.</summary>
public static class ModelSettings
{
    private static readonly JsonSerializerOptions Json = new()
    {
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.KebabCaseLower, allowIntegerValues: false) },
    };

    /// <summary>Adds the settings that belong to the model's kind.</summary>
    public static void Write(ModelPlan model, JsonObject file)
    {
        foreach (var field in FieldsOf(model.Kind))
            file[field.Key] = JsonSerializer.SerializeToNode(field.Property.GetValue(model), Json);
        if (model.Network.Length > 0)
            file["network"] = JsonNode.Parse(model.Network);
    }

    /// <summary>A model of this kind with the file's settings, and without inputs.</summary>
    /// <exception cref="JsonException">A setting has the wrong type.</exception>
    public static ModelPlan Read(ModelKind kind, JsonNode file)
    {
        var model = new ModelPlan(kind, []) { Network = file["network"]?.ToJsonString() ?? "" };
        foreach (var field in FieldsOf(kind).Where(field => file[field.Key] is not null))
            field.Property.SetValue(model, file[field.Key].Deserialize(field.Property.PropertyType, Json));
        return model;
    }

    // The files describe tensors in their own way. A prediction does not need the hash of a hospital's program.
    private static IEnumerable<PlanField> FieldsOf(ModelKind kind) => PlanFields.Of(typeof(ModelPlan)).Where(field =>
        field.Setting?.Of == kind
        && field.Property.Name is not (nameof(ModelPlan.Tensors) or nameof(ModelPlan.Program)));
}
