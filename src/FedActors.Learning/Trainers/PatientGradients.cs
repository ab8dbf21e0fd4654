using FedActors.Core.Privacy;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;

namespace FedActors.Learning.Trainers;

/// <summary>Turns a patient's gradient into the vector that she adds to a sum.</summary>
/// <param name="vector">All zeros, and as long as the sum.</param>
public delegate void GradientMap(ReadOnlySpan<double> gradient, Span<double> vector);

/// <summary>A vector that follows from each patient's gradient.</summary>
/// <param name="weights">Where the gradients are taken.</param>
public sealed class PatientGradients(IPatientGradients trainer, double[] weights, GradientMap map) : IPatientVectors
{
    private readonly IPatientVectors _gradients = trainer.SplitGradients(weights);
    private readonly double[] _gradient = new double[weights.Length];

    public int Patients => _gradients.Patients;

    /// <summary>Gets a trainer ready for a job that clips patients. The answer depends on no patient.</summary>
    /// <param name="weights">The job's model so far; it may have none yet.</param>
    public static async ValueTask<Readiness> PrepareAsync(ITrainer trainer, TrainingJob job, GlobalModel weights)
    {
        var readiness = await trainer.PrepareAsync(job, default);
        if (readiness.Fault is not null || trainer is not IPatientGradients gradients)
            return readiness;
        return readiness with { Fault = await gradients.CheckAsync(job.ReadWeights(weights), default) };
    }

    public void Expect(ReadOnlyMemory<int> drawn) => _gradients.Expect(drawn);

    public async ValueTask WriteAsync(int patient, Memory<double> vector, CancellationToken stop)
    {
        Array.Clear(_gradient);
        await _gradients.WriteAsync(patient, _gradient, stop);
        map(_gradient, vector.Span);
    }
}
