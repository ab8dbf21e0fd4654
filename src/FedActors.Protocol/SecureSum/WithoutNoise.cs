namespace FedActors.Protocol.SecureSum;

/// <summary>What a hospital does with jobs that add no noise. Its data officer decides, never the hub.</summary>
public enum WithoutNoise
{
    /// <summary>The hospital declines every job without noise.</summary>
    Refuse = 1,

    /// <summary>
    /// Every sum holds exactly the hospitals of the job's study. One absent hospital stops the job.
    /// </summary>
    SameHospitals = 2,

    /// <summary>
    /// The hospital signs any valid survivor set. The difference of two sums over different hospitals can reveal an
    /// update, so the hospital must trust the study's other hospitals and its researchers.
    /// </summary>
    AnyHospitals = 3,
}
