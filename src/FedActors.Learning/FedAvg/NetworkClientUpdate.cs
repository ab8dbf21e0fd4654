using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using FedActors.Core.Steps;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Protocol.Text;
using FedActors.Tables.Patients;

namespace FedActors.Learning.FedAvg;

/// <summary>FedAvg's ClientUpdate (McMahan et al., 2017, algorithm 1) for a PyTorch network: a few epochs of mini-batch
/// training on one hospital's rows. This class chooses the batches, and the runner takes the optimiser steps.</summary>
internal sealed class NetworkClientUpdate(FedAvgSettings settings, NetworkModel network, TrainingTask task)
{
    /// <summary>Trains for one round.</summary>
    /// <param name="update">Receives the change of the weights, as 32-bit floats.</param>
    public async ValueTask<TrainingResult> RunAsync(
        PatientRecords records, Memory<byte> update, CancellationToken cancellationToken)
    {
        // The loss during the local steps would only show how well the model fits this one hospital, so the global
        // model is measured first.
        var weights = NetworkModel.ReadWeights(task.Model);
        var before = await network.SumFixedSampleAsync(weights, records, gradient: null, cancellationToken);

        var rows = await network.OpenAsync(NetworkPass.Gradient, records, cancellationToken);
        var plannedRows = settings.CountRows(records.Rows.Length);
        var optimizerName = EnumText.Of(settings.Optimizer ?? OptimizerKind.Adam);
        var optimizer = new OptimizerOptions(optimizerName, settings.WeightDecay ?? 0, settings.ProximalWeight);
        var batches = ListBatchesAsync(rows, plannedRows, cancellationToken);
        var usedRows = await rows.Runner.TrainAsync(optimizer, weights, batches, cancellationToken);

        var start = MemoryMarshal.Cast<byte, float>(task.Model.Span);
        TensorPrimitives.Subtract(weights, start, MemoryMarshal.Cast<byte, float>(update.Span));
        NetworkModel.RequireMostlyFinite(usedRows, plannedRows);
        return new TrainingResult(records.Rows.Length * usedRows / plannedRows, before.Loss / before.Used);
    }

    // Each epoch shuffles the rows again. The last epoch may be partial.
    private async IAsyncEnumerable<TrainingBatch> ListBatchesAsync(
        NetworkRows rows, int plannedRows, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var random = new Random(task.Seed.GetHashCode());
        int[] order = [.. Enumerable.Range(0, rows.Records.Rows.Length)];
        for (var done = 0; done < plannedRows;)
        {
            random.Shuffle(order);
            foreach (var batch in order.Take(plannedRows - done).Chunk(settings.BatchSize ?? order.Length))
            {
                task.Progress?.Report(new StepProgress(done, plannedRows));
                var rate = settings.ComputeLearningRate(roundsDone: task.Round - 1 + (double)done / plannedRows);
                var block = await NetworkModel.FillAsync(rows, batch, random, cancellationToken);
                yield return new TrainingBatch(block, rate);
                done += batch.Length;
            }
        }
    }
}
