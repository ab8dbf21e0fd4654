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
/// survival, the pooled fit is stratified by hospital. The single-hospital models of a private regression or a
/// linear probe are the <see cref="LocalModels"/>.</summary>
/// <param name="threshold">For a binary outcome: the probability from which a case counts as positive.</param>
internal sealed class BaselineRuns(FederatedData data, TrainableModel model, double threshold = 0.5)
{
    private readonly BaselineJob _job = new(model.Plan);

    private bool HasNoise => model.Weights.Context.HasNoise;

    private GlobalModel InitialModel { get; init; } = GlobalModel.None;

    // Null if FedActors trains the model itself.
    private Func<HospitalData, ITrainer>? OpenTrainer { get; init; }

    /// <summary>Begins the runs of a simulated job.</summary>
    /// <param name="folder">Where a script may work.</param>
    public static Task<Baselines> StartAsync(
        SimulatedTraining job, double threshold, string folder, CancellationToken cancellationToken)
    {
        var runs = new BaselineRuns(job.Data, job.Model, threshold)
        {
            InitialModel = job.Opened.Start ?? GlobalModel.None,
            OpenTrainer = job.IsBuiltIn ? null : Open,
        };
        return runs.RunAsync(cancellationToken);

        ITrainer Open(HospitalData hospital) => job.OpenTrainer(
            hospital, PatientRecords.All(job.Data.TestRecords),
            Path.Combine(folder, $"compare-{hospital.Hospital.FileName}"));
    }

