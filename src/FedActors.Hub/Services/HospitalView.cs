using FedActors.Protocol.Identity;

namespace FedActors.Hub.Services;

/// <summary>A hospital's connection status, as shown to operators.</summary>
/// <param name="LastHeard">Null if the hospital has sent nothing since the hub's start.</param>
/// <param name="Suspended">Why the hospital is suspended. Null if it is not.</param>
public sealed record HospitalView(
    HospitalId Hospital, bool IsAttached, DateTimeOffset? LastHeard, string? Suspended)
{
    /// <summary>The version of the hospital's software; empty if it has not connected yet.</summary>
    public string Version { get; init; } = "";
}
