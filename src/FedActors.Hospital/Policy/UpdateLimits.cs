using FedActors.Analyses.Training;
using FedActors.Core.Settings;
using FedActors.Core.Steps;

namespace FedActors.Hospital.Policy;

/// <summary>A hospital's limits on what a job may compute and publish. They hold with and without a policy file.
/// </summary>
/// <param name="Training">The limits on the settings that shape an update.</param>
public sealed record UpdateLimits(TrainingLimits Training)
{
    /// <summary>Whether the hospital takes part in a job that <see cref="Disclosure.CanHoldRows"/>.</summary>
    public bool AllowsTrainingWithoutNoise { get; init; }

    /// <summary>The smallest <see cref="JobSettings.MinimumCount"/>.</summary>
    public long MinimumCount { get; init; } = 5;

    /// <summary>The largest <see cref="Disclosure.MostCells"/>.</summary>
    public long MaximumCells { get; init; } = 10_000;

    /// <summary>The smallest <see cref="Disclosure.PatientsPerCoefficient"/>.</summary>
    public long PatientsPerCoefficient { get; init; } = 3;
}
