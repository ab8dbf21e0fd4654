using System.Numerics.Tensors;

namespace FedActors.Learning.Networks;

/// <summary>Counts the pixels of one class in some predicted and true masks. A patient's Dice adds those of all their
/// rows. All counts are NaN if a prediction or a mask is lacking.</summary>
/// <param name="Intersection">The pixels that are in both masks.</param>
internal readonly record struct MaskOverlap(double Intersection, double Predicted, double True)
{
    /// <summary>1 if the true mask has the class, otherwise 0.</summary>
    public double Presence => Math.Min(1, True);

    /// <summary>From 0 to 1. It is 0 if the true mask lacks the class.</summary>
    public double Dice => 2 * Intersection / Math.Max(1, Predicted + True);

    /// <summary>1 if only the predicted mask has the class, otherwise 0.</summary>
    public double FalseFinding => (1 - Presence) * Math.Min(1, Predicted);

    /// <summary>The overlap of each class in one row.</summary>
    /// <param name="logits">Class after class. A pixel above 0 belongs to the predicted mask.</param>
    /// <param name="mask">0 or 1 for each logit.</param>
    public static MaskOverlap[] Compute(float[] logits, float[]? mask, int classes)
    {
        if (mask is null)
            return [.. Enumerable.Repeat(new MaskOverlap(double.NaN, double.NaN, double.NaN), classes)];
        double start = TensorPrimitives.IsFiniteAll<float>(logits) ? 0 : double.NaN;
        var pixels = logits.Length / classes;
        var overlaps = new MaskOverlap[classes];
        for (var k = 0; k < classes; k++)
        {
            var overlap = new MaskOverlap(start, start, start);
            for (var pixel = k * pixels; pixel < (k + 1) * pixels; pixel++)
            {
                var predicted = logits[pixel] > 0 ? 1 : 0;
                overlap = overlap.Add(new MaskOverlap(predicted * mask[pixel], predicted, mask[pixel]));
            }
            overlaps[k] = overlap;
        }
        return overlaps;
    }

    /// <summary>The pixels of both.</summary>
    public MaskOverlap Add(MaskOverlap other) =>
        new(Intersection + other.Intersection, Predicted + other.Predicted, True + other.True);
}
