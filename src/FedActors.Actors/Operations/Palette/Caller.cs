using FedActors.Core.Identity;
using FedActors.Core.Studies;

namespace FedActors.Actors.Operations.Palette;

/// <summary>Who has sent a command to the hub.</summary>
public sealed record Caller(string Name, Role Role)
{
    /// <summary>Somebody on the hub's own machine: at the loopback port, or in Petabridge.Cmd. No member can have this
    /// name.</summary>
    public static Caller Machine { get; } = new("(hub's machine)", Role.Operator);

    /// <summary>Whether the caller may read figures and models of the jobs that she sees.</summary>
    public bool MayReadResults => Role == Role.Researcher;

    /// <summary>Whether the caller may know of a study and its jobs. A researcher sees only her own studies.</summary>
    public bool MaySee(SignedStudy study) => Role != Role.Researcher || study.Plan.People.Contains(Name);
}
