using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Simulation.Comparisons;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Patients;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Designs;

namespace FedActors.Analyses.Tests.DpAuto;

/// <summary>A <see cref="NoisyRun"/> of a training, from its files.</summary>
internal sealed class NoisyFederation : NoisyRun
{
    private readonly SimulatedJob _job;

    public NoisyFederation(string file, string? data = null, params string[] settings)
        : this(SimulatedJob.Load(CreateOptions(file, data, settings), default))
    {
    }

    public NoisyFederation(SimulatedJob job)
        : base(job.Run, job.Cohort, job.CreateTrainers(folder: "", log: _ => { }, warn: null))
    {
        _job = job;
        Start = job.Start ?? GlobalModel.None;
    }

    /// <summary>The models without noise, on the same test patients.</summary>
    public Task<Baselines> CompareAsync() => BaselineRuns.StartAsync(_job.Training!, threshold: 0.5, "", default);

    /// <summary>The exact fit of all training patients, on the same test patients.</summary>
    public Predictions PredictPooled()
    {
        var baselines = new BaselineRuns(_job.Data, _job.Training!.Model);
        return InMemoryRun.Wait(baselines.TryRunAsync([baselines.PoolHospitals()], default)).Rows!;
    }

    public async Task<Outcome> TrainAsync(ulong seed)
    {
        var finished = await RunAsync(seed);
        var training = _job.Training!.WithImputation(TrainedModel.ReadPlan(finished.Result).Design);
        var tested = await PredictAsync(finished.State.Weights);
        return new Outcome(finished.Result, tested, finished.Rounds, await PredictAsync(finished.Trained))
        {
            Data = training.Data,
            Design = training.Model.Metadata.Design,
            Weights = [.. finished.State.Weights.As(_job.Plan.Model.Layout).Parameters],
        };

        async Task<Predictions> PredictAsync(GlobalModel weights) =>
            (await TestPredictions.RunAsync(training, weights.As(_job.Plan.Model.Layout), folder: "", default)).All;
    }

    /// <summary>Runs with the seeds from 1 on.</summary>
    public async Task<List<Outcome>> TrainManyAsync(int runs)
    {
        var outcomes = new List<Outcome>();
        for (var seed = 1; seed <= runs; seed++)
            outcomes.Add(await TrainAsync((ulong)seed));
        return outcomes;
    }

    /// <param name="Tested">The final model's predictions for the test patients.</param>
    /// <param name="Uncalibrated">The same before the recalibration.</param>
    public sealed record Outcome(
        JobResult Result, Predictions Tested, List<RoundRecord> Rounds, Predictions Uncalibrated)
    {
        /// <summary>With the missing values filled as this run's model fills them.</summary>
        public required FederatedData Data { get; init; }

        public required ModelDesign Design { get; init; }

        public required double[] Weights { get; init; }

        public Metrics Metrics => Evaluator.Score(Tested);

        public IEnumerable<string> Codes => Result.Warnings.Select(warning => warning.Code);
    }
}
