using FedActors.Core.Quantization;

namespace FedActors.Learning.Models;

/// <summary>Reads stored weights by their layout.</summary>
public static class LayoutReader
{
    /// <inheritdoc cref="GlobalModel.WithLayout"/>
    public static GlobalModel As(this GlobalModel model, ModelLayout layout) =>
        model.WithLayout(layout.Length, layout.Element);
}
