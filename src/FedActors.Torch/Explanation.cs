//  Which part of an image matters
//      The last layer adds up what the network found in each part of the image. So the score is the mean of one number
//      for each part. Orange parts speak for the outcome, blue parts against it.
//  Source:   Zhou et al., "Learning deep features for discriminative localization", CVPR 2016.
//  Colours:  Okabe and Ito 2008. Colour-blind readers can tell them apart.

using Sdcb.SimdCodecs;
using Sdcb.SimdCodecs.Abstractions;
using static TorchSharp.torch;
using F = TorchSharp.torch.nn.functional;

namespace FedActors.Torch;

/// <summary>An image for people, as PNG files.</summary>
/// <param name="Marked">The same image with its parts in colour.</param>
internal sealed record Explanation(byte[] Image, byte[] Marked)
{
    private const float Strongest = .6f;                                        // of a colour over the image

    private static readonly float[] For = [230, 120, 0], Against = [0, 114, 178];

    /// <param name="rows">The rows of the images.</param>
    public static Explanation[] Of(Network network, ImageTable images, int[] rows)
    {
        using var scope = NewDisposeScope();
        using var quiet = no_grad();
        var size = network.Plan.ImageSize;
        var parts =
            (network.Maps(images.Load(rows).Images) * network["fc.weight"].view(1, -1, 1, 1)).sum([1L], keepdim: true);
        var large = F.interpolate(
            parts + network["fc.bias"], [size, size], mode: InterpolationMode.Bilinear, align_corners: false);
        var speaks =
            (large / large.abs().amax([1L, 2L, 3L], keepdim: true).clamp_min(1e-6)).cpu().data<float>().ToArray();
        return [.. rows.Select(
            (row, i) => Of(images.PixelsOf(row), speaks.AsSpan(i * size * size, size * size), size))];
    }

    private static Explanation Of(byte[] channels, ReadOnlySpan<float> speaks, int size)
    {
        var pixels = size * size;
        byte[] plain = new byte[3 * pixels], marked = new byte[3 * pixels];
        for (var i = 0; i < 3 * pixels; i++)
        {
            var (pixel, channel) = Math.DivRem(i, 3);
            plain[i] = channels[channels.Length > pixels ? channel * pixels + pixel : pixel];
            var strength = Strongest * Math.Abs(speaks[pixel]);
            marked[i] = (byte)((1 - strength) * plain[i] + strength * (speaks[pixel] > 0 ? For : Against)[channel]);
        }
        return new Explanation(Png(plain), Png(marked));

        byte[] Png(byte[] colours) => ImageCodecs.Encode(colours, size, size, PixelFormat.Rgb24, ImageFormat.Png);
    }
}
