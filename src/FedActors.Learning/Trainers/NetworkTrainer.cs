using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Protocol.Buffers;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Designs;
using FedActors.Tables.Patients;
using FedActors.Tables.PrivateQueries;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Trainers;

/// <summary>Trains and tests a PyTorch network on one hospital's patients.</summary>
/// <param name="runner">The caller disposes it, because the hospitals of a simulation share one.</param>
/// <param name="model">As the job is signed.</param>
/// <param name="own">For the steps without differential privacy.</param>
public sealed class NetworkTrainer(INetworkRunner runner, ModelMetadata model, HospitalRecords own) : ITrainer
{
    private ModelMetadata _model = model;
    private HospitalRecords? _readable;

    public INetworkRunner Runner => runner;

    /// <summary>Draws for a row of a table, anew in each noisy sum. Only tests replace it.</summary>
    internal Func<Table, int, RowRandomness> Draw { get; init; } = (_, _) => RowRandomness.CreateSecret();

    private NetworkModel Network => new(runner, _model);

    // Null unless the job trains a linear probe.
    private LinearProbe? Probe => _model.IsProbe ? _model.Network!.Probe : null;

    /// <inheritdoc/>
    public async ValueTask<Readiness> PrepareAsync(ITableModel job, CancellationToken cancellationToken)
    {
        // The questions of a linear probe describe only its regression, and need nothing from this trainer.
        if (job.Metadata.Network is not null)
            _model = job.Metadata;
        await runner.StartAsync(cancellationToken);
        var missing = TableRules.FindMissing(_model.Design.ListColumns(), own.Train.Table);
        return new Readiness(missing, job.Context.HasNoise ? 1 : own.Train.Rows.Length);
    }

    /// <inheritdoc/>
    public async ValueTask<TrainingResult> TrainAsync(
        TrainingTask task, Memory<byte> update, CancellationToken cancellationToken)
    {
        var records = await SelectAsync(all => all.Train, cancellationToken);
        update.Span.Clear();
        if (records.Rows.Length == 0)
            return TrainingResult.WithoutPatients;
        return await task.Plan.Algorithm.TrainNetworkAsync(task, Network, records, update, cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask<Predictions> PredictAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken)
    {
        var records = await SelectAsync(all => all.Test, cancellationToken);
        if (records.Count == 0)
            records = await SelectAsync(all => all.Train, cancellationToken);
        return await Network.EvaluateAsync(NetworkModel.ReadWeights(model), records, cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask<Predictions> ValidateAsync(ReadOnlyMemory<byte> model, CancellationToken cancellationToken)
    {
        var records = await SelectAsync(all => all.Validation, cancellationToken);
        return await Network.EvaluateAsync(NetworkModel.ReadWeights(model), records, cancellationToken);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <inheritdoc/>
    public Table? OutlineFeatures(Table table) => Probe is null ? null : FeatureColumns.Outline(Probe, table);

    /// <inheritdoc/>
    /// <remarks>Once a probe has computed its features, its steps need no GPU.</remarks>
    public ValueTask<IDisposable?> ReserveAsync(bool hasReadFiles, CancellationToken cancellationToken) =>
        Probe is not null && hasReadFiles ? default : runner.ReserveGpusAsync(cancellationToken);

    /// <inheritdoc/>
    public async ValueTask<Table?> ReadFilesAsync(JobPatients patients, CancellationToken cancellationToken)
    {
        int[] rows = [.. patients.Train.Rows, .. patients.Test.Rows, .. patients.Validation.Rows];
        return await Network.ReadFilesAsync(patients.Train.Table, rows, cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask<INetworkOutputs?> ComputeOutputsAsync(
        QueryTable table, PrivateQuestion question, CancellationToken cancellationToken)
    {
        if (question is not ModelQuestion { Call: { } call } networkQuestion)
            return null;
        var decided = networkQuestion.Plan.Metadata;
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
