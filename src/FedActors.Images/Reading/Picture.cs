//  Resizing
//      Each new pixel is the weighted mean of the old pixels near its centre. The weights form a triangle, as wide as
//      two new pixels where the picture shrinks, and as two old ones where it grows.
//  Source:   the bilinear filter of Pillow and of torchvision's antialias = True, which encoders are trained with.
//  Size:     rows are resized first, because a whole row is added at once.

using System.Numerics.Tensors;

namespace FedActors.Images.Reading;

/// <summary>One picture, as numbers from 0 (black) to 1 (white).</summary>
/// <param name="Channels">1: grey. 3: red, green, blue.</param>
/// <param name="Values">Row by row, the channels of a pixel together. Length Width × Height × Channels.</param>
internal sealed record Picture(int Width, int Height, int Channels, float[] Values)
{
    private const float Red = .299f, Green = .587f, Blue = .114f;

    /// <summary>The brightness of each pixel (ITU-R BT.601).</summary>
    public Picture ToGrey()
    {
        if (Channels == 1)
            return this;
        var grey = new float[Width * Height];
        for (var i = 0; i < grey.Length; i++)
            grey[i] = Red * Values[3 * i] + Green * Values[3 * i + 1] + Blue * Values[3 * i + 2];
        return new Picture(Width, Height, 1, grey);
    }

    /// <summary>The whole picture in another size. Its proportions may change.</summary>
    public Picture Resize(int width, int height)
    {
        if (width == Width && height == Height)
            return this;
        var line = Width * Channels;
        var low = new float[height * line];
        foreach (var (y, (first, weights)) in Filter(Height, height).Index())
        {
            var target = low.AsSpan(y * line, line);
            for (var i = 0; i < weights.Length; i++)
                TensorPrimitives.MultiplyAdd(Values.AsSpan((first + i) * line, line), weights[i], target, target);
        }
        var resized = new float[height * width * Channels];
        var columns = Filter(Width, width);
        for (var (y, to) = (0, 0); y < height; y++)
        {
            var row = low.AsSpan(y * line, line);
            foreach (var (first, weights) in columns)
                for (var channel = 0; channel < Channels; channel++, to++)
                {
                    var sum = 0f;
                    var from = first * Channels + channel;
                    for (var i = 0; i < weights.Length; i++, from += Channels)
                        sum += weights[i] * row[from];
                    resized[to] = sum;
                }
        }
        return new Picture(width, height, Channels, resized);
    }

    // For each new pixel: the first old pixel that counts, and the weights from there on. Their sum is 1.
    private static (int First, float[] Weights)[] Filter(int from, int to)
    {
        var step = (double)from / to;
        var reach = Math.Max(1, step);
        return [.. Enumerable.Range(0, to).Select(i =>
        {
            var centre = (i + .5) * step - .5;
            var first = Math.Max(0, (int)Math.Floor(centre - reach) + 1);
            var last = Math.Min(from - 1, (int)Math.Ceiling(centre + reach) - 1);
            var weights =
                Enumerable.Range(first, last - first + 1).Select(j => 1 - Math.Abs(j - centre) / reach).ToList();
            return (first, weights.Select(weight => (float)(weight / weights.Sum())).ToArray());
        })];
    }
}
