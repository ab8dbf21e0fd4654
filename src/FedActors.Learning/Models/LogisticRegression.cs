//  Logistic regression
//      P(label = 1 | x) = 1 / (1 + exp(-(w·x + b))).
//  Loss:     max(z, 0) - y z + log(1 + exp(-|z|)), the log loss without overflow for any finite z.

using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Models;

/// <summary>Logistic regression over a fixed number of features.</summary>
/// <param name="features">At least 1.</param>
/// <exception cref="ArgumentOutOfRangeException">Fewer than 1 feature.</exception>
public sealed class LogisticRegression(int features) : GeneralizedLinearModel<LogisticLink>(features);

/// <summary>Log loss, in nats.</summary>
public readonly struct LogisticLink : ILink
{
    /// <inheritdoc />
    public static OutcomeKind Outcome => OutcomeKind.Binary;

    /// <inheritdoc />
    public static string Formula => "probability = 1 / (1 + exp(-(bias + sum of weight * input)))";

    /// <inheritdoc />
    public static string Export(OnnxGraph graph, string scores) => graph.Add("Sigmoid", scores);

    /// <inheritdoc />
    public static double NoRow => -700;

    /// <inheritdoc />
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static Vector512<double> Answer(Vector512<double> scores) => Probability(scores, out _);

    /// <inheritdoc />
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static (Vector512<double> Loss, Vector512<double> Residual) LossAndResidual(
        Vector512<double> scores, Vector512<double> labels)
    {
        var p = Probability(scores, out var t);
        var loss = Vector512.Max(scores, Vector512<double>.Zero) - labels * scores
            + Vector512.Log(Vector512<double>.One + t);
        return (loss, p - labels);
    }

    // 1 / (1 + exp(-z)) by t = exp(-|z|), which cannot overflow.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector512<double> Probability(Vector512<double> z, out Vector512<double> t)
    {
        // If one lane is beyond 708, Exp rounds all lanes differently. One patient would change the risks of others.
        var size = Vector512.Abs(z);
        var isOrdinary = Vector512.LessThanOrEqual(size, Vector512.Create(708.0));
        var zeroOrNaN = z & Vector512.IsNaN(z);
        t = Vector512.ConditionalSelect(isOrdinary, Vector512.Exp(-(size & isOrdinary)), zeroOrNaN);
        var larger = Vector512<double>.One / (Vector512<double>.One + t);
        return Vector512.ConditionalSelect(Vector512.GreaterThanOrEqual(z, Vector512<double>.Zero), larger, t * larger);
    }
}
