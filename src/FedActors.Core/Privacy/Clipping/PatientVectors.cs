namespace FedActors.Core.Privacy.Clipping;

/// <inheritdoc cref="IPatientVectors.WriteAsync"/>
internal delegate void PatientWriter(int patient, Span<double> vector);

/// <summary>Per-patient vectors that are computed in this process by a delegate.</summary>
/// <param name="count">The number of patients.</param>
internal sealed class PatientVectors(int count, PatientWriter write) : IPatientVectors
{
    /// <inheritdoc/>
    public int Patients => count;

    /// <inheritdoc/>
    public ValueTask WriteAsync(int patient, Memory<double> vector, CancellationToken cancellationToken)
    {
        write(patient, vector.Span);
        return ValueTask.CompletedTask;
    }
}
