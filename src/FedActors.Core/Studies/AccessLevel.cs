namespace FedActors.Core.Studies;

/// <summary>Whom a hospital has to trust when it approves a study. Each level includes the lower ones.</summary>
public enum AccessLevel
{
    /// <summary>Only jobs with differential privacy.</summary>
    Private = 1,

    /// <summary>Also jobs without differential privacy that the officers have seen. Each of their sums holds all
    /// hospitals.</summary>
    Planned = 2,

    /// <summary>The study's people and hospitals can reconstruct the patients' rows.</summary>
    Trusted = 3,
}

/// <summary>A feature that raises a study's access level above <see cref="AccessLevel.Private"/>.</summary>
public enum AccessFeature
{
    /// <summary>A job without differential privacy. All other features need
    /// <see cref="AccessLevel.Trusted"/>.</summary>
    ExactJob = 1,

    /// <summary>Jobs without differential privacy that no officer has seen.</summary>
    Exploring = 2,

    /// <summary>Training by gradient steps without differential privacy.</summary>
    TrainingWithoutNoise = 3,

    /// <summary>Sums without differential privacy that may lack a hospital of the study.</summary>
    MissingHospitals = 4,

    /// <summary>Results without differential privacy that show smaller counts than the policy's minimum.</summary>
    LowMinimumCount = 5,

    /// <summary>A researcher's own code reads the patients.</summary>
    Script = 6,

    /// <summary>An analysis that is not part of FedActors, unless it has differential privacy and sees one patient at a
    /// time.</summary>
    CustomAnalysis = 7,
}
