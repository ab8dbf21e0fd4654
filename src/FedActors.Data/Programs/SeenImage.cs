namespace FedActors.Data.Programs;

/// <summary>An image as a network sees it. Only its hospital, or a simulation, may have it.</summary>
/// <param name="Image">A PNG file.</param>
/// <param name="Marked">The same image with the parts in colour that speak for the outcome; a PNG file.</param>
public sealed record SeenImage(byte[] Image, byte[] Marked)
{
    /// <summary>What a hospital's own program says about its picture. Such a picture has no marked twin.</summary>
    public string Caption { get; init; } = "";
}
