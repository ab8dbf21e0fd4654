using System.Numerics.Tensors;

namespace FedActors.Learning.Networks;

/// <summary>The pixels of some predicted and true masks. A patient's Dice adds those of all her rows.</summary>
/// <param name="Common">Those in both masks; NaN if a prediction or a mask is lacking.</param>
/// <param name="Sizes">Those of the predicted mask, plus those of the true one.</param>
internal readonly record struct MaskOverlap(double Common, double Sizes)
{
    /// <summary>0 to 1. Two empty masks give 1.</summary>
    public double Dice => Sizes == 0 ? 1 : 2 * Common / Sizes;

    /// <param name="logits">A pixel above 0 belongs to the predicted mask.</param>
    /// <param name="mask">0 or 1 for each pixel.</param>
    public static MaskOverlap Measure(float[] logits, float[]? mask)
    {
        if (mask is null)
            return new MaskOverlap(double.NaN, double.NaN);
        double common = TensorPrimitives.IsFiniteAll<float>(logits) ? 0 : double.NaN;
        var sizes = common;
        for (var pixel = 0; pixel < logits.Length; pixel++)
        {
            var predicted = logits[pixel] > 0 ? 1 : 0;
            common += predicted * mask[pixel];
            sizes += predicted + mask[pixel];
        }
        return new MaskOverlap(common, sizes);
    }

    /// <summary>The pixels of both.</summary>
    public MaskOverlap Add(MaskOverlap other) => new(Common + other.Common, Sizes + other.Sizes);
}
