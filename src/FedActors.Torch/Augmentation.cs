using System.Collections.Immutable;
using static TorchSharp.torch;
using F = TorchSharp.torch.nn.functional;

namespace FedActors.Torch;

/// <summary>Changes images at random, so that a network does not learn single images by heart.</summary>
internal static class Augmentation
{
    private const double Shift = .1, Zoom = .1, Light = .2;

    /// <param name="changes">As <see cref="Core.Jobs.NetworkPlan.Augmentation"/>.</param>
    /// <returns>Changed images. mirror: left and right. turn: any angle. shift: by up to a tenth of the image, and up
    /// to a tenth larger or smaller. light: brightness and contrast.</returns>
    public static Tensor Change(Tensor images, ImmutableArray<string> changes, Generator random)
    {
        if (changes.IsEmpty)
            return images;
        var count = images.shape[0];
        if (changes.Any(change => change != "light"))
        {
            var mirror = changes.Contains("mirror") ? (Uniform() > 0).to(ScalarType.Float32) * 2 - 1
                : ones(count, device: images.device);
            var angle = changes.Contains("turn") ? Math.PI * Uniform() : zeros(count, device: images.device);
            var zoom = changes.Contains("shift") ? 1 + Zoom * Uniform() : ones(count, device: images.device);
            var (right, down) = changes.Contains("shift")
                ? (2 * Shift * Uniform(), 2 * Shift * Uniform())
                : (zeros(count, device: images.device), zeros(count, device: images.device));
            var (sin, cos) = (zoom * angle.sin(), zoom * angle.cos());
            var places = stack([mirror * cos, -sin, right, mirror * sin, cos, down], 1).view(count, 2, 3);
            images = F.grid_sample(images, F.affine_grid(places, images.shape, false), GridSampleMode.Bilinear,
                GridSamplePaddingMode.Reflection, false);
        }
        return changes.Contains("light")
            ? images * (1 + Light * Uniform()).view(count, 1, 1, 1) + Light * Uniform().view(count, 1, 1, 1)
            : images;

        // From -1 to 1, one for each image.
        Tensor Uniform() => 2 * rand(count, device: images.device, generator: random) - 1;
    }
}
