using System.Text;

namespace FedActors.Reports.Comparisons;

/// <summary>One slice of a test patient's image with the outlines of one class. This is patient data, so only a
/// simulation's <see cref="PatientDataPage"/> may show it.</summary>
/// <param name="Width">The mask's width in pixels. The image is stretched to it.</param>
/// <param name="Truth">The outline of the true mask, from <see cref="Trace"/>.</param>
/// <param name="Predicted">The outline of the predicted mask.</param>
public sealed record MaskOverlay(
    string Class, string Caption, byte[] Png, int Width, int Height, string Truth, string Predicted)
{
    /// <summary>An SVG path along all edges that separate a pixel inside a mask from one outside.</summary>
    /// <param name="inside">Row after row.</param>
    public static string Trace(bool[] inside, int width)
    {
        var height = inside.Length / width;
        var path = new StringBuilder();
        for (var y = 0; y <= height; y++)
        {
            for (var x = 0; x <= width; x++)
            {
                if (IsInside(x, y) != IsInside(x, y - 1))
                    path.Append(Invariant($"M{x} {y}h1"));
                if (IsInside(x, y) != IsInside(x - 1, y))
                    path.Append(Invariant($"M{x} {y}v1"));
            }
        }
        return path.ToString();

        bool IsInside(int x, int y) => x >= 0 && x < width && y >= 0 && y < height && inside[y * width + x];
    }
}
