using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using FedActors.Core.Steps;
using FedActors.Learning.FedAvg;
using FedActors.Learning.FedSgd;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Protocol.Buffers;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Designs;
using FedActors.Tables.Patients;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.Trainers;

/// <summary>Trains and tests a PyTorch network on one hospital's patients.</summary>
/// <param name="runner">The caller disposes it, because the hospitals of a simulation share one.</param>
/// <param name="model">As the job is signed.</param>
/// <param name="own">For the steps without differential privacy.</param>
public sealed class NetworkTrainer(INetworkRunner runner, ModelMetadata model, HospitalRecords own) : ITrainer
{
    // Every round measures its loss on the same sample, so that chance does not move the curve.
    private const int RowsForLoss = 256;
    private const ulong SeedForLoss = 0;

    private ModelMetadata _model = model;
    private HospitalRecords? _readable;

    public INetworkRunner Runner => runner;

    /// <summary>Draws for a row of a table, anew in each noisy sum. Only tests replace it.</summary>
    internal Func<Table, int, RowRandomness> Draw { get; init; } = (_, _) => RowRandomness.CreateSecret();

    internal NetworkModel Network => new(runner, _model);

    /// <summary>Null unless the job trains a linear probe.</summary>
    internal LinearProbe? Probe => _model.IsProbe ? _model.Network!.Probe : null;

    /// <inheritdoc/>
    public async ValueTask<Readiness> PrepareAsync(ITableModel job, CancellationToken cancellationToken)
    {
        // The questions of a linear probe describe only its regression, and need nothing from this trainer.
        if (job.Facts.Network is not null)
            _model = job.Facts;
        await runner.StartAsync(cancellationToken);
        var missing = TableRules.FindMissing(_model.Design.ListColumns(), own.Train.Table);
        return new Readiness(missing, job.Job.HasNoise ? 1 : own.Train.Rows.Length);
    }

    /// <inheritdoc/>
    public async ValueTask<TrainingResult> TrainAsync(
        TrainingTask task, Memory<byte> update, CancellationToken cancellationToken)
    {
        var records = await SelectAsync(all => all.Train, cancellationToken);
        update.Span.Clear();
        if (records.Rows.Length == 0)
            return TrainingResult.WithoutPatients;
        if (task.Job.Training is FedSgdSettings plan)
            return await ComputeGradientAsync(plan, task, records, update, cancellationToken);
        return await TakeLocalStepsAsync((FedAvgSettings)task.Job.Training, task, records, update, cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken)
    {
        var records = await SelectAsync(all => all.Test, cancellationToken);
        if (records.Count == 0)
            records = await SelectAsync(all => all.Train, cancellationToken);
        return await Network.TestAsync(ReadWeights(model), records, cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask<Predictions> ValidateAsync(
        ReadOnlyMemory<byte> model, CancellationToken cancellationToken) =>
        await Network.TestAsync(
            ReadWeights(model), await SelectAsync(all => all.Validation, cancellationToken), cancellationToken);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <summary>Lets the network compute for the rows of a private query.</summary>
    internal async ValueTask<INetworkOutputs> OpenAsync(
        QueryTable table, ModelMetadata decided, NetworkCall call, CancellationToken cancellationToken)
    {
        var records = table.Records;
        var rows = new NetworkRows(
            runner, await runner.StartAsync(cancellationToken), decided, call.Pass, records, table.GetRow)
        {
            IsStandIn = table.IsDummyRow,
        };
        // The weights and the clipped sum of the last query are garbage by now.
        LargeObjectCollector.Collect((long)sizeof(float) * decided.Layout.Length);
        var weights = call.ReadWeights();
        return new PrivateOutputs(table, rows, weights, row => Draw(records.Table, records.Rows[row]));
    }

    private static float[] ReadWeights(ReadOnlyMemory<byte> bytes) => [.. MemoryMarshal.Cast<byte, float>(bytes.Span)];

    private static void RequireMostlyFinite(long used, int attempted)
    {
        if (2 * used < attempted)
            throw new HospitalFailedException(DivergenceAdvice.OfNetworks);
    }

    // FedSGD: the update is the negative mean gradient of one mini-batch.
    private async ValueTask<TrainingResult> ComputeGradientAsync(
        FedSgdSettings plan, TrainingTask task, PatientRecords records, Memory<byte> update,
        CancellationToken cancellationToken)
    {
        var weights = ReadWeights(task.Model);
        var gradient = new float[weights.Length];
        var batch = plan.CountRows(records.Rows.Length, task.Job.Patients);
        var (loss, used) =
            await Network.SumSampleAsync(batch, task.Seed, weights, records, gradient, cancellationToken);
        TensorPrimitives.Divide(gradient, -Math.Max(1, used), MemoryMarshal.Cast<byte, float>(update.Span));
        // A few bad rows can make up most of a small batch by chance, so a larger sample decides about divergence.
        if (2 * used < batch)
        {
            var sample = await Network.SumSampleAsync(
                RowsForLoss, SeedForLoss, weights, records, new float[weights.Length], cancellationToken);
            RequireMostlyFinite(sample.Used, Math.Min(RowsForLoss, records.Rows.Length));
        }
        // A row whose loss is not finite takes its share out of the update's weight, so that the result can report it.
        return new TrainingResult(records.Rows.Length * used / batch, loss / used);
    }

    // FedAvg: the update is the change of the weights. The loss during the local steps would show how well the model
    // fits this one hospital, which gets worse as the learning rate decays. So the round's model is measured first.
    private async ValueTask<TrainingResult> TakeLocalStepsAsync(
        FedAvgSettings plan, TrainingTask task, PatientRecords records, Memory<byte> update,
        CancellationToken cancellationToken)
    {
        var weights = ReadWeights(task.Model);
        var before = await Network.SumSampleAsync(
            RowsForLoss, SeedForLoss, weights, records, gradient: null, cancellationToken);
        var used =
            await Network.TrainAsync(plan, task.Round, task.Seed, weights, records, task.Progress, cancellationToken);
        var start = MemoryMarshal.Cast<byte, float>(task.Model.Span);
        TensorPrimitives.Subtract(weights, start, MemoryMarshal.Cast<byte, float>(update.Span));
        var rows = records.Rows.Length;
        RequireMostlyFinite(used, plan.CountRows(rows));
        return new TrainingResult(rows * used / plan.CountRows(rows), before.Loss / before.Used);
    }

    private async ValueTask<PatientRecords> SelectAsync(
        Func<HospitalRecords, PatientRecords> choose, CancellationToken cancellationToken)
    {
        if (_readable is null)
        {
            int[] rows = [.. own.Train.Rows, .. own.Test.Rows, .. own.Validation.Rows];
            _readable = own.MoveTo(await Network.RemoveUnreadableAsync(own.Train.Table, rows, cancellationToken));
        }
        return choose(_readable).KeepUsable(_model.Design, onlyLearnable: true);
    }
}
