using FedActors.Core.Noise;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Privacy.Sampling;
using FedActors.Learning.DpSgd;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Randomness;
using FedActors.Tables.Patients;
using FedActors.Tables.PrivateQueries;

namespace FedActors.TestKit;

/// <summary>Runs private training on a given model that clips, instead of creating the model from a job.</summary>
public static class Releases
{
    public static void Local(
        TrainingPlan plan, QuantizationGrid grid, IModel model, double[] parameters, PatientTable patients,
        long nominal,
        IRandomSource random, double[] update) => OnGrid(plan, grid, random)
        .TrainAsync((weights, _) => new(Split(model, weights, patients)), nominal, parameters, update, default)
        .AsTask().Wait();

    public static void Release(
        TrainingPlan plan, QuantizationGrid grid, IModel model, double[] parameters, PatientTable patients,
        IRandomSource random, long[] released)
    {
        using var noise = grid.OpenNoiseStream(random);
        Release(plan, grid, model, parameters, patients, noise, released);
    }

    public static void Release(
        TrainingPlan plan, QuantizationGrid grid, IModel model, double[] parameters, PatientTable patients,
        NoiseStream noise, long[] released)
    {
        var sums = SumOnGrid(plan, grid, SecureRandomSource.Instance);
        var sum = sums.DrawAndAddAsync(Split(model, parameters, patients), noise, default).AsTask().Result;
        grid.Release(sum, first: 0, plan.Noise!.WeightCap, noise, released);
    }

    /// <summary>The job's training, but on this grid.</summary>
    internal static DpSgdClientUpdate OnGrid(TrainingPlan plan, QuantizationGrid grid, IRandomSource random) =>
        new(plan, SumOnGrid(plan, grid, random), random);

    private static NoisySum SumOnGrid(TrainingPlan plan, QuantizationGrid grid, IRandomSource random) =>
        new(plan.Noise!, hospitals: 3, random) { Grid = grid };

    /// <summary>The sum of each patient's gradients, one patient at a time.</summary>
    public static IPatientVectors Split(IModel model, ReadOnlyMemory<double> weights, PatientTable table) =>
        new PatientVectors(table.Units, (patient, gradient) =>
        {
            var (first, count) = table.GetRowRange(patient);
            for (var at = first; at < first + count; at++)
            {
                var row = new PatientRow { Weight = 1, Terms = table.Row(at), Outcome = table.Labels[at] };
                model.AddGradient(weights.Span, row, gradient, new double[model.ScratchLength]);
            }
        });

    /// <summary>The clipped sum of all patients, before any noise.</summary>
    public static double[] AddAll(IPatientVectors patients, int length, double clip)
    {
        int[] all = [.. Enumerable.Range(0, patients.Patients)];
        return ClippedSum.AddAsync(patients, all, length, clip, default).AsTask().Result.Values[..length].ToArray();
    }
}
