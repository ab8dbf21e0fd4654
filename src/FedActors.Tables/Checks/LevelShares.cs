//  Compares the shares of a category's values, or of yes and no, at one hospital and at the others. See Checks.md.
//      constant:   no patient differs from one value, although the others' patients do.
//      mirrored:   the odds of two values are almost exactly the inverse of the others' odds.
//      shares:     a value is frequent on one side, and rare on the other.

using FedActors.Tables.Groups;

namespace FedActors.Tables.Checks;

/// <summary>The shares of one column's values. They follow from the job's first sum.</summary>
internal sealed class LevelShares
{
    // A smaller share is no large difference, however many patients there are.
    private const double Frequent = 0.1;

    private const double RareFactor = 5;

    // In log odds. Shares of 27 and 73% differ this much from their swapped form. Real hospitals often differ by less.
    private const double MinSwap = 2;

    // A swap must leave at most this part of the difference.
    private const double Remnant = 0.25;

    private readonly Level[] _levels;

    /// <param name="own">A category, or a column of 0 and 1.</param>
    /// <param name="all">The same column at all hospitals.</param>
    public LevelShares(ColumnSizes own, ColumnSizes all)
    {
        var names = own.IsCategory ? own.Input.Values : ["no", "yes"];
        _levels = [.. names.Select(CompareLevel)];

        Level CompareLevel(string name, int k)
        {
            var here = new Proportion(own.Levels[k], own.Known);
            return new Level(name, here, new Proportion(all.Levels[k], all.Known).Without(here));
        }
    }

    /// <summary>How this hospital's shares differ from the others'; null if they do not.</summary>
    public DataFinding? Compare(SignificanceLevel chance)
    {
        if (Array.FindAll(_levels, level => level.Own.Count > 0) is [var only]
            && chance.IsAbsent(only.Own.Rest, only.Others.Rest))
            return new DataFinding(DataDiscrepancy.Constant, $"{only}");
        foreach (var (k, first) in _levels.Index())
        {
            if (Array.Find(_levels[..k], second => IsMirrored(first, second, chance)) is { } mirrored)
                return new DataFinding(DataDiscrepancy.Mirrored, $"{mirrored} {first}");
        }
        var unlike = Array.Find(
            _levels, level => IsRare(level.Own, level.Others, chance) || IsRare(level.Others, level.Own, chance));
        return unlike is null ? null : new DataFinding(DataDiscrepancy.Shares, $"{unlike}");
    }

    /// <summary>Compares the shares of 0 and of 1 in a column of numbers. These are the usual defaults, and a score or
    /// a heap that all hospitals share can hide them from <see cref="NumberProfile"/>.</summary>
    public static DataFinding? CompareDefaults(ColumnSizes own, ColumnSizes all, SignificanceLevel chance)
    {
        var levels = (Level[])[CompareValue("0", ColumnSizes.Yes), CompareValue("1", ColumnSizes.No)];
        if (Array.Find(levels, level => IsRare(level.Others, level.Own, chance)) is { } heap)
            return new DataFinding(DataDiscrepancy.Heap, $"{heap}");
        // If several hospitals have the heap, only those without it notice.
        var lacked = Array.Find(levels, level => IsRare(level.Own, level.Others, chance));
        return lacked is null ? null : new DataFinding(DataDiscrepancy.Shares, $"{lacked}");

        Level CompareValue(string name, int unequal)
        {
            var here = new Proportion(own.Levels[unequal], own.Known).Rest;
            return new Level(name, here, new Proportion(all.Levels[unequal], all.Known).Rest.Without(here));
        }
    }

    private static bool IsRare(Proportion rare, Proportion frequent, SignificanceLevel chance) =>
        rare.Total > 0 && chance.GetLowerBound(frequent) > Math.Max(Frequent, RareFactor * chance.GetUpperBound(rare));

    private static bool IsMirrored(Level first, Level second, SignificanceLevel chance)
    {
        if (Math.Min(first.Own.Value + second.Own.Value, first.Others.Value + second.Others.Value) < Frequent)
            return false;
        // Half a patient in each cell keeps the odds finite (Haldane).
        double[] cells = [first.Own.Count, second.Own.Count, first.Others.Count, second.Others.Count];
        cells = Array.ConvertAll(cells, count => count + 0.5);
        var own = Math.Log(cells[0] / cells[1]);
        var others = Math.Log(cells[2] / cells[3]);
        var error = Math.Sqrt(cells.Sum(count => 1 / count));
        var distance = Math.Abs(own - others);
        var distanceIfSwapped = Math.Abs(own + others);
        return distance > Math.Max(MinSwap, chance.CriticalZ * error) && distanceIfSwapped < Remnant * distance;
    }

    private sealed record Level(string Name, Proportion Own, Proportion Others)
    {
        public override string ToString() =>
            $"{Own} of the patients here have '{Name}', compared with {Others} at the other hospitals.";
    }
}
