using System.Numerics.Tensors;

namespace FedActors.Images.Reading;

/// <summary>
/// The part of a scale of greys that is shown: DICOM's window (PS3.3, C.11.2.1.2). CT needs one, because its scale
/// reaches from air to metal.
/// </summary>
/// <param name="Centre">In the image's unit, for example Hounsfield units.</param>
/// <param name="Width">More than 0.</param>
/// <param name="Shape">DICOM's VOI LUT function: LINEAR, LINEAR_EXACT or SIGMOID.</param>
internal sealed record GreyWindow(float Centre, float Width, string Shape = "LINEAR")
{
    /// <summary>Replaces each value by a number from 0, below the window, to 1, above it.</summary>
    public void Apply(Span<float> values)
    {
        if (Shape == "SIGMOID")
        {
            Scale(values, Centre, Width / 4);
            TensorPrimitives.Sigmoid(values, values);
            return;
        }
        // LINEAR counts whole grey levels: a window of width 1 has one step.
        if (Shape == "LINEAR_EXACT")
            Scale(values, Centre, Width);
        else
            Scale(values, Centre - .5f, Math.Max(Width - 1, 1e-3f));
        TensorPrimitives.Add(values, .5f, values);
        TensorPrimitives.Min(values, 1, values);
        TensorPrimitives.Max(values, 0, values);
    }

    /// <summary>For images without a window: the darkest value becomes 0, the brightest 1.</summary>
    /// <param name="padding">The values that fill the room around the image. They do not count.</param>
    public static void Stretch(Span<float> values, (float Least, float Most)? padding = null)
    {
        var low = float.PositiveInfinity;
        var high = float.NegativeInfinity;
        foreach (var value in values)
            if (!(value >= padding?.Least && value <= padding?.Most) && float.IsFinite(value))
                (low, high) = (Math.Min(low, value), Math.Max(high, value));
        if (low < high)
            new GreyWindow((low + high) / 2, high - low, "LINEAR_EXACT").Apply(values);
        else
            values.Clear();
    }

    private static void Scale(Span<float> values, float centre, float width)
    {
        TensorPrimitives.Subtract(values, centre, values);
        TensorPrimitives.Divide(values, width, values);
    }
}
