//  Small levels join others
//      unordered:  all small levels become one, and it takes the next smallest until it is large enough.
//      ordered:    a small level joins its smaller neighbour, until none is left.
//      A level that is only left out would follow from the others and their total.

using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;

namespace FedActors.Tables.Groups;

/// <summary>Joins the small levels of a training's input. Only <see cref="ShortFormRule"/> does so.</summary>
/// <param name="patients">Of each level.</param>
public sealed class LevelJoin(Expression category, ImmutableArray<long> patients, int minimum)
{
    /// <summary>The name of joined hospitals.</summary>
    public const string OtherCentres = "other centres";

    /// <summary>Whether a patient can be in several levels. Then only a large level makes a joined one certainly large.
    /// </summary>
    public bool Overlaps { get; init; }

    private bool AreHospitals => category.Columns is [var column] && StudyPlan.IsHospital(column);

    /// <summary>The new levels, with the empty ones as they were. "other" is the last, unless it holds the reference.
    /// Null if that leaves nothing to compare.</summary>
    public ImmutableArray<JoinedLevel>? TryJoin()
    {
        var groups = patients.Select((_, level) => new List<int> { level }).ToList();
        if (category.IsOrdered)
            JoinNeighbours(groups);
        else
            JoinSmallest(groups);
        return groups.Count(group => Measure(group) > 0) < 2 ? null : [.. groups.Select(Describe)];
    }

    /// <summary>Sentences that say which values are joined.</summary>
    public static string Explain(ImmutableArray<JoinedLevel> levels) => string.Join(' ',
        from level in levels
        where level.Places.Length > 1
        let members = ShortList.Of([.. level.Members.Select(member => $"'{member}'")], most: 20)
        select $"The values {members} count as one, '{level.Name}'.");

    private double Measure(IEnumerable<int> group) => group.Sum(level => patients[level]);

    private bool IsSmall(List<int> group) =>
        new SmallCounts(minimum).IsSmall(Overlaps ? group.Max(level => patients[level]) : Measure(group));

    private void JoinNeighbours(List<List<int>> groups)
    {
        while (groups.FindAll(group => Measure(group) > 0) is [_, _, ..] occupied
            && occupied.Where(IsSmall).MinBy(Measure) is { } small)
        {
            var place = occupied.IndexOf(small);
            var neighbour = occupied.Where((_, k) => Math.Abs(k - place) == 1).MinBy(Measure)!;
            // Empty levels between the two join as well, so that each level stays one range.
            var first = Math.Min(groups.IndexOf(small), groups.IndexOf(neighbour));
            var count = Math.Abs(groups.IndexOf(small) - groups.IndexOf(neighbour));
            groups[first].AddRange(groups.GetRange(first + 1, count).SelectMany(group => group));
            groups.RemoveRange(first + 1, count);
        }
    }

    // A category has one level "other", also if it is joined again.
    private void JoinSmallest(List<List<int>> groups)
    {
        var other = new List<int>();
        var smallFirst = groups.Where(group => Measure(group) > 0).OrderBy(group => !MustJoin(group)).ThenBy(Measure);
        foreach (var group in smallFirst.ToList())
        {
            if (!MustJoin(group) && (other.Count == 0 || !IsSmall(other)))
                break;
            other.AddRange(group);
            groups.Remove(group);
        }
        // If the reference joins others, their level takes its place, so no comparison turns round.
        var holdsReference = !AreHospitals && other.Contains(patients.ToList().FindIndex(count => count > 0));
        if (other.Count > 0)
            groups.Insert(holdsReference ? 0 : groups.Count, [.. other.Order()]);

        bool MustJoin(List<int> group) => IsSmall(group) || category.ListMembers(group[0]).Length > 1;
    }

    private JoinedLevel Describe(List<int> group)
    {
        ImmutableArray<string> members = [.. group.SelectMany(level => category.ListMembers(level))];
        return new JoinedLevel(Name(group, members), [.. group], members);
    }

    private string Name(List<int> group, ImmutableArray<string> members)
    {
        if (group is [var only])
            return category.Levels[only];
        if (category.IsOrdered)
            return $"{members[0]} to {members[^1]}";
        var name = AreHospitals ? OtherCentres : "other";
        // Many tables have a value "other" of their own.
        var kept = category.Levels.Where((_, level) => !group.Contains(level)).ToList();
        while (kept.Contains(name, StringComparer.OrdinalIgnoreCase))
            name = $"{name} (joined)";
        return name;
    }
}
