//  How a hospital's update gets its noise
//      patient-local:        several steps w -= rate * (noisy gradient + (l2 / N) w). Each sum has the whole noise.
//      patient-distributed:  one sum with this hospital's share of the noise, as integers.
//                            Each hospital takes the step from the opened sum.
//      NoisySum makes each sum. It is divided by the public rate times the public number of patients.
//  Source:   Abadi et al., "Deep learning with differential privacy", CCS 2016, Algorithm 1;
//            Kairouz, Liu, Steinke, ICML 2021.
//  Output:   the noisy sums and what follows from them, no loss, norm or batch size. Proof: PrivateTraining.md

using System.Numerics.Tensors;
using FedActors.Core.Noise;
using FedActors.Core.Privacy;
using FedActors.Core.Steps;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Numerics;

namespace FedActors.Learning.Training;

/// <summary>
/// The functions that a hospital runs after it charged its ledger. Each call is a release and draws new noise.
/// </summary>
/// <param name="sums">Makes the sums of this round, with the noise of the job.</param>
/// <param name="random">The operating system's generator.</param>
public sealed class PrivateTraining(TrainingJob job, NoisySum sums, IRandomSource random)
{
    /// <summary>The grid of the released sums.</summary>
    public NoisyGrid Grid => sums.Grid;

    /// <summary>Trains for a round with all of the noise inside the hospital.</summary>
    /// <param name="nominalPatients">The hospital's public number of patients, at least 1.</param>
    /// <param name="model">The round's parameters.</param>
    /// <param name="update">As long as <paramref name="model"/>; overwritten. All zeros if a weight is not finite; this
    /// depends only on the noisy sums.</param>
    /// <returns>The means of the steps' <see cref="SideTotals"/>.</returns>
    public async ValueTask<double[]> TrainAsync(
        Func<ReadOnlyMemory<double>, CancellationToken, ValueTask<IPatientVectors>> splitGradients,
        long nominalPatients, ReadOnlyMemory<double> model, Memory<double> update, CancellationToken stop)
    {
        var perPatient = 1 / (job.Privacy.SamplingRate * nominalPatients);
        model.CopyTo(update);
        var totals = new double[Grid.Dimension - model.Length];
        using var noise = Grid.Open(random);
        for (var step = 0; step < job.Steps.LocalSteps; step++)
        {
            var sum = await sums.DrawAndAddAsync(await splitGradients(update, stop), noise, stop);
            Step(sum, update.Span, model.Span, perPatient, noise);
            Grid.Step(sum, model.Length, job.SecureAggregation.WeightCap, noise, totals, keep: 1, rate: -1);
        }
        TensorPrimitives.Subtract(update.Span, model.Span, update.Span);
        if (!TensorPrimitives.IsFiniteAll<double>(update.Span))
            update.Span.Clear();
        return Array.ConvertAll(totals, total => total / Grid.Clip / job.Steps.LocalSteps);
    }

    // Takes one step with the noisy sum. FedProx also pulls the weights back to the start of the round.
    private void Step(
        ClippedSum sum, Span<double> weights, ReadOnlySpan<double> start, double perPatient, NoiseStream noise)
    {
        var training = job.Steps;
        var pull = training.LearningRate * training.Pull;
        foreach (var tensor in job.Model.Layout.Tensors)
        {
            var decay = tensor.IsRegularized ? training.LearningRate * training.L2 / job.Patients : 0;
            Grid.Step(
                sum, tensor.Offset, job.SecureAggregation.WeightCap, noise,
                weights.Slice(tensor.Offset, tensor.Length), 1 - decay - pull, training.LearningRate * perPatient);
        }
        if (pull > 0)
            TensorPrimitives.MultiplyAdd(start, pull, weights, weights);
    }
}
