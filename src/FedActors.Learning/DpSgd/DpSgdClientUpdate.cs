//  DP-SGD at a hospital
//      patient-local:        several steps w -= rate * (noisy gradient + (l2 / N) w). This hospital adds all noise.
//      patient-distributed:  one sum with this hospital's share of the noise, as integers.
//                            Each hospital takes the step from the opened sum.
//      NoisySum makes each sum. It is divided by the expected batch size: the sampling rate times the public number
//      of patients.
//  Source:   Abadi et al., "Deep learning with differential privacy", CCS 2016, Algorithm 1;
//            Kairouz, Liu, Steinke, ICML 2021.
//  Output:   the noisy sums and what follows from them, no loss, norm or batch size. Proof: DpSgd.md

using System.Numerics.Tensors;
using FedActors.Core.Noise;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Privacy.Sampling;
using FedActors.Core.Steps;
using FedActors.Learning.Plans;
using FedActors.Protocol.Randomness;

namespace FedActors.Learning.DpSgd;

/// <summary>
/// Differentially private stochastic gradient descent (DP-SGD) on one hospital's patients. Each step samples patients,
/// clips and adds their gradients, adds Gaussian noise, and updates the weights. Charge the privacy ledger first: each
/// call draws new noise and spends privacy budget.
/// </summary>
/// <param name="sums">Makes the sums of this round, with the noise of the job.</param>
/// <param name="random">The operating system's generator.</param>
internal sealed class DpSgdClientUpdate(TrainingPlan plan, NoisySum sums, IRandomSource random)
{
    /// <summary>The fixed-point grid to which sums are rounded before noise is added.</summary>
    public QuantizationGrid Grid => sums.Grid;

    /// <summary>Runs the local steps of one round. This hospital adds all of the noise.</summary>
    /// <param name="nominalPatients">The hospital's public number of patients, at least 1.</param>
    /// <param name="model">The round's parameters.</param>
    /// <param name="update">As long as <paramref name="model"/>; overwritten. All zeros if a weight is not finite; this
    /// depends only on the noisy sums.</param>
    /// <returns>The means of the steps' <see cref="AuxiliaryTotals"/>.</returns>
    public async ValueTask<double[]> TrainAsync(
        Func<ReadOnlyMemory<double>, CancellationToken, ValueTask<IPatientVectors>> splitGradients,
        long nominalPatients, ReadOnlyMemory<double> model, Memory<double> update, CancellationToken cancellationToken)
    {
        var perPatient = 1 / (plan.Privacy.SamplingRate * nominalPatients);
        // The output buffer holds the local weights until the end.
        model.CopyTo(update);
        var totals = new double[Grid.Dimension - model.Length];
        using var noise = Grid.OpenNoiseStream(random);
        for (var step = 0; step < plan.Algorithm.Steps!.Count; step++)
        {
            var gradients = await splitGradients(update, cancellationToken);
            var sum = await sums.DrawAndAddAsync(gradients, noise, cancellationToken);
            TakeStep(sum, update.Span, model.Span, perPatient, noise);
            // The coordinates after the gradient are totals. This call adds their noisy values to the earlier ones.
            Grid.ApplyNoisyStep(sum, model.Length, plan.SecureAggregation.WeightCap, noise, totals, keep: 1, rate: -1);
        }
        TensorPrimitives.Subtract(update.Span, model.Span, update.Span);
        if (!TensorPrimitives.IsFiniteAll<double>(update.Span))
            update.Span.Clear();
        return Array.ConvertAll(totals, total => total / Grid.Clip / plan.Algorithm.Steps!.Count);
    }

    // Takes one step with the noisy sum. FedProx's proximal term pulls the weights back to the global model.
    private void TakeStep(
        ClippedSum sum, Span<double> weights, ReadOnlySpan<double> start, double perPatient, NoiseStream noise)
    {
        var training = plan.Algorithm.Steps!;
        var proximal = training.LearningRate * training.ProximalWeight;
        foreach (var tensor in plan.Model.Layout.Tensors)
        {
            var decay = tensor.IsRegularized ? training.LearningRate * plan.Algorithm.Penalty / plan.Patients : 0;
            var tensorWeights = weights.Slice(tensor.Offset, tensor.Length);
            Grid.ApplyNoisyStep(
                sum, tensor.Offset, plan.SecureAggregation.WeightCap, noise, tensorWeights,
                keep: 1 - decay - proximal, rate: training.LearningRate * perPatient);
        }
        if (proximal > 0)
            TensorPrimitives.MultiplyAdd(start, proximal, weights, weights);
    }
}
