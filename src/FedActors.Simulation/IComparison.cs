using System.Collections.Immutable;
using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;
using FedActors.Data.Programs;
using FedActors.Reports.Comparisons;

namespace FedActors.Simulation;

/// <summary>What only a simulation can do, because it has all patients: test a model on all held-out patients, and
/// train the models that the federated model is compared with.</summary>
internal interface IComparison
{
    /// <summary>Patients that judge the model after each round; null if that takes too long.</summary>
    PatientTable? TestPatients { get; }

    /// <summary>Trains the other models.</summary>
    Task<Baselines> TrainOthersAsync(CancellationToken cancel);

    /// <summary>The model's predictions for <see cref="FederatedData.Test"/>.</summary>
    ValueTask<ReadOnlyMemory<double>> PredictAsync(ImmutableArray<double> parameters, CancellationToken cancel);

    /// <summary>The images of some rows of <see cref="FederatedData.Test"/>, which has a column <c>file</c>.</summary>
    Task<IReadOnlyList<SeenImage>> ShowAsync(
        ImmutableArray<double> parameters, ImmutableArray<int> rows, CancellationToken cancel);

    /// <param name="threshold">For a binary outcome: the probability from which a case counts as positive.</param>
    /// <param name="folder">Where a program may work.</param>
    static IComparison Of(SimulatedJob job, double threshold, string folder) => job.Program is { } program
        ? new ProgramComparison(job, program, threshold, folder)
        : new TabularComparison(job, threshold);
}

/// <summary>For models that FedActors trains.</summary>
internal sealed class TabularComparison(SimulatedJob job, double threshold) : IComparison
{
    public PatientTable? TestPatients => job.Data.Test;