    /// <summary>Trains and tests all models. If a run gives no model, its metrics say why.</summary>
    public async Task<Baselines> RunAsync(CancellationToken cancellationToken)
    {
        // The runs with all patients take the longest, so they start first. An exact fit is the same in both.
        List<HospitalData[]> runs =
            [[PoolHospitals()], .. data.Hospitals.Select(hospitalData => new[] { hospitalData })];
        if (HasNoise && !_job.IsExact)
            runs.Insert(0, [.. data.Hospitals]);
        var models = new EvaluatedModel[runs.Count];
        var firstLocalRun = runs.Count - data.Hospitals.Length;
        var isAdapted = _job.IsExact && (HasNoise || _job.HasProbeFeatures);
        var local = isAdapted ? new LocalModels(data, model.Metadata.Design, threshold) : null;
        var lastClaimedRun = -1;

        // Use dedicated threads, because these runs would starve the federation's thread pool. Scripts run one at a
        // time, because they would compete for resources such as a GPU.
        var threads = Enumerable.Range(0, OpenTrainer is null ? Environment.ProcessorCount : 1);
        await Task.WhenAll(threads.Select(
            _ => Task.Factory.StartNew(
                RunPending, cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
        var localModels = models[firstLocalRun..];
        var pooled = models[firstLocalRun - 1];
        var alone =
            data.Hospitals.Zip(localModels, (hospital, evaluated) => Baselines.Label(hospital, evaluated.Metrics));
        return new Baselines(pooled.Metrics, AloneSummary.Create([.. alone]), EvaluateEnsemble(localModels))
        {
            PooledParameters = _job.StandardizesInputs ? [] : pooled.Parameters,
            WithoutNoise = HasNoise ? models[0].Metrics : null,
            Local = local,
        };

        void RunPending()
        {
            while (Interlocked.Increment(ref lastClaimedRun) is var index && index < models.Length)
            {
                cancellationToken.ThrowIfCancellationRequested();
                models[index] = local is not null && index >= firstLocalRun
                    ? local.EvaluateLocal(index - firstLocalRun)
                    : InMemoryRun.Wait(TryRunAsync(runs[index], cancellationToken));
            }
        }
    }

    internal HospitalData PoolHospitals() =>
        new(new HospitalId("all"), PatientTable.Concat([.. data.Hospitals.Select(hospital => hospital.Train)]),
            data.Test)
        {
            TrainRecords = PatientRecords.All(data.Hospitals.Select(hospital => hospital.TrainRecords!)),
            TestRecords = PatientRecords.All(data.Hospitals.Select(hospital => hospital.TestRecords!)),
            ValidationRecords = PatientRecords.All(data.Hospitals.Select(hospital => hospital.ValidationRecords!)),
        };

    internal async ValueTask<EvaluatedModel> TryRunAsync(HospitalData[] hospitals, CancellationToken cancellationToken)
    {
        var trainers = new List<ITrainer>();
        try
        {
            var sample = hospitals is [var soleHospital] ? soleHospital.Train : PoolHospitals().Train;
            var patients = new Dictionary<HospitalId, IJobData>();
            foreach (var hospital in hospitals)
            {
                trainers.Add(OpenTrainer?.Invoke(hospital) ?? _job.CreateTrainer(hospital, data, sample));
                patients[hospital.Hospital] =
                    new ModelPatients(hospital.TrainRecords!, hospital.TestRecords!, trainers[^1]);
            }
            var run = _job.Open(sample.Rows, isFederated: hospitals.Length > 1);
            // The job's initial weights are valid only with the job's input scaling.
            var state = InMemoryRun.Run(
                run, _job.StandardizesInputs ? GlobalModel.None : InitialModel, patients, cancellationToken);
            if (run.Finish(state, rounds: [], members: []).Warnings.FirstOrDefault(IndicatesFailedFit) is { } warning)
                return new EvaluatedModel(CreateFailedMetrics($"{warning}"));

            var weights = state.Weights.As(model.Metadata.Layout);
            await trainers[0].PrepareAsync(_job.Model, cancellationToken);
            var predictions = await trainers[0].PredictAsync(weights.ParameterBytes(), cancellationToken);
            var metrics = ComparedMetrics.Evaluate(predictions, threshold)
                ?? CreateFailedMetrics("The script reported no metrics for this model.");
            return new EvaluatedModel(metrics, predictions) { Parameters = [.. weights.Parameters] };
        }
        catch (FaultException e)
        {
            return new EvaluatedModel(CreateFailedMetrics($"{e.Faults[0].Code}: {e.Faults[0].What}"));
        }
        finally
        {
            foreach (var trainer in trainers)
                await trainer.DisposeAsync();
        }
    }

    private bool IndicatesFailedFit(JobResult.Warning warning)
    {
        if (warning.Code == RegressionFaults.NotConverged.Code())
            return !_job.MayStopEarly;
        return warning.Code == RegressionFaults.Separation.Code();
    }

    // Evaluates the mean of the local models' predictions. Hospitals without a model are skipped, as they are in the
    // mean of the local metrics.
    private ComparedMetrics EvaluateEnsemble(EvaluatedModel[] alone)
    {
        var localPredictions = alone.Select(evaluatedModel => evaluatedModel.Rows).OfType<Predictions>().ToList();
        if (localPredictions.Count == 0)
            return CreateFailedMetrics("No hospital has a local model.");
        if (model.Metadata.Network?.Mask is not null)
            return CreateFailedMetrics("The masks of several models are not averaged.");
        if (localPredictions.Exists(
            predictions => predictions.Truth.Rows != data.Test.Rows || predictions.Match != OutcomeMatch.SameRows))
            return CreateFailedMetrics(
                "The script did not send a prediction and the outcome of patients.csv, row by row.");
        var mean = new double[localPredictions[0].Values.Length];
        foreach (var predictions in localPredictions)
            TensorPrimitives.Add(mean, predictions.Values.Span, mean);
        TensorPrimitives.Divide(mean, localPredictions.Count, mean);
        return ComparedMetrics.Evaluate(
            new Predictions(mean, localPredictions[0].Truth) { Patients = data.Test.UnitOfRow }, threshold)!;
    }

    private ComparedMetrics CreateFailedMetrics(string reason) => ComparedMetrics.CreateFailed(data.Test.Rows, reason);

    internal sealed record EvaluatedModel(ComparedMetrics Metrics, Predictions? Rows = null)
    {
        public ImmutableArray<double> Parameters { get; init; } = [];
    }
}
