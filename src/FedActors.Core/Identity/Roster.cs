using System.Collections.Immutable;

namespace FedActors.Core.Identity;

/// <summary>
/// The members of a federation: the coordinator's key and one key for each hospital. Every signature in the protocol is
/// checked with these keys. A hospital takes part only if the hub has the same roster.
/// </summary>
public sealed class Roster
{
    private readonly ImmutableSortedDictionary<HospitalId, SitePublicKey> _keys;

    /// <exception cref="ArgumentException">Two parties have the same key, or there is no hospital. Each key has one
    /// vote.</exception>
    public Roster(SitePublicKey coordinator, IEnumerable<KeyValuePair<HospitalId, SitePublicKey>> hospitals)
    {
        Coordinator = coordinator;
        _keys = ImmutableSortedDictionary.CreateRange(hospitals);
        if (_keys.IsEmpty)
            throw new ArgumentException("A roster must have at least one hospital.", nameof(hospitals));
        if (_keys.Values.Append(coordinator).GroupBy(key => key).FirstOrDefault(same => same.Count() > 1) is { } shared)
            throw new ArgumentException(
                $"{shared.Key} appears {shared.Count()} times. Every party needs its own key.", nameof(hospitals));
        Hospitals = [.. _keys.Keys];
        Hash = HashOf();
    }

    public SitePublicKey Coordinator { get; }

    /// <summary>Sorted by id.</summary>
    public ImmutableArray<HospitalId> Hospitals { get; }

    /// <summary>Two rosters with the same parties and keys have the same hash.</summary>
    public Digest Hash { get; }

    /// <summary>The version of the kit that contains this roster, shown to people; 0 in a simulation. Two versions can
    /// have the same parties.</summary>
    public int Version { get; init; }

    /// <summary>The fingerprint of the office's root. People sign it with each study, so that no other federation
    /// accepts the signature. Default in a simulation.</summary>
    public Digest Federation { get; init; }

    /// <summary>The people who are members now. They are not part of <see cref="Hash"/>.</summary>
    public ImmutableArray<Person> People { get; init; } = [];

    /// <summary>Null if no person of this name is a member now.</summary>
    public Person? FindPerson(string name) => People.FirstOrDefault(person => person.Name == name);

    public bool Contains(HospitalId hospital) => _keys.ContainsKey(hospital);

    /// <summary>The hospital's key, or null if the hospital is not in the roster.</summary>
    public SitePublicKey? KeyOf(HospitalId hospital) => _keys.GetValueOrDefault(hospital);

    private Digest HashOf()
    {
        using var writer = new CanonicalWriter("FA/roster/v1");
        writer.Bytes(Coordinator.Point.Span).Int32(_keys.Count);
        foreach (var (hospital, key) in _keys)
            writer.Hospital(hospital).Bytes(key.Point.Span);
        return writer.Hash();
    }
}
