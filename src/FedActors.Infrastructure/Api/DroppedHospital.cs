namespace FedActors.Infrastructure.Api;

/// <summary>A hospital that dropped out of an attempt at a round.</summary>
/// <param name="Code">The code of its fault; null if it has none.</param>
public sealed record DroppedHospital(string Hospital, string Phase, string Reason, string Detail, string? Code);
