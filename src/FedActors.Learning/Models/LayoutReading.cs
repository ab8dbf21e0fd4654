using FedActors.Core.VectorCodes;

namespace FedActors.Learning.Models;

/// <summary>Reads stored weights by their layout.</summary>
public static class LayoutReading
{
    /// <inheritdoc cref="GlobalModel.As"/>
    public static GlobalModel As(this GlobalModel model, ModelLayout layout) => model.As(layout.Length, layout.Element);
}
