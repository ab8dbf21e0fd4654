using System.Collections.Immutable;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.SecureSum;

/// <summary>
/// Helpers for hospital sets in the canonical form that the protocol hashes: sorted by id, without duplicates.
/// </summary>
public static class HospitalSet
{
    /// <summary>Whether the ids are strictly ascending: sorted and without duplicates.</summary>
    public static bool IsSorted(ImmutableArray<HospitalId> hospitals)
    {
        for (var i = 1; i < hospitals.Length; i++)
            if (hospitals[i - 1] >= hospitals[i])
                return false;
        return true;
    }

    /// <summary>Whether a sorted set holds <paramref name="hospital"/>.</summary>
    public static bool Contains(ImmutableArray<HospitalId> sorted, HospitalId hospital) =>
        sorted.BinarySearch(hospital) >= 0;

    /// <summary>Whether the sorted set <paramref name="whole"/> contains all of <paramref name="part"/>.</summary>
    public static bool IsSubset(ImmutableArray<HospitalId> part, ImmutableArray<HospitalId> whole) =>
        part.All(hospital => Contains(whole, hospital));

    /// <summary>Whether a list from a peer is sorted, and lies within the sorted set <paramref name="whole"/>.
    /// </summary>
    public static bool IsSortedSubset(ImmutableArray<HospitalId> part, ImmutableArray<HospitalId> whole) =>
        IsSorted(part) && IsSubset(part, whole);
}
