using FedActors.Core.Results;

namespace FedActors.Statistics.Evaluation;

/// <summary>The patients that tested the final model.</summary>
/// <param name="HeldOut">False if they also trained it.</param>
public sealed record EvaluatedPatients(bool HeldOut, PublishedCount Patients);
