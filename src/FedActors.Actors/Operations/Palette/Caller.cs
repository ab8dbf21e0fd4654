using FedActors.Core.Identity;

namespace FedActors.Actors.Operations.Palette;

/// <summary>Who has sent a command to the hub.</summary>
public sealed record Caller(string Name, Role Role)
{
    /// <summary>Somebody on the hub's own machine: at the loopback port, or in Petabridge.Cmd. No member can have this
    /// name.</summary>
    public static Caller Machine { get; } = new("(hub's machine)", Role.Operator);
}
