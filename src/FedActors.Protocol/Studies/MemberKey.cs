using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Protocol.Studies;

/// <summary>
/// A user's or hospital's public key. A study lists its members by name, but an approval applies to their keys.
/// </summary>
/// <param name="Key">As <see cref="SigningPublicKey.Hash"/>.</param>
public sealed record MemberKey(string Name, Digest Key)
{
    /// <summary>The keys of a study's people and hospitals. A revoked member has no key.</summary>
    public static ImmutableArray<MemberKey> List(StudyPlan study, Roster roster)
    {
        var hospitals = study.Hospitals.Where(roster.Contains)
            .Select(hospital => new MemberKey($"{hospital}", roster.KeyOf(hospital)!.Hash));
        return [.. ListPeople(study, roster), .. hospitals];
    }

    /// <summary>The keys of a study's people.</summary>
    public static IEnumerable<MemberKey> ListPeople(StudyPlan study, Roster roster) =>
        study.People.Distinct().Select(roster.FindPerson).OfType<Person>()
            .Select(person => new MemberKey(person.Name, person.Key.Hash));
}
