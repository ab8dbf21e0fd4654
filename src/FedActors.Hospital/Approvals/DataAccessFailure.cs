namespace FedActors.Hospital.Approvals;

/// <summary>Why a job read patient data but sent no sum.</summary>
public enum DataAccessFailure
{
    /// <summary>Something has failed outside a single patient's own computation.</summary>
    Error = 1,

    /// <summary>The node has died.</summary>
    Crash = 2,

    /// <summary>The round has ended without this hospital.</summary>
    MissedDeadline = 3,

    /// <summary>An exact fit has asked at a point that the patients contradict. All other kinds belong to jobs with
    /// noise.</summary>
    SteeredFit = 4,
}
