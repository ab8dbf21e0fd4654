using System.Collections.Immutable;
using FedActors.Core.Numerics;
using FedActors.Hospital.Agent;
using FedActors.Hub.Adding;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Numerics;
using FedActors.Protocol.SecureSum;

namespace FedActors.Simulation;

/// <summary>
/// Keys for a hub and its hospitals. They exist only in this process. After a restart, a run has new keys and a new
/// roster, and repeats its open round as the next attempt.
/// </summary>
public sealed class ThrowawayConsortium
{
    private readonly ImmutableDictionary<HospitalId, SiteKey> _keys;
    private readonly SharedAgreements _agreements = new();

    private ThrowawayConsortium(ImmutableDictionary<HospitalId, SiteKey> keys, HubIdentity hub) =>
        (_keys, Hub) = (keys, hub);

    public HubIdentity Hub { get; }

    public static ThrowawayConsortium Of(ImmutableArray<HospitalId> hospitals)
    {
        var keys = hospitals.ToImmutableDictionary(
            hospital => hospital, _ => SiteKey.Create(SecureRandomSource.Instance, isSimulated: true));
        var hub = SiteKey.Create(SecureRandomSource.Instance, isSimulated: true);
        var roster = new Roster(hub.Public, keys.Select(pair => KeyValuePair.Create(pair.Key, pair.Value.Public)));
        return new ThrowawayConsortium(keys, new HubIdentity(hub, roster));
    }

    public SiteSecurity SecurityOf(HospitalId hospital, ISpool spool) => new(
        _keys[hospital], Hub.Roster, new MaskingPolicy(), SecureRandomSource.Instance,
        spool, RequiresSecureSums: true, _agreements);
}
