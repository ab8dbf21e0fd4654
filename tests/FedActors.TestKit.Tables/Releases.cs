using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy;
using FedActors.Protocol.Numerics;

namespace FedActors.TestKit;

/// <summary>Runs private training on a given model that clips, instead of creating the model from a plan.</summary>
public static class Releases
{
    public static void Local(
        JobPlan plan, NoisyGrid grid, IPerPatientModel model, double[] parameters, PatientTable patients, long nominal,
        IRandomSource random, double[] update) => new PrivateTraining(plan, grid, random)
        .TrainAsync(new Clipper(model, patients), nominal, parameters, update, CancellationToken.None).AsTask().Wait();

    public static void Release(
        JobPlan plan, NoisyGrid grid, IPerPatientModel model, double[] parameters, PatientTable patients,
        IRandomSource random, long[] released) => new PrivateTraining(plan, grid, random)
        .ReleaseAsync(new Clipper(model, patients), parameters, released, CancellationToken.None).AsTask().Wait();

    public static void Release(
        JobPlan plan, NoisyGrid grid, IPerPatientModel model, double[] parameters, PatientTable patients,
        NoiseStream noise, long[] released) => new PrivateTraining(plan, grid, SecureRandomSource.Instance)
        .ReleaseAsync(new Clipper(model, patients), parameters, noise, released, CancellationToken.None).AsTask().Wait();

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
