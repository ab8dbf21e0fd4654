using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Trainers;
using FedActors.Analyses.Training;
using FedActors.Core.Noise;
using FedActors.Core.Privacy;
using FedActors.Protocol.Numerics;

namespace FedActors.TestKit;

/// <summary>Runs private training on a given model that clips, instead of creating the model from a job.</summary>
public static class Releases
{
    public static void Local(
        TrainingJob job, NoisyGrid grid, IPerPatientModel model, double[] parameters, PatientTable patients, long nominal,
        IRandomSource random, double[] update) => OnGrid(job, grid, random)
        .TrainAsync(new Clipper(model, patients), nominal, parameters, update, CancellationToken.None).AsTask().Wait();

    public static void Release(
        TrainingJob job, NoisyGrid grid, IPerPatientModel model, double[] parameters, PatientTable patients,
        IRandomSource random, long[] released) => OnGrid(job, grid, random)
        .ReleaseAsync(new Clipper(model, patients), parameters, released, CancellationToken.None).AsTask().Wait();

    public static void Release(
        TrainingJob job, NoisyGrid grid, IPerPatientModel model, double[] parameters, PatientTable patients,
        NoiseStream noise, long[] released) => SumOnGrid(job, grid, SecureRandomSource.Instance)
        .ReleaseAsync(new Clipper(model, patients), parameters, noise, released, CancellationToken.None).AsTask().Wait();

    /// <summary>The job's training, but on this grid.</summary>
    public static PrivateTraining OnGrid(TrainingJob job, NoisyGrid grid, IRandomSource random) =>
        new(job, SumOnGrid(job, grid, random), random);

    private static NoisySum SumOnGrid(TrainingJob job, NoisyGrid grid, IRandomSource random) =>
        new(job.Noise!, hospitals: 3, random) { Grid = grid };

    private sealed class Clipper(IPerPatientModel model, PatientTable table) : IClipsPatients
    {
        public int Patients => table.Units;

        public ValueTask ClippedSumAsync(
            ReadOnlyMemory<double> parameters, ReadOnlyMemory<int> patients, double clip, Memory<double> sum,
            CancellationToken stop)
        {
            model.ClippedGradientSum(
                parameters.Span, PatientBatch.OfUnits(table, patients.Span, new int[table.Rows]), clip, sum.Span);
            return ValueTask.CompletedTask;
        }
    }
}
