using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Tables.Patients;

namespace FedActors.Learning.FedSgd;

/// <summary>A hospital's step in FedSGD: its update is the negative mean gradient of one mini-batch.</summary>
internal sealed class MiniBatchGradient(FedSgdSettings settings, NetworkModel network, TrainingTask task)
{
    /// <summary>Computes the update of one round.</summary>
    /// <param name="update">Receives the negative gradient, as 32-bit floats.</param>
    public async ValueTask<TrainingResult> RunAsync(
        PatientRecords records, Memory<byte> update, CancellationToken cancellationToken)
    {
        var weights = NetworkModel.ReadWeights(task.Model);
        var gradient = new float[weights.Length];
        var batchSize = settings.CountRows(records.Rows.Length, task.Plan.Patients);
        var (loss, usedRows) =
            await network.SumSampleAsync(batchSize, task.Seed, weights, records, gradient, cancellationToken);
        TensorPrimitives.Divide(gradient, -Math.Max(1, usedRows), MemoryMarshal.Cast<byte, float>(update.Span));

        // A few bad rows can make up most of a small batch by chance, so a larger sample decides about divergence.
        if (2 * usedRows < batchSize)
        {
            var sample =
                await network.SumFixedSampleAsync(weights, records, new float[weights.Length], cancellationToken);
            NetworkModel.RequireMostlyFinite(sample.Used, Math.Min(NetworkModel.FixedSampleSize, records.Rows.Length));
        }
        // A row whose loss is not finite takes its share out of the update's weight, so that the result can report it.
        return new TrainingResult(records.Rows.Length * usedRows / batchSize, loss / usedRows);
    }
}
