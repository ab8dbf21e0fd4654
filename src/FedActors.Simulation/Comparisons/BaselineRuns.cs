using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Reports.Comparisons;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Patients;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Fits;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Comparisons;

/// <summary>Runs a <see cref="BaselineJob"/> at each hospital alone, and at one hospital that has all patients. For a
/// job with differential privacy, the hospitals also run it together. Each model is tested on all test patients. For
/// survival, the pooled fit is stratified by hospital.</summary>
/// <param name="threshold">For a binary outcome: the probability from which a case counts as positive.</param>
internal sealed class BaselineRuns(FederatedData data, TrainableModel model, double threshold = 0.5)
{
    private readonly BaselineJob _job = new(model.Plan);

    private bool HasNoise => model.Weights.Job.HasNoise;

    private GlobalModel Start { get; init; } = GlobalModel.None;

    // Null if FedActors trains the model itself.
    private Func<HospitalData, ITrainer>? OpenTrainer { get; init; }

    /// <summary>Begins the runs of a simulated job.</summary>
    /// <param name="folder">Where a script may work.</param>
    public static Task<Baselines> StartAsync(
        SimulatedTraining job, double threshold, string folder, CancellationToken cancellationToken)
    {
        var runs = new BaselineRuns(job.Data, job.Model, threshold)
        {
            Start = job.Opened.Start ?? GlobalModel.None,
            OpenTrainer = job.Opened.IsBuiltIn ? null : Open,
        };
        return runs.RunAsync(cancellationToken);

        ITrainer Open(HospitalData own) => job.OpenTrainer(
            own, PatientRecords.All(job.Data.TestRecords), Path.Combine(folder, $"compare-{own.Hospital.FileName}"));
    }

    /// <summary>Trains and tests all models. If a run gives no model, its metrics say why.</summary>
    public async Task<Baselines> RunAsync(CancellationToken cancellationToken)
    {
        // The runs with all patients take the longest, so they start first. An exact fit is the same in both.
        List<HospitalData[]> runs = [[Pool()], .. data.Hospitals.Select(one => new[] { one })];
        if (HasNoise && !_job.IsExactFit)
            runs.Insert(0, [.. data.Hospitals]);
        var models = new Tested[runs.Count];
        var next = -1;

        // In the thread pool, the runs would hold up the federation. Scripts would compete, for example for a GPU.
        var threads = Enumerable.Range(0, OpenTrainer is null ? Environment.ProcessorCount : 1);
        await Task.WhenAll(threads.Select(
            _ => Task.Factory.StartNew(
                Work, cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
        var own = models[^data.Hospitals.Length..];
        var pooled = models[^(own.Length + 1)];
        var alone = data.Hospitals.Zip(own, (hospital, tested) => Baselines.Label(hospital, tested.Metrics));
        return new Baselines(pooled.Metrics, AloneSummary.Of([.. alone]), Average(own))
        {
            PooledParameters = _job.HasOwnScales ? [] : pooled.Parameters,
            WithoutNoise = HasNoise ? models[0].Metrics : null,
        };

        void Work()
        {
            while (Interlocked.Increment(ref next) is var at && at < models.Length)
                models[at] = InMemoryRun.Wait(TryRunAsync(runs[at], cancellationToken));
        }
    }

    internal HospitalData Pool() =>
        new(new HospitalId("all"), PatientTable.Concat([.. data.Hospitals.Select(one => one.Train)]), data.Test)
        {
            TrainRecords = PatientRecords.All(data.Hospitals.Select(one => one.TrainRecords!)),
            ValidationRecords = PatientRecords.All(data.Hospitals.Select(one => one.ValidationRecords!)),
        };

    internal async ValueTask<Tested> TryRunAsync(HospitalData[] hospitals, CancellationToken cancellationToken)
    {
        var trainers = new List<ITrainer>();
        try
        {
            var sample = hospitals is [var only] ? only.Train : Pool().Train;
            var patients = new Dictionary<HospitalId, IJobData>();
            foreach (var own in hospitals)
            {
                trainers.Add(OpenTrainer?.Invoke(own) ?? _job.CreateTrainer(own, data, sample));
                patients[own.Hospital] = new ModelPatients(own.TrainRecords!, own.TestRecords!, trainers[^1]);
            }
            var run = _job.Open(sample.Rows);
            // The job's first weights fit only the job's scales.
            var state = InMemoryRun.Run(run, _job.HasOwnScales ? GlobalModel.None : Start, patients, cancellationToken);
            if (run.Finish(state, rounds: [], members: []).Warnings.FirstOrDefault(DeniesFit) is { } warning)
                return new Tested(Fail($"{warning}"));

            var weights = state.Weights.As(model.Facts.Layout);
            await trainers[0].PrepareAsync(_job.Model, cancellationToken);
            var rows = await trainers[0].PredictAsync(weights.ParameterBytes(), cancellationToken);
            var metrics = ComparedMetrics.Of(rows, threshold) ?? Fail("The script measured nothing for this model.");
            return new Tested(metrics, rows) { Parameters = [.. weights.Parameters] };
        }
        catch (FaultException e)
        {
            return new Tested(Fail($"{e.Faults[0].Code}: {e.Faults[0].What}"));
        }
        finally
        {
            foreach (var trainer in trainers)
                await trainer.DisposeAsync();
        }
    }

    private bool DeniesFit(JobResult.Warning warning)
    {
        if (warning.Code == RegressionFaults.NotConverged.Code())
            return !_job.MayStopEarly;
        return warning.Code == RegressionFaults.Separation.Code();
    }

    // As the mean of the metrics does, it leaves out a hospital without a model.
    private ComparedMetrics Average(Tested[] alone)
    {
        var all = alone.Select(one => one.Rows).OfType<Predictions>().ToList();
        if (all.Count == 0)
            return Fail("No hospital has a model of its own.");
        if (model.Facts.Network?.Mask is not null)
            return Fail("The masks of several models are not averaged.");
        if (all.Exists(rows => rows.Truth.Rows != data.Test.Rows || rows.Match != OutcomeMatch.SameRows))
            return Fail("The script did not send a prediction and the outcome of patients.csv, row by row.");
        var mean = new double[all[0].Answers.Length];
        foreach (var rows in all)
            TensorPrimitives.Add(mean, rows.Answers.Span, mean);
        TensorPrimitives.Divide(mean, all.Count, mean);
        return ComparedMetrics.Of(new Predictions(mean, all[0].Truth) { Patients = data.Test.UnitOfRow }, threshold)!;
    }

    private ComparedMetrics Fail(string reason) => ComparedMetrics.Fail(data.Test.Rows, reason);

    internal sealed record Tested(ComparedMetrics Metrics, Predictions? Rows = null)
    {
        public ImmutableArray<double> Parameters { get; init; } = [];
    }
}