    public Task<Baselines> TrainOthersAsync(CancellationToken cancel) =>
        Task.Factory.StartNew(() => Baselines.Of(job.Data, job.Plan, threshold), cancel,
            TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public ValueTask<ReadOnlyMemory<double>> PredictAsync(
        ImmutableArray<double> parameters, CancellationToken cancel) =>
        ValueTask.FromResult(ModelCatalog.Create(job.Plan.Model).Predict(parameters.AsSpan(), job.Data.Test).Answers);

    // An encoder turned images into a table. If the query returns their files, the report can show them.
    public Task<IReadOnlyList<SeenImage>> ShowAsync(
        ImmutableArray<double> parameters, ImmutableArray<int> rows, CancellationToken cancel)
    {
        var tests = Records.All(job.Data.TestRecords);
        string[] names = [.. rows.Select(row => tests.Table.Files!.Text(tests.Rows[row]) ?? "")];
        return Task.FromResult(ImagePrograms.Previews(names, job.Source.Folders, cancel));
    }
}

/// <summary>
/// For models that a hospital's own program trains. The program trains each other model in as many rounds as the
/// federation, on the patients of one hospital or of all.
/// </summary>
internal sealed class ProgramComparison(
    SimulatedJob job, TrainerProgram program, double threshold, string folder) : IComparison
{
    private readonly Records _tests = Records.All(job.Data.TestRecords);

    public PatientTable? TestPatients => null;

    public async Task<Baselines> TrainOthersAsync(CancellationToken cancel)
    {
        var (alone, answers) = (ImmutableArray.CreateBuilder<AloneModel>(), new List<ReadOnlyMemory<double>>());
        foreach (var one in job.Data.Hospitals)
        {
            var (parameters, own, failed) = await TrainAsync(one.Hospital.FileName, one.TrainRecords!, cancel);
            alone.Add(new AloneModel(one.Hospital, one.Train.Units, parameters, MetricsOf(own))
            {
                Failed = failed,
                Answers = own,
            });
            answers.Add(own);
        }
        var all = Records.All(job.Data.Hospitals.Select(one => one.TrainRecords!));
        var pooled = await TrainAsync("all", all, cancel, job.Data.Hospitals.Length);
        var isWhole = alone.All(one => one.Failed.Length == 0);
        return new Baselines(
            pooled.Parameters, MetricsOf(pooled.Answers), alone.ToImmutable(),
            isWhole ? MetricsOf(Baselines.MeanOf(answers)) : null)
        {
            PooledFailed = pooled.Failed,
            EnsembleFailed = isWhole ? "" : "A hospital has no model of its own.",
        };
    }

    public async ValueTask<ReadOnlyMemory<double>> PredictAsync(
        ImmutableArray<double> parameters, CancellationToken cancel)
    {
        // The program needs patients to train on. Only its predictions are used.
        await using var trainer = TrainerOf(job.Data.Hospitals[0].TrainRecords!, "test");
        await PrepareAsync(trainer, cancel);
        return (await trainer.PredictAsync(BytesOf(parameters.AsSpan()), cancel)).Answers;
    }

    public async Task<IReadOnlyList<SeenImage>> ShowAsync(
        ImmutableArray<double> parameters, ImmutableArray<int> rows, CancellationToken cancel)
    {
        if (job.Plan.Model.IsUnknownProgram || rows.IsEmpty)
            return [];
        await using var trainer = TrainerOf(job.Data.Hospitals[0].TrainRecords!, "show");
        await PrepareAsync(trainer, cancel);
        return await trainer.ShowAsync(BytesOf(parameters.AsSpan()), rows, cancel);
    }

    private async Task<(ImmutableArray<double> Parameters, ReadOnlyMemory<double> Answers, string Failed)> TrainAsync(
        string name, Records patients, CancellationToken cancel, int hospitals = 1)
    {
        // A program tests the model of every round. A declared network can wait until the last one.
        var isNetwork = !job.Plan.Model.IsUnknownProgram;
        await using var trainer = TrainerOf(patients, $"compare-{name}", isNetwork ? new(_tests.Table, [], []) : null);
        try
        {
            var plan = PlanFor(hospitals);
            await PrepareAsync(trainer, cancel);
            var model = job.Start?.Parameters.ToArray() ?? [.. plan.Model.Layout.Start(plan.Seed)];
            var change = new double[model.Length];
            var update = new byte[job.Plan.Model.Element.Size() * model.Length];
            for (var round = 1; round <= job.Plan.Training.Rounds; round++)
            {
                var task = new TrainingTask(plan, round, BytesOf(model), (ulong)(job.Plan.Seed + round));
                await trainer.TrainAsync(task, update, cancel);
                job.Plan.Model.Element.Read(update, change);
                System.Numerics.Tensors.TensorPrimitives.Add(model, change, model);
            }
            return ([.. model], isNetwork
                ? await PredictAsync([.. model], cancel)
                : (await trainer.PredictAsync(BytesOf(model), cancel)).Answers, "");
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            return ([], default, e.Message);
        }
    }

    // A network on all data takes as many steps as all hospitals together. With noise, the job's steps suit noisy sums
    // only, so the other models take the usual steps.
    private JobPlan PlanFor(int hospitals)
    {
        var (plan, training) = (job.Plan, job.Plan.Training);
        if (plan.Model.IsUnknownProgram)
            return plan;
        if (plan.Privacy.Mode != PrivacyMode.Off)
            training = training with
            {
                LocalSteps = NetworkPlan.UsualSteps,
                BatchSize = NetworkPlan.UsualBatch,
                LearningRate = NetworkPlan.UsualRate,
            };
        return plan with { Training = training with { LocalSteps = hospitals * training.LocalSteps } };
    }

    private ProgramTrainer TrainerOf(Records patients, string name, Records? tests = null) =>
        new(program, job.FolderOf(patients, tests ?? _tests), Path.Combine(folder, name), _ => { });

    private async Task PrepareAsync(ProgramTrainer trainer, CancellationToken cancel)
    {
        if ((await trainer.PrepareAsync(job.Plan, cancel)).Fault is { } fault)
            throw new Core.Faults.FaultException(fault);
    }

    private byte[] BytesOf(ReadOnlySpan<double> parameters)
    {
        var bytes = new byte[job.Plan.Model.Element.Size() * parameters.Length];
        job.Plan.Model.Element.Write(parameters, bytes);
        return bytes;
    }

    private ComparedMetrics? MetricsOf(ReadOnlyMemory<double> answers) =>
        answers.IsEmpty ? null : ComparedMetrics.Of(job.Data.Test, answers, threshold);
}
