using System.Runtime.CompilerServices;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Trainers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Designs;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Learning.Evaluation;

/// <summary>Applies the final model at a hospital. A script may need a long time, so all sums share one run.</summary>
internal static class FinalPredictions
{
    private static readonly ConditionalWeakTable<JobPatients, Predicted> Cache = [];

    /// <param name="usesHeldOut">Whether only held-out patients count. Otherwise no hospital has any.</param>
    public static Predictor CreatePredictor(TrainingPlan plan, GlobalModel weights, bool usesHeldOut)
    {
        return (patients, cancellationToken) =>
        {
            var tested = usesHeldOut ? patients.Test : patients.Train;
            if (tested.KeepUsable(plan.Model.Design).Count == 0)
                return new ValueTask<Predictions?>(new Predictions(default, Outcomes.None(0)));
            return GetAsync(patients, plan, weights, cancellationToken);
        };
    }

    /// <summary>Null if the model has diverged. The job then ends with a warning, and keeps its model.</summary>
    public static async ValueTask<Predictions?> GetAsync(
        JobPatients patients, TrainingPlan plan, GlobalModel weights, CancellationToken cancellationToken)
    {
        Cache.TryGetValue(patients, out var known);
        if (known?.Job == plan.Hash && known.Weights == weights.Hash)
            return known.Rows;
        var rows = await PredictAsync(patients.Trainer, plan, weights, cancellationToken);
        if (rows is not null && plan.Model.IsBuiltIn)
            rows = rows with { TableRows = SelectEvaluatedRecords(patients, plan).Rows };
        Cache.AddOrUpdate(patients, new Predicted(plan.Hash, weights.Hash, rows));
        if (rows is not null)
            ((ModelPatients)patients).OnEvaluated?.Invoke(plan, weights, rows);
        return rows;
    }

    /// <summary>Warns if a test has fewer patients than the first sum has counted.</summary>
    public static JobResult WarnOfUnevaluated(JobResult result, AnalysisState state, double counted)
    {
        if (result.Metrics is null || state.Find<EvaluationSums>() is not { } sums || sums.Patients >= counted)
            return result;
        return result.Warn(AnalysisFaults.MetricIncomplete,
            "The evaluation is missing some patients, because the model's output was not finite for them or a hospital "
                + "was absent.");
    }

    // The same rows as a TabularTrainer predicts. In a simulation, it has only their numbers.
    private static PatientRecords SelectEvaluatedRecords(JobPatients patients, TrainingPlan plan)
    {
        var heldOut = patients.Test.KeepUsable(plan.Model.Design, onlyLearnable: true);
        return heldOut.Count > 0 ? heldOut : patients.Train.KeepUsable(plan.Model.Design, onlyLearnable: true);
    }

    private static async ValueTask<Predictions?> PredictAsync(
        ITrainer trainer, TrainingPlan plan, GlobalModel weights, CancellationToken cancellationToken)
    {
        try
        {
            if ((await trainer.PrepareAsync(plan, cancellationToken)).Fault is { } fault)
                throw new FaultException(fault);
            var rows = await trainer.PredictAsync(weights.As(plan.Model.Layout).ParameterBytes(), cancellationToken);
            return Array.TrueForAll(rows.Values.ToArray(), double.IsFinite) ? rows : null;
        }
        catch (FaultException e) when (e is not HospitalFailedException)
        {
            return null;
        }
    }

    private sealed record Predicted(Digest Job, Digest Weights, Predictions? Rows);
}
