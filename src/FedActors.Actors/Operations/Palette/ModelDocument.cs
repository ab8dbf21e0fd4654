using System.Text.Json.Nodes;
using FedActors.Actors.Configuration;
using FedActors.Core.Aggregation;
using FedActors.Core.Jobs;

namespace FedActors.Actors.Operations.Palette;

/// <summary>A model as <c>job export</c> sends it.</summary>
internal static class ModelDocument
{
    /// <param name="plan">The job with its inputs decided.</param>
    public static JsonObject Write(JobPlan plan, int rounds, GlobalModel model)
    {
        var document = new JsonObject
        {
            ["schema"] = "fedactors.model/2",
            ["job"] = plan.Name,
            ["kind"] = Names.Of(plan.Model.Kind),
            ["rounds"] = rounds,
            ["modelSha256"] = $"{model.Hash}",
            ["features"] = HoconWriter.List(plan.Model.Features),
            ["meaning"] = new JsonArray([.. plan.Model.Meaning.Select(line => JsonNode.Parse(line))]),
            ["parameters"] = new JsonArray([.. model.Parameters.ToArray().Select(value => JsonValue.Create(value))]),
        };
        ModelSettings.Write(plan.Model, document);
        if (plan.Model.Kind == ModelKind.External)
        {
            document["layout"] = HoconWriter.List(plan.Model.Tensors);
            document["numbers"] = Names.Of(plan.Model.Element);
        }
        if (plan.Evaluation.Threshold is { } threshold)
            document["threshold"] = threshold;
        if (plan.Evaluation.Horizon is { } horizon)
            document["wantedHorizon"] = horizon;
        return document;
    }
}
