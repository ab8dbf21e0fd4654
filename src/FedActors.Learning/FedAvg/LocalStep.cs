//  One local step of a hospital
//      w -= rate * (g + (l2 / N) w, biases free, + mu (w - w0) for FedProx)
//  Source:   McMahan et al., AISTATS 2017 (FedAvg); Li et al., MLSys 2020, section 3 (FedProx).
//            N: training patients of all hospitals.
//  For regressions, the step departs from the paper in three ways, none of which moves the minimum.
//  Binary inputs: they vary little and resemble the bias, so a logistic regression would need thousands of steps for
//            them. It therefore takes the step of a model whose inputs are centred and scaled by up to 2, and converts
//            that step back. If such a step could overshoot, it takes the plain one.
//  Rare outcomes: the curvature for the bias is about p (1 - p), where p is the prevalence, so a logistic regression
//            lengthens the steps of its bias. The weights keep the plain steps, because a few high-risk patients can
//            give them a far larger curvature, and longer steps would oscillate.
//  Substeps: inputs are scaled over all hospitals, so those of a children's hospital are far from 0, and a step that
//            suits the others diverges there. In a linear regression, such a hospital splits each step into equal
//            substeps of the same total length, which leaves its influence unchanged. A round of one step needs none,
//            because the mean of such steps is a step on the pooled patients.

using System.Numerics.Tensors;
using FedActors.Learning.Models;
using FedActors.Tables.Patients;

namespace FedActors.Learning.FedAvg;

/// <summary>The step that every model takes.</summary>
internal static class LocalStep
{
    /// <summary>Changes the parameters by one step.</summary>
    /// <param name="totalPatients">Training patients of all hospitals.</param>
    /// <param name="start">The parameters at the start of the round. Only FedProx reads them.</param>
    /// <param name="parameters">Changed in place.</param>
    /// <param name="gradient">As long as the parameters; overwritten.</param>
    /// <param name="shares">For logistic regression: <see cref="PatientTable.BinaryFeatureProportions"/>. Otherwise
    /// empty.</param>
    /// <param name="biasRateFactor">From <see cref="ComputeBiasRateFactor"/>, or 1.</param>
    public static void Take(
        LocalSgdSettings settings, long totalPatients, ModelLayout layout, ReadOnlySpan<double> start,
        Span<double> parameters, Span<double> gradient,
        ReadOnlySpan<(int Feature, double Share)> shares = default, double biasRateFactor = 1)
    {
        var decay = settings.L2 / totalPatients;
        foreach (var tensor in layout.Tensors)
        {
            if (!tensor.IsRegularized)
                continue;
            var into = gradient.Slice(tensor.Offset, tensor.Length);
            TensorPrimitives.MultiplyAdd(parameters.Slice(tensor.Offset, tensor.Length), decay, into, into);
        }
        if (settings.ProximalWeight > 0)
        {
            TensorPrimitives.MultiplyAdd(parameters, settings.ProximalWeight, gradient, gradient);
            TensorPrimitives.MultiplyAdd(start, -settings.ProximalWeight, gradient, gradient);
        }
        var biasGradient = gradient[^1];
        if (!shares.IsEmpty)
            Centre(gradient, shares, settings.LearningRate, decay + settings.ProximalWeight);
        if (biasRateFactor > 1)
            gradient[^1] += (biasRateFactor - 1) * biasGradient;
        TensorPrimitives.MultiplyAdd(gradient, -settings.LearningRate, parameters, parameters);
    }

    /// <summary>
    /// The factor, at least 1, by which a logistic regression lengthens the steps of its bias in a round. It is above 1
    /// only for fedavg with full batches, and only if the outcome or its opposite is rare. It follows from the plan and
    /// the round's model. So all hospitals use the same factor, and no hospital counts more in the mean.
    /// </summary>
    /// <param name="start">The round's model: the weights, then the bias.</param>
    /// <param name="shares">As in <see cref="Take"/>.</param>
    /// <param name="positive">The share of the outcome at all hospitals; null if it is not known.</param>
    public static double ComputeBiasRateFactor(
        LocalSgdSettings settings, ReadOnlySpan<double> start, ReadOnlySpan<(int Feature, double Share)> shares,
        double? positive)
    {
        if (settings is FedProxSettings or FedOptSettings or { MiniBatchSize: not null }
            || positive is not (> 0 and < 1 and var p))
            return 1;
        // The average patient's score starts at 0, where the curvature is large. So the steps grow only as it moves.
        var score = start[^1];
        foreach (var (feature, share) in shares)
            score += share * start[feature];
        // The curvature at the score s is about 1 / (4 + s² + s⁴/12 + s⁶/360). Unlike Math.Exp, this sum has the same
        // bits on every machine.
        var square = score * score;
        var curvature = Math.Max(p * (1 - p), 1 / (4 + square * (1 + square * (1.0 / 12 + square / 360))));
        // A step goes at most 1/32 of the way to the minimum, because one hospital can have far more cases.
        return Math.Max(1, 1 / (32 * Math.Max(0.5, settings.LearningRate) * curvature));
    }

    /// <summary>
    /// The number of equal parts, 1 to 64, in which a linear regression takes a step so that the step does not diverge.
    /// A rate that would need more parts is a mistake in the job. The step then stays whole, and the result warns.
    /// </summary>
    /// <param name="curvature">The largest curvature of the hospital's loss.</param>
    public static int CountSubsteps(double rate, double curvature) =>
        Math.Ceiling(rate * curvature / 1.8) is > 1 and <= 64 and var parts ? (int)parts : 1;

    private static void Centre(
        Span<double> gradient, ReadOnlySpan<(int Feature, double Share)> shares, double rate, double penalty)
    {
        // The largest curvature that these inputs can have: if all are copies of each other.
        var curvature = penalty;
        foreach (var (_, share) in shares)
            curvature += share * (1 - share) / 4 + penalty * share * share;
        var gain = Math.Min(4, 1 / (rate * curvature));
        var biasGradient = gradient[^1];
        foreach (var (feature, share) in gain >= 1 ? shares : [])
        {
            gradient[feature] = gain * (gradient[feature] - share * biasGradient);
            gradient[^1] -= share * gradient[feature];
        }
    }
}
