using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Hub.Services;

/// <summary>The hub's signing key and the members that it trusts.</summary>
/// <param name="roster">Returns the current roster. A new members file changes it while the hub runs.</param>
public sealed class HubIdentity(SigningKey key, Func<Roster> roster)
{
    public HubIdentity(SigningKey key, Roster roster) : this(key, () => roster)
    {
    }

    public SigningKey Key => key;

    public Roster Roster => roster();

    /// <summary>
    /// The same identity with a fixed roster. An attempt at a round keeps the roster that it starts with.
    /// </summary>
    public HubIdentity WithFixedRoster() => new(key, Roster);
}
