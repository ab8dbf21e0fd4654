using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.Keys;

/// <summary>
/// The federation's public keys, one for the coordinator and one per hospital, against which every signature in the
/// protocol is verified. The parties to a secure sum must agree on each other's keys, but not on other members.
/// </summary>
public sealed class Roster
{
    private readonly ImmutableSortedDictionary<HospitalId, SigningPublicKey> _keys;

    /// <exception cref="ArgumentException">Two parties have the same key. Each key has one vote.</exception>
    public Roster(SigningPublicKey coordinator, IEnumerable<KeyValuePair<HospitalId, SigningPublicKey>> hospitals)
    {
        Coordinator = coordinator;
        _keys = ImmutableSortedDictionary.CreateRange(hospitals);
        if (_keys.Values.Append(coordinator).GroupBy(key => key).FirstOrDefault(same => same.Count() > 1) is { } shared)
            throw new ArgumentException(
                $"{shared.Key} appears {shared.Count()} times. Every party needs its own key.", nameof(hospitals));
        Hospitals = [.. _keys.Keys];
    }

    public SigningPublicKey Coordinator { get; }

    /// <summary>Sorted by id.</summary>
    public ImmutableArray<HospitalId> Hospitals { get; }

    /// <summary>The version of the members file; 0 in a simulation.</summary>
    public int Version { get; init; }

    /// <summary>The fingerprint of the office's root. People sign it with each study, so that no other federation
    /// accepts the signature. Default in a simulation.</summary>
    public Digest Federation { get; init; }

    /// <summary>The people who are members now.</summary>
    public ImmutableArray<Person> People { get; init; } = [];

    /// <summary>Null if no person of this name is a member now.</summary>
    public Person? FindPerson(string name) => People.FirstOrDefault(person => person.Name == name);

    /// <summary>Null if no researcher of this name is a member now.</summary>
    public SigningPublicKey? FindResearcherKey(string name) =>
        FindPerson(name) is { Role: Role.Researcher } researcher ? researcher.Key : null;

    public bool Contains(HospitalId hospital) => _keys.ContainsKey(hospital);

    /// <summary>The hospital's key, or null if the hospital is not in the roster.</summary>
    public SigningPublicKey? KeyOf(HospitalId hospital) => _keys.GetValueOrDefault(hospital);

    /// <summary>
    /// The hash of the coordinator's key and of these hospitals' keys. Other members do not change it, so they can join
    /// or leave during a secure sum. A hospital that is no member counts with an empty key.
    /// </summary>
    public Digest HashKeys(ImmutableArray<HospitalId> participants)
    {
        using var writer = new CanonicalWriter("FA/roster/v1");
        writer.Bytes(Coordinator.Point.Span).Int32(participants.Length);
        foreach (var hospital in participants)
            writer.Hospital(hospital).Bytes(KeyOf(hospital) is { } key ? key.Point.Span : []);
        return writer.Hash();
    }
}
