using FedActors.Core.Results;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Simulation.Comparisons;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Patients;
using FedActors.Statistics.Evaluation;

namespace FedActors.Simulation.Tests.TuningFree;

/// <summary>A <see cref="NoisyRun"/> of a training, from its files.</summary>
internal sealed class NoisyFederation : NoisyRun
{
    private readonly SimulatedJob _job;

    public NoisyFederation(string file, string? data = null, params string[] settings)
        : this(SimulatedJob.Load(CreateOptions(file, data, settings), default))
    {
    }

    private NoisyFederation(SimulatedJob job) : base(job.Run, job.Cohort, job.CreateTrainers()) => _job = job;

    /// <summary>The exact fit of all training patients, on the same test patients.</summary>
    public Predictions PredictPooled()
    {
        var baselines = new BaselineRuns(_job.Data, _job.Training!.Model);
        return DirectRun.Wait(baselines.TryRunAsync(baselines.Pool(), default)).Rows!;
    }

    public async Task<Outcome> TrainAsync(ulong seed)
    {
        var (result, state, rounds) = await RunAsync(seed);
        var weights = state.Weights.As(_job.Plan.Model.Layout).Parameters;
        var patients = _job.Training!.Refill(TrainedModel.ReadPlan(result).Design).Data.Test;
        return new Outcome(result, ModelCatalog.Create(_job.Plan.Model).Predict(weights, patients), rounds);
    }

    /// <param name="Tested">The final model's predictions for the test patients.</param>
    public sealed record Outcome(JobResult Result, Predictions Tested, List<RoundRecord> Rounds)
    {
        public Metrics Metrics => Evaluator.Score(Tested);

        public IEnumerable<string> Codes => Result.Warnings.Select(warning => warning.Code);
    }
}
