namespace FedActors.Actors.Api;

/// <summary>A hospital that dropped out of an attempt at a round.</summary>
public sealed record DroppedHospital(string Hospital, string Phase, string Reason, string Detail);
