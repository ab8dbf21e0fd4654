//  How a hospital's update gets its noise
//      patient-local:        several steps w -= rate * (noisy gradient + (l2 / N) w). Each sum has the whole noise.
//      patient-distributed:  one sum with this hospital's share of the noise, as integers. The hub takes the step.
//      hospital:             the whole update, clipped to half of the clip, with a share of the noise.
//      A sum: draw patients by Poisson sampling, add their clipped contributions, round to a grid, and add discrete
//      Gaussian noise. Divide by the public rate times the public number of patients.
//  Source:   Abadi et al., "Deep learning with differential privacy", CCS 2016, Algorithm 1;
//            Kairouz, Liu, Steinke, ICML 2021.
//  Output:   the noisy sums and what follows from them, no count, loss, norm or batch size. Proof: PrivateTraining.md

using System.Buffers;
using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy;
using FedActors.Protocol.Numerics;

namespace FedActors.Analyses.Training;

/// <summary>
/// The functions that a hospital runs after it charged its ledger. Each call is a release and draws new noise.
/// </summary>
/// <param name="grid">With one share for patient-local; its dimension is the model's.</param>
/// <param name="random">The operating system's generator.</param>
public sealed class PrivateTraining(JobPlan plan, NoisyGrid grid, IRandomSource random)
{
    /// <summary>The grid of the released sums.</summary>
    public NoisyGrid Grid => grid;

    /// <summary>The exception of a trainer that failed; null if none did. The hospital then releases only
    /// noise.</summary>
    public Exception? Cause { get; private set; }

    /// <summary>Trains for a round with all of the noise inside the hospital.</summary>
    /// <param name="nominalPatients">The hospital's public number of patients, at least 1.</param>
    /// <param name="model">The round's parameters.</param>
    /// <param name="update">As long as <paramref name="model"/>; overwritten. All zeros if a weight is not finite; this
    /// depends only on the noisy sums.</param>
    public async ValueTask TrainAsync(
        IClipsPatients trainer, long nominalPatients, ReadOnlyMemory<double> model, Memory<double> update,
        CancellationToken stop)
    {
        var perPatient = 1 / (plan.Privacy.SamplingRate * nominalPatients);
        model.CopyTo(update);
        using var noise = grid.Open(random);
        using var sum = MemoryPool<double>.Shared.Rent(model.Length);
        for (var step = 0; step < plan.Training.LocalSteps; step++)
        {
            await SumAsync(trainer, noise, update, sum.Memory[..model.Length], stop);
            Step(sum.Memory.Span[..model.Length], update.Span, model.Span, perPatient, noise);
        }
        TensorPrimitives.Subtract(update.Span, model.Span, update.Span);
        if (!TensorPrimitives.IsFiniteAll<double>(update.Span))
            update.Span.Clear();
    }

    /// <summary>One sum on the grid, with the whole noise or this hospital's share.</summary>
    /// <param name="model">The round's parameters.</param>
    /// <param name="released">As long as <paramref name="model"/>; overwritten.</param>
    public async ValueTask ReleaseAsync(
        IClipsPatients trainer, ReadOnlyMemory<double> model, Memory<long> released, CancellationToken stop)
    {
        using var noise = grid.Open(random);
        await ReleaseAsync(trainer, model, noise, released, stop);
    }

    internal async ValueTask ReleaseAsync(
        IClipsPatients trainer, ReadOnlyMemory<double> model, NoiseStream noise, Memory<long> released,
        CancellationToken stop)
    {
        using var sum = MemoryPool<double>.Shared.Rent(model.Length);
        await SumAsync(trainer, noise, model, sum.Memory[..model.Length], stop);
        grid.Release(sum.Memory.Span[..model.Length], plan.SecureAggregation.WeightCap, noise, released.Span);
    }

    /// <summary>
    /// A whole hospital's update as one contribution: clipped to half of the plan's clip, with this hospital's share of
    /// the noise. One patient can turn an update into its opposite, and this changes the sum by the whole clip.
    /// </summary>
    /// <param name="update">Clipped in place. An update that is not finite counts as zero.</param>
    /// <param name="released">As long as <paramref name="update"/>; overwritten.</param>
    public void ReleaseUpdate(Span<double> update, Span<long> released)
    {
        NormClipping.Clip(update, plan.Privacy.Clip / 2);
        grid.Release(update, mostUnits: 1, random, released);
    }

    private async ValueTask SumAsync(
        IClipsPatients trainer, NoiseStream noise, ReadOnlyMemory<double> model, Memory<double> sum,
        CancellationToken stop)
    {
        using var drawn = MemoryPool<int>.Shared.Rent(Math.Max(1, trainer.Patients));
        var count = JobPrivacy.SamplingOf(plan).Draw(noise.Words, trainer.Patients, drawn.Memory.Span);
        try
        {
            await trainer.ClippedSumAsync(model, drawn.Memory[..count], plan.Privacy.Clip, sum, stop);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            throw;
        }
        // Catch every exception: a patient's values may have caused it, so the hub must not learn of it.
        catch (Exception e)
        {
            Cause = e;
            sum.Span.Clear();
        }
    }

    // Takes one step with the noisy sum. FedProx also pulls the weights back to the start of the round.
    private void Step(
        ReadOnlySpan<double> sum, Span<double> weights, ReadOnlySpan<double> start, double perPatient,
        NoiseStream noise)
    {
        var training = plan.Training;
        var pull = training.Algorithm == Algorithm.FedProx ? training.LearningRate * training.ProximalMu : 0;
        foreach (var tensor in plan.Model.Layout.Tensors)
        {
            var decay = tensor.IsRegularized ? training.LearningRate * training.L2 / plan.Patients : 0;
            grid.Step(
                sum.Slice(tensor.Offset, tensor.Length), plan.SecureAggregation.WeightCap, noise,
                weights.Slice(tensor.Offset, tensor.Length), 1 - decay - pull, training.LearningRate * perPatient);
        }
        if (pull > 0)
            TensorPrimitives.MultiplyAdd(start, pull, weights, weights);
    }
}
