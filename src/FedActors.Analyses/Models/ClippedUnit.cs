using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy;

namespace FedActors.Analyses.Models;

/// <summary>Clips the gradients of single patients, for models with linear scores.</summary>
internal static class ClippedUnit
{
    // Features per block.
    private const int Stretch = 64;

    // An upper bound for squares that underflow.
    private const double Vanished = 2.2250738585072014e-308;

    /// <summary>
    /// Adds the gradient of a patient with several rows, clipped once. For each score it is sum_i r_i (x_i, 1), where
    /// r_i is the score's residual in row i. The gradient is computed in blocks, first to measure its length and then
    /// to add it. It is never stored as a whole. It is added once, not row by row, so a sum rounds only once for each
    /// patient.
    /// </summary>
    /// <param name="rows">The patient's rows, at least one.</param>
    /// <param name="residuals">The residuals of the first row, one for each score, then those of the next row.</param>
    /// <param name="sum">The weights of each score, then the biases.</param>
    [SkipLocalsInit]
    public static void Add(PatientBatch rows, ReadOnlySpan<double> residuals, double clip, Span<double> sum)
    {
        var features = rows.Patients.Features;
        var scores = residuals.Length / rows.Count;
        Span<double> room = stackalloc double[Stretch];
        var square = sum.Length * Vanished;
        for (var k = 0; k < scores; k++)
        {
            var bias = Bias(residuals, k, scores);
            square += bias * bias;
            for (var at = 0; at < features; at += Stretch)
            {
                var own = Part(rows, residuals, k, scores, at, room);
                square += EightLanes.Dot(own, own);
            }
        }
        var factor = NormClipping.Factor(Math.Sqrt(square), clip, sum.Length);
        factor = rows.LimitFactor(factor, rows.Count);
        if (factor == 0)
            return;
        for (var k = 0; k < scores; k++)
        {
            sum[scores * features + k] += factor * Bias(residuals, k, scores);
            for (var at = 0; at < features; at += Stretch)
            {
                var own = Part(rows, residuals, k, scores, at, room);
                var into = sum.Slice(k * features + at, own.Length);
                TensorPrimitives.FusedMultiplyAdd(own, factor, into, into);
            }
        }
    }

    /// <summary><paramref name="value"/> times a factor of <see cref="NormClipping.Factor(double, double, int)"/>. A
    /// factor of 0 gives 0, even for NaN.</summary>
    public static double Scaled(double value, double factor) => factor > 0 ? factor * value : 0;

    /// <summary>Scales each lane in the same way.</summary>
    public static Vector512<double> Scaled(Vector512<double> value, Vector512<double> factor) =>
        factor * value & Vector512.GreaterThan(factor, Vector512<double>.Zero);

    private static double Bias(ReadOnlySpan<double> residuals, int score, int scores)
    {
        var sum = 0.0;
        for (var i = score; i < residuals.Length; i += scores)
            sum += residuals[i];
        return sum;
    }

    private static ReadOnlySpan<double> Part(
        PatientBatch rows, ReadOnlySpan<double> residuals, int score, int scores, int at, Span<double> room)
    {
        var own = room[..Math.Min(Stretch, rows.Patients.Features - at)];
        own.Clear();
        for (var i = 0; i < rows.Count; i++)
        {
            var values = rows.Patients.Row(rows.RowAt(i)).Slice(at, own.Length);
            TensorPrimitives.FusedMultiplyAdd(values, residuals[i * scores + score], own, own);
        }
        return own;
    }
}
