using FedActors.Protocol.Identity;

namespace FedActors.Protocol.Keys;

/// <summary>
/// A user admitted by the federation's office (its certificate authority). Their private keys stay on their own
/// machine.
/// </summary>
/// <param name="Name">A plain name. No other member has it.</param>
public sealed record Person(string Name, Role Role, SigningPublicKey Key)
{
    /// <summary>As the office has recorded it; may be empty.</summary>
    public string FullName { get; init; } = "";

    /// <inheritdoc cref="FullName"/>
    public string Institution { get; init; } = "";

    /// <summary>Hospitals encrypt results to this key. Only a researcher has one.</summary>
    public RecipientKey? Reader { get; init; }
}
