//  One local step of a hospital
//      w -= rate * (g + (l2 / N) w, biases free, + mu (w - w0) for FedProx, + c - c_i for SCAFFOLD)
//  Source:   McMahan et al., AISTATS 2017 (FedAvg); Li et al., MLSys 2020, section 3 (FedProx);
//            Karimireddy et al., ICML 2020 (SCAFFOLD). N: training patients of all hospitals.
//  0 and 1:  such inputs vary little, and resemble the bias. A logistic regression would need thousands of steps for
//            them. So it takes the step of a model whose inputs are (x - share) times up to 2, and converts the
//            step back. The minimum stays the same. If such a step could overshoot, the model takes the usual one.

using System.Numerics.Tensors;
using FedActors.Core.Jobs;

namespace FedActors.Tabular.Training;

/// <summary>The step that every model takes.</summary>
public static class LocalStep
{
    /// <summary>Changes the parameters by one step.</summary>
    /// <param name="totalPatients">Training patients of all hospitals.</param>
    /// <param name="start">The parameters at the start of the round. Only FedProx reads them.</param>
    /// <param name="drift">SCAFFOLD's correction; empty for other algorithms.</param>
    /// <param name="parameters">Changed in place.</param>
    /// <param name="gradient">As long as the parameters; overwritten.</param>
    /// <param name="shares">For a logistic regression: <see cref="Tables.PatientTable.Shares"/>. Else empty.</param>
    public static void Take(
        TrainingPlan plan, long totalPatients, ModelLayout layout, ReadOnlySpan<double> start,
        ReadOnlySpan<double> drift, Span<double> parameters, Span<double> gradient,
        ReadOnlySpan<(int Feature, double Share)> shares = default)
    {
        var decay = plan.L2 / totalPatients;
        foreach (var tensor in layout.Tensors)
        {
            if (!tensor.IsRegularized)
                continue;
            var into = gradient.Slice(tensor.Offset, tensor.Length);
            TensorPrimitives.MultiplyAdd(parameters.Slice(tensor.Offset, tensor.Length), decay, into, into);
        }
        if (plan.Algorithm == Algorithm.FedProx)
        {
            TensorPrimitives.MultiplyAdd(parameters, plan.ProximalMu, gradient, gradient);
            TensorPrimitives.MultiplyAdd(start, -plan.ProximalMu, gradient, gradient);
        }
        if (!drift.IsEmpty)
            TensorPrimitives.Add(gradient, drift, gradient);
        if (!shares.IsEmpty)
            Centre(gradient, shares, plan.LearningRate,
                decay + (plan.Algorithm == Algorithm.FedProx ? plan.ProximalMu : 0));
        TensorPrimitives.MultiplyAdd(gradient, -plan.LearningRate, parameters, parameters);
    }

    private static void Centre(
        Span<double> gradient, ReadOnlySpan<(int Feature, double Share)> shares, double rate, double penalty)
    {
        // The largest curvature that these inputs can have: if all are copies of each other.
        var curvature = penalty;
        foreach (var (_, share) in shares)
            curvature += share * (1 - share) / 4 + penalty * share * share;
        var (gain, ofBias) = (Math.Min(4, 1 / (rate * curvature)), gradient[^1]);
        foreach (var (feature, share) in gain >= 1 ? shares : [])
        {
            gradient[feature] = gain * (gradient[feature] - share * ofBias);
            gradient[^1] -= share * gradient[feature];
        }
    }
}
