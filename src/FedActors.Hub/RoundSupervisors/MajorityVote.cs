using System.Collections.Immutable;
using FedActors.Protocol.Identity;

namespace FedActors.Hub.RoundSupervisors;

/// <summary>
/// Groups the hospitals' answers by which of them can be added together. The hub does not know the job's state, so it
/// follows the largest group.
/// </summary>
/// <typeparam name="TKey">What the answers of one group have in common.</typeparam>
/// <typeparam name="TAnswer">One hospital's answer.</typeparam>
internal sealed class MajorityVote<TKey, TAnswer> where TKey : notnull
{
    private readonly OrderedDictionary<TKey, Dictionary<HospitalId, TAnswer>> _groups = [];

    /// <summary>All hospitals that have answered.</summary>
    public IEnumerable<HospitalId> Hospitals => _groups.Values.SelectMany(group => group.Keys.Order());

    /// <summary>The number of answers.</summary>
    public int Count => _groups.Values.Sum(group => group.Count);

    /// <summary>Returns the number of the answer's group.</summary>
    public int Add(TKey key, HospitalId hospital, TAnswer answer)
    {
        _groups.TryAdd(key, [], out var index);
        _groups.GetAt(index).Value.Add(hospital, answer);
        return index;
    }

    /// <summary>The largest group, sorted by hospital; null if nobody has answered.</summary>
    public Group? FindLargest()
    {
        if (_groups.Count == 0)
            return null;
        var (index, (key, answers)) = _groups.Index().MaxBy(group => group.Item.Value.Count);
        ImmutableArray<HospitalId> hospitals = [.. answers.Keys.Order()];
        return new Group(index, key, hospitals, [.. hospitals.Select(hospital => answers[hospital])]);
    }

    public sealed record Group(
        int Number, TKey Key, ImmutableArray<HospitalId> Hospitals, ImmutableArray<TAnswer> Answers);
}
