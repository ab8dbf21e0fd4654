using System.Collections.Immutable;
using FedActors.Hospital.Site;
using FedActors.Hub.Services;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Randomness;

namespace FedActors.Simulation.Federation;

/// <summary>
/// Keys for a hub and its hospitals. They exist only in this process. After a restart, a run has new keys and a new
/// roster, and repeats its open round as the next attempt.
/// </summary>
internal sealed class EphemeralKeys
{
    private readonly ImmutableDictionary<HospitalId, SigningKey> _keys;

    private EphemeralKeys(ImmutableDictionary<HospitalId, SigningKey> keys, HubIdentity hub)
    {
        _keys = keys;
        Hub = hub;
    }

    public HubIdentity Hub { get; }

    public static EphemeralKeys Create(ImmutableArray<HospitalId> hospitals, params ImmutableArray<Person> people)
    {
        var keys = hospitals.ToImmutableDictionary(hospital => hospital, _ => CreateKey());
        var hub = CreateKey();
        var publicKeys = keys.Select(pair => KeyValuePair.Create(pair.Key, pair.Value.Public));
        var roster = new Roster(hub.Public, publicKeys) { People = people };
        return new EphemeralKeys(keys, new HubIdentity(hub, roster));
    }

    public SecureAggregationOptions GetSecureAggregationOptions(HospitalId hospital) =>
        new(_keys[hospital], Hub.Roster, SecureRandomSource.Instance);

    private static SigningKey CreateKey() => SigningKey.Create(SecureRandomSource.Instance, isSimulated: true);
}
