using FedActors.Core.Privacy;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;

namespace FedActors.Analyses.Trainers;

/// <summary>Turns a patient's gradient into the vector that she adds to a sum.</summary>
/// <param name="vector">All zeros, and as long as the sum.</param>
public delegate void GradientMap(ReadOnlySpan<double> gradient, Span<double> vector);

/// <summary>Clips and adds what follows from each patient's gradient.</summary>
/// <param name="weights">Where the gradients are taken; null for the model of each sum.</param>
public sealed class ClippedGradients(IPatientGradients trainer, double[]? weights, GradientMap map) : IClipsPatients
{
    public int Patients => trainer.Patients;

    /// <summary>Gets a trainer ready for a job that clips patients. The answer depends on no patient.</summary>
    /// <param name="weights">The job's model so far; it may have none yet.</param>
    public static async ValueTask<Readiness> PrepareAsync(ITrainer trainer, TrainingJob job, GlobalModel weights)
    {
        var readiness = await trainer.PrepareAsync(job, default);
        if (readiness.Fault is not null || trainer is not IPatientGradients program)
            return readiness;
        return readiness with { Fault = await program.CheckAsync(job.ReadWeights(weights), default) };
    }

    /// <summary>The clipped gradients of any trainer; null if it cannot tell patients apart.</summary>
    public static IClipsPatients? Find(ITrainer trainer) => trainer is IPatientGradients program
        ? new ClippedGradients(program, weights: null, (gradient, vector) => gradient.CopyTo(vector))
        : trainer as IClipsPatients;

    public ValueTask ClippedSumAsync(
        ReadOnlyMemory<double> model, ReadOnlyMemory<int> patients, double clip, Memory<double> sum,
        CancellationToken stop)
    {
        var vector = new double[sum.Length];
        sum.Span.Clear();
        return trainer.ReadGradientsAsync(weights ?? model, patients, Add, stop);

        void Add(Span<double> gradient)
        {
            Array.Clear(vector);
            map(gradient, vector);
            PatientVectors.AddClipped(vector, clip, sum.Span);
        }
    }
}
