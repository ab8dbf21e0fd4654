using System.Collections.Immutable;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Evaluation;

/// <summary>Keeps the small levels of a subgroup out of the sums: rule 1 of docs/disclosure.md.</summary>
/// <param name="patients">The tested patients of each of the variable's levels.</param>
internal sealed class SubgroupLevels(SubgroupVariable variable, double[] patients, int minimum)
{
    private readonly SmallCounts _small = new(minimum);

    // Only a large level makes a joined one certainly large, if a patient can be in several levels.
    public bool Overlaps { get; init; }

    /// <summary>The levels that have patients, of which none is small. Empty if joining leaves nothing to compare.
    /// </summary>
    public ImmutableArray<JoinedLevel> Join()
    {
        var declared = variable.Levels.Remove(SubgroupVariable.Missing);
        var levels = JoinDeclared(declared);
        if (declared.Length < patients.Length && patients[^1] > 0)
            levels = AddMissing(levels);
        var isOnlyJoined = levels is [{ Places.Length: > 1 }];
        return isOnlyJoined || levels.Any(IsSmall) ? [] : levels;
    }

    private ImmutableArray<JoinedLevel> JoinDeclared(ImmutableArray<string> declared)
    {
        if (declared.IsEmpty)
            return [];
        var category = variable.Value with { Levels = declared, IsOrdered = variable.Value.IsOrdered };
        var cells = patients[..declared.Length].Select(double[] (count) => [count]).ToList();
        var join = new LevelJoin(category, cells, minimum) { Overlaps = Overlaps };
        return join.Join().RemoveAll(level => Count(level) == 0);
    }

    // A missing value has no neighbour in an ordered category. So it joins the smallest level.
    private ImmutableArray<JoinedLevel> AddMissing(ImmutableArray<JoinedLevel> levels)
    {
        const string Name = SubgroupVariable.Missing;
        var missing = new JoinedLevel(Name, [patients.Length - 1], [Name], Name);
        if (levels.MinBy(Count) is not { } smallest || !IsSmall(missing) && !IsSmall(smallest))
            return levels.Add(missing);
        return levels.Replace(smallest, smallest with
        {
            Name = $"{smallest.Name} or {Name}",
            Places = smallest.Places.AddRange(missing.Places),
            Members = smallest.Members.Add(Name),
        });
    }

    private double Count(JoinedLevel level) => level.Places.Sum(place => patients[place]);

    private bool IsSmall(JoinedLevel level) =>
        _small.IsSmall(Overlaps ? level.Places.Max(place => patients[place]) : Count(level));
}
