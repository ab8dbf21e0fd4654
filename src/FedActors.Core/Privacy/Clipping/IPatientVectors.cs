namespace FedActors.Core.Privacy.Clipping;

/// <summary>What a sum does with a patient's vector. It computes the vector in each case.</summary>
public enum PatientStatus
{
    /// <summary>The job's filter keeps none of her rows. She adds nothing.</summary>
    NotSelected,

    /// <summary>She is selected, but her rows cannot be used. She only counts as dropped.</summary>
    Dropped,

    /// <summary>She adds her clipped vector.</summary>
    Used,
}

/// <summary>A question with differential privacy, as a function from one patient to her vector. Only
/// <see cref="ClippedSum"/> adds these vectors, so their arithmetic needs no proof.</summary>
public interface IPatientVectors
{
    /// <summary>The number of patients. Only the sampling uses it.</summary>
    int Patients { get; }

    /// <summary>Follows from this patient's rows and the job alone.</summary>
    PatientStatus GetStatus(int patient) => PatientStatus.Used;

    /// <summary>Names the patients that <see cref="WriteAsync"/> will get, in their order. Another process can then
    /// compute their vectors in batches.</summary>
    void Expect(ReadOnlyMemory<int> drawn)
    {
    }

    /// <summary>Writes a vector that follows from this patient's rows, the job and the public state alone. If it
    /// throws, she is dropped.</summary>
    /// <param name="patient">From 0 to <see cref="Patients"/> - 1.</param>
    /// <param name="vector">All zeros, and as long as the question says.</param>
    /// <exception cref="IncidentException">The failure is not this patient's alone.</exception>
    ValueTask WriteAsync(int patient, Memory<double> vector, CancellationToken cancellationToken);
}
