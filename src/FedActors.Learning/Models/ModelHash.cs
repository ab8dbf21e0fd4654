using System.Runtime.CompilerServices;
using System.Text;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;

namespace FedActors.Learning.Models;

/// <summary>
/// Identifies a model by its weights and their meaning: the kind and the layers, each input with its declaration and
/// its preparation, the target, and a baseline hazard. The same weights with another scale are another model.
/// </summary>
internal static class ModelHash
{
    // Models never change, and a hospital asks in every round of training.
    private static readonly ConditionalWeakTable<ModelPlan, StrongBox<Digest>> DefinitionHashes = [];

    /// <param name="parameters">SHA-256 of the model's parameters, without a strategy's state.</param>
    public static Digest Compute(ModelPlan model, Digest parameters) =>
        new CanonicalWriter("FA/trained-model/v1")
            .Digest(DefinitionHashes.GetValue(model, HashDefinition).Value).Digest(parameters).ToDigest();

    private static StrongBox<Digest> HashDefinition(ModelPlan model)
    {
        var description = ModelJson.Describe(model);
        return new StrongBox<Digest>(Digest.Of(Encoding.UTF8.GetBytes(description.ToJsonString())));
    }
}
