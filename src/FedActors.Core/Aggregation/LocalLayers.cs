//  Local layers
//      Some layers of the model never leave a hospital. Each hospital keeps its own values for them. Only the other
//      layers are summed.
//  Source:   Arivazhagan et al., "Federated Learning with Personalization Layers" (FedPer), arXiv:1912.00818, algorithm
//            1.
//  Layout:   UpdateLayout.cs. In the global model, the local layers always have their first values. Every hospital
//            starts from them.

using System.Numerics.Tensors;
using FedActors.Core.Jobs;

namespace FedActors.Core.Aggregation;

/// <summary>Moves a hospital's own layers into a model and out of it.</summary>
public static class LocalLayers
{
    /// <summary>Copies the local layers out of a model.</summary>
    /// <param name="model">All parameters, in the layout's type.</param>
    /// <param name="own">As long as all local layers; overwritten.</param>
    public static void Read(UpdateLayout layout, ReadOnlySpan<byte> model, Span<double> own)
    {
        var element = layout.Model.Element;
        foreach (var (tensor, at) in layout.Local)
            element.Read(model[element.Locate(tensor.Offset, tensor.Length)], own.Slice(at, tensor.Length));
    }

    /// <summary>A copy of the model with the hospital's own layers.</summary>
    /// <param name="model">All parameters, in the layout's type.</param>
    /// <param name="own">As long as all local layers.</param>
    public static byte[] Insert(UpdateLayout layout, ReadOnlySpan<byte> model, ReadOnlySpan<double> own)
    {
        var element = layout.Model.Element;
        var copy = model.ToArray();
        foreach (var (tensor, at) in layout.Local)
            element.Write(own.Slice(at, tensor.Length), copy.AsSpan(element.Locate(tensor.Offset, tensor.Length)));
        return copy;
    }

    /// <summary>Divides the change of a whole model between the update and the hospital's own layers.</summary>
    /// <param name="start">The model from <see cref="Insert"/>.</param>
    /// <param name="change">The change of all parameters, in the layout's type.</param>
    /// <param name="update">Overwritten with the change of the shared layers, in the same type.</param>
    /// <param name="own">Overwritten with the trained local layers.</param>
    public static void Split(
        UpdateLayout layout, ReadOnlySpan<byte> start, ReadOnlySpan<byte> change, Span<byte> update, Span<double> own)
    {
        var element = layout.Model.Element;
        foreach (var (tensor, at) in layout.Shared)
            change[element.Locate(tensor.Offset, tensor.Length)].CopyTo(update[element.Locate(at, tensor.Length)]);
        var moved = new double[own.Length];
        Read(layout, change, moved);
        Read(layout, start, own);
        TensorPrimitives.Add(own, moved, own);
    }
}
