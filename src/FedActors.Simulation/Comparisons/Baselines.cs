using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Learning.Models;
using FedActors.Learning.Trainers;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Reports.Comparisons;
using FedActors.Tables.Patients;

namespace FedActors.Simulation.Comparisons;

/// <summary>
/// The models that the federated model is compared with. Only a simulation can train them. All are fitted to the same
/// objective and tested on the same patients. For survival, the pooled fit is stratified by hospital.
/// </summary>
/// <param name="PooledParameters">The parameters of the model trained on all rows together; empty if it failed.</param>
/// <param name="Pooled">The metrics of that model; null if it failed.</param>
/// <param name="Alone">Each hospital's own model, in order of id.</param>
/// <param name="Ensemble">The metrics of the mean of the hospitals' predictions. Hospitals can get this without
/// federated training. Null if it failed.</param>
public sealed record Baselines(
    ImmutableArray<double> PooledParameters, ComparedMetrics? Pooled, ImmutableArray<AloneModel> Alone,
    ComparedMetrics? Ensemble)
{
    /// <summary>Why there is no pooled model; empty if there is one.</summary>
    public string PooledFailed { get; init; } = "";

    /// <summary>Why there is no ensemble; empty if there is one.</summary>
    public string EnsembleFailed { get; init; } = "";

    /// <summary>For a run without a comparison.</summary>
    public static Baselines LeftOut(FederatedData data)
    {
        return new Baselines([], null, [.. data.Hospitals.Select(one =>
            new AloneModel(one.Hospital, one.Train.Units, [], null) { Failed = RunSummary.NotAsked })], null)
        {
            PooledFailed = RunSummary.NotAsked,
            EnsembleFailed = RunSummary.NotAsked,
        };
    }

    /// <summary>Trains all models. If a model cannot be fitted, the result says why.</summary>
    /// <param name="threshold">For a binary outcome: the probability from which a case counts as positive.</param>
    public static Baselines Of(FederatedData data, TrainableModel model, double threshold = 0.5)
    {
        var hospitals = data.Hospitals;
        // The pooled fit takes the longest, so it starts first. Its table is the last one.
        PatientTable[] tables =
            [.. hospitals.Select(one => one.Train), PatientTable.Concat([.. hospitals.Select(one => one.Train)])];
        var fits = new Fitted[tables.Length];
        var next = tables.Length;
        // The fits get threads of their own. In the thread pool, they would hold up the federation's rounds.
        Task.WaitAll(Enumerable.Range(0, Environment.ProcessorCount).Select(_ => Task.Factory.StartNew(() =>
        {
            while (Interlocked.Decrement(ref next) is >= 0 and var at)
                fits[at] = Fit(model, tables[at], data.Test, threshold);
        }, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
        var pooled = fits[^1];
        var alone = fits[..^1];
        var without = hospitals.Where((_, h) => alone[h].Metrics is null).Select(one => one.Hospital).ToArray();
        return new Baselines(
            pooled.Parameters, pooled.Metrics,
            [.. hospitals.Select((one, h) =>
                new AloneModel(one.Hospital, one.Train.Units, alone[h].Parameters, alone[h].Metrics)
                {
                    Failed = alone[h].Failed,
                    Trial = alone[h].Metrics is null ? null : Trial.Divide(data, alone[h].Answers),
                })],
            without.Length > 0
                ? null
                : ComparedMetrics.Of(data.Test.Pair(MeanOf([.. alone.Select(one => one.Answers)])), threshold))
        {
            PooledFailed = pooled.Failed,
            EnsembleFailed = without.Length switch
            {
                0 => "",
                1 => $"{without[0]} has no model of its own.",
                _ => $"{without.Length:#,0} hospitals have no model of their own.",
            },
        };
    }

    private static Fitted Fit(TrainableModel model, PatientTable patients, PatientTable test, double threshold)
    {
        try
        {
            var parameters = model.Train(patients);
            var predictions = model.Predict(parameters, test);
            return new Fitted([.. parameters], predictions.Answers, ComparedMetrics.Of(predictions, threshold), "");
        }
        catch (FaultException e)
        {
            return new Fitted([], Answers: default, null, $"{e.Faults[0].Code}: {e.Faults[0].What}");
        }
        // The answers are not finite, or the number of steps overflows.
        catch (Exception e) when (e is ArgumentException or ArithmeticException)
        {
            return new Fitted([], Answers: default, null, "Its weights or its answers are not finite.");
        }
    }

    /// <summary>The mean of several models' predictions for the same patients.</summary>
    internal static double[] MeanOf(IReadOnlyList<ReadOnlyMemory<double>> answers)
    {
        var mean = new double[answers[0].Length];
        foreach (var one in answers)
            TensorPrimitives.Add(mean, one.Span, mean);
        TensorPrimitives.Divide(mean, answers.Count, mean);
        return mean;
    }

    private sealed record Fitted(
        ImmutableArray<double> Parameters, ReadOnlyMemory<double> Answers, ComparedMetrics? Metrics, string Failed);
}

/// <summary>One hospital's model of its own.</summary>
/// <param name="TrainedOn">The hospital's training patients.</param>
/// <param name="Metrics">Null if the model failed.</param>
public sealed record AloneModel(
    HospitalId Hospital, int TrainedOn, ImmutableArray<double> Parameters, ComparedMetrics? Metrics)
{
    /// <summary>Null if there is no model.</summary>
    public Trial? Trial { get; init; }

    /// <summary>Why there is no model; empty if there is one.</summary>
    public string Failed { get; init; } = "";
}
