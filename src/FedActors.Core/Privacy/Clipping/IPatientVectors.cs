namespace FedActors.Core.Privacy.Clipping;

/// <summary>How a sum treats a patient's vector. The vector is computed in every case.</summary>
public enum PatientStatus
{
    /// <summary>The job's filter keeps none of their rows. They add nothing.</summary>
    NotSelected,

    /// <summary>They are selected, but their rows cannot be used. They only count as dropped.</summary>
    Dropped,

    /// <summary>They add their clipped vector.</summary>
    Used,
}

/// <summary>
/// The leading coordinates of a patient's vector, given as <paramref name="Scale"/> times <paramref name="Values"/>. A
/// network's gradient can have millions of them, so they are borrowed rather than copied.
/// </summary>
public readonly record struct BorrowedCoordinates(ReadOnlyMemory<float> Values, double Scale);

/// <summary>
/// A differentially private query, expressed as a function from one patient to their vector. Only
/// <see cref="ClippedSum"/> adds these vectors, so the privacy proof does not depend on how they are computed.
/// </summary>
public interface IPatientVectors
{
    /// <summary>The number of patients. Only the sampling uses it.</summary>
    int Patients { get; }

    /// <summary>The number of coordinates that each patient lends. It follows from the job alone.</summary>
    int BorrowedLength => 0;

    /// <summary>The first coordinates of the vector that was written last. They stay unchanged until the next call of
    /// <see cref="WriteAsync"/>.</summary>
    BorrowedCoordinates Borrowed => default;

    /// <summary>Follows from this patient's rows and the job alone.</summary>
    PatientStatus GetStatus(int patient) => PatientStatus.Used;

    /// <summary>Names the patients that <see cref="WriteAsync"/> will get, in their order. Another process can then
    /// compute their vectors in batches.</summary>
    void Prefetch(ReadOnlyMemory<int> drawn)
    {
    }

    /// <summary>Writes a vector that follows from this patient's rows, the job and the public state alone. If it
    /// throws, they are dropped.</summary>
    /// <param name="patient">From 0 to <see cref="Patients"/> - 1.</param>
    /// <param name="vector">All zeros. It has the coordinates after the <see cref="Borrowed"/> ones.</param>
    /// <exception cref="IncidentException">The failure is not this patient's alone.</exception>
    ValueTask WriteAsync(int patient, Memory<double> vector, CancellationToken cancellationToken);
}
