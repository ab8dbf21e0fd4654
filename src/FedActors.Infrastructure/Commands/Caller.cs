using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;

namespace FedActors.Infrastructure.Commands;

/// <summary>Identifies who sent a command to the hub.</summary>
public sealed record Caller(string Name, Role Role)
{
    /// <summary>Somebody on the hub's own machine: at the loopback port, or in Petabridge.Cmd. No member can have this
    /// name.</summary>
    public static Caller Machine { get; } = new("(hub's machine)", Role.Operator);

    /// <summary>The key with which a person has connected, as <see cref="SigningPublicKey.Hash"/>.</summary>
    public Digest Key { get; init; }

    /// <summary>Whether the caller may read figures and models of the jobs that they see.</summary>
    public bool MayReadResults => Role == Role.Researcher;

    /// <summary>The person as a caller.</summary>
    public static Caller From(Person person) => new(person.Name, person.Role) { Key = person.Key.Hash };

    /// <summary>Whether the caller may know of a study and its jobs. A researcher sees only their own
    /// studies.</summary>
    public bool MaySee(SignedStudy study) => Role != Role.Researcher || study.Plan.People.Contains(Name);
}
