namespace FedActors.Learning.Plans;

/// <summary>The outcome of one round of training at one hospital.</summary>
/// <param name="Patients">Patients that the trainer trained on.</param>
/// <param name="Loss">Mean training loss of the round's model; infinite if it is not known.</param>
/// <param name="HasFailed">Whether training ended early. The update is then the last finite one, or zeros.</param>
public readonly record struct TrainingResult(long Patients, double Loss, bool HasFailed = false)
{
    /// <summary>A hospital without patients for the job sends zeros, with the smallest weight and no loss.</summary>
    public static TrainingResult WithoutPatients => new(0, double.PositiveInfinity);

    /// <summary>Whether the job's script has lost its variables since its first round.</summary>
    public bool WasRestarted { get; init; }

    /// <summary>The exception that ended training; null if there was none. Log only its type and where it was thrown.
    /// Its message may contain a patient's values.</summary>
    public Exception? Cause { get; init; }
}
