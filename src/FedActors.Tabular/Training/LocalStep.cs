//  One local step of a hospital
//      w -= rate * (g + (l2 / N) w, biases free, + mu (w - w0) for FedProx, + c - c_i for SCAFFOLD)
//  Source:   McMahan et al., AISTATS 2017 (FedAvg); Li et al., MLSys 2020, section 3 (FedProx);
//            Karimireddy et al., ICML 2020 (SCAFFOLD). N: training patients of all hospitals.
//  0 and 1:  such inputs vary little, and resemble the bias. A logistic regression would need thousands of steps for
//            them. So it takes the step of a model whose inputs are 2 (x - share), and converts the step back. The
//            minimum stays the same.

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
        var ofBias = gradient[^1];
        foreach (var (feature, share) in shares)
        {
            gradient[feature] = 4 * (gradient[feature] - share * ofBias);
            gradient[^1] -= share * gradient[feature];
        }
        TensorPrimitives.MultiplyAdd(gradient, -plan.LearningRate, parameters, parameters);
    }
}
