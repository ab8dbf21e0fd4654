//  The cells of one column of a Table 1
//      A line is a group of patients, or all of them. Its patients have one of the levels, or no value. A count
//      reveals its cell. A share also reveals the patients with a value, and so those without one.
//      The sums of a number add up over the groups as their patients do. So a mean needs a cover, just as a count does.
//  Limits:   a mean of round numbers can tell by its digits how many patients have a value. docs/disclosure.md.

using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Describe;

/// <summary>Names the <see cref="Cells"/> of the figures of one column. The table and the description share it.
/// </summary>
/// <param name="statistics">With their true counts.</param>
internal sealed class ColumnCells(PatientStatistics statistics, ColumnDescription column) : ICellTable
{
    /// <summary>The line of all patients. The other lines are the places of the groups.</summary>
    public const int All = -1;

    // The share of the patients at or beyond the 5th or the 95th percentile.
    private const double Tail = 0.05;

    // The names are those that a model's cells have.
    private string Name { get; } = Syntax.QuoteName(column.Column);

    private int Levels => column.IsBinary ? 2 : column.Words.Length;

    private IEnumerable<int> Groups => Enumerable.Range(0, statistics.Groups.Length);

    /// <summary>For a test of the levels by the groups. With the margins, it determines the cells.</summary>
    public Cells WholeTable => field ??= Cells.Join(
        from line in Groups from level in Enumerable.Range(0, Levels) select NameCount(line, level));

    /// <summary>For a test of the means.</summary>
    public Cells AllMeans => Cells.Join(Groups.Select(NameMoments));

    /// <summary>For a test of the ranks.</summary>
    public Cells AllRanks => Cells.Join(Groups.Select(NameQuartile));

    /// <summary>The patients of a line with a level. Yes and no have the levels 1 and 0.</summary>
    public double Count(int line, int level)
    {
        if (!column.IsBinary)
            return line == All ? column.Words[level].Patients : column.Words[level].ByTarget[line];
        var known = CountKnown(line);
        var yes = known == 0 ? 0 : Math.Round(known * (line == All ? column.Mean : column.MediansByTarget[line]));
        return level == TableColumn.Yes ? yes : known - yes;
    }

    /// <summary>The patients of a line who have a value.</summary>
    public double CountKnown(int line) => line == All ? column.Known : column.KnownByTarget[line];

    public double CountMissing(int line) => CountPatients(line) - CountKnown(line);

    /// <summary>For the size of a line. It comes before all other figures.</summary>
    public Cells NameSize(int line) => Cells.In(this, FindSize(line), depth: 0);

    public Cells NameCount(int line, int level) => Reveal(line, FindLevel(line, level));

    public Cells NameKnown(int line) => Reveal(line, FindKnown(line));

    public Cells NameMissing(int line) => Reveal(line, FindMissing(line));

    /// <summary>A share of 0 has no denominator.</summary>
    public Cells NameShare(int line, int level) =>
        Count(line, level) == 0 ? Cells.None : Cells.Join(NameCount(line, level), NameKnown(line));

    /// <summary>For a mean and a deviation. If nearly all patients share a value, these tell the values of the others.
    /// </summary>
    public Cells NameMoments(int line) =>
        Cells.Join(Reveal(line, FindSum(line)), Cells.Of(CountKnown(line), line == All ? column.Unusual : 0));

    public Cells NameQuartile(int line) => Cells.Of(CountKnown(line));

    /// <summary>For the 5th and the 95th percentile of all patients.</summary>
    public Cells NameTail() => Cells.Of(Math.Ceiling(Tail * column.Known));

    // The audit ignores a subtotal that patients with several rows have made false.
    public IEnumerable<Subtotal> ListSubtotals(int minimum)
    {
        foreach (var subtotal in statistics.Pairs.SelectMany(SplitByOther))
            yield return subtotal;
        var levels = Enumerable.Range(0, Levels).ToList();
        // The model's cells have another name for these patients. A level that has their count by chance hides more.
        foreach (var level in levels.Where(level => Count(All, level) == statistics.Events))
            yield return new Subtotal(Dimension.NameEvents(Count(All, level)), [FindLevel(All, level)]);
        var ofLevels = levels.Select(Func<int, Cell> (level) => line => FindLevel(line, level));
        foreach (var find in ofLevels.Concat([FindSize, FindKnown, FindMissing, FindSum]))
            yield return new Subtotal(find(All), [.. Groups.Select(find)]);
        foreach (var line in Groups.Append(All))
        {
            ImmutableArray<Cell> parts = [.. levels.Select(level => FindLevel(line, level))];
            yield return new Subtotal(FindSize(line), [FindKnown(line), FindMissing(line)]);
            yield return new Subtotal(FindSize(line), parts.Add(FindMissing(line)));
            // In a training, a missing value can count as the first level.
            if (parts is [var first, ..] && CountMissing(line) > 0)
                yield return new Subtotal(
                    first with { Patients = first.Patients + CountMissing(line) }, [first, FindMissing(line)]);
            foreach (var part in parts)
            {
                var others = new Cell($"not ({part.Name})", CountKnown(line) - part.Patients);
                if (others.IsSmall(minimum))
                    yield return new Subtotal(FindKnown(line), [part, others]);
            }
        }
    }

    // Each of this column's cells is a sum of those that it shares with a related column.
    private IEnumerable<Subtotal> SplitByOther(PairCounts counts)
    {
        var (first, second) = counts.Pair;
        var isFirst = first.Input.Column == column.Column;
        if (!isFirst && second.Input.Column != column.Column)
            yield break;
        var (own, other) = isFirst ? (first, second) : (second, first);
        foreach (var line in Groups.Append(All))
        {
            yield return Split(FindMissing(line), line, level: -1);
            for (var level = 0; level < Levels; level++)
            {
                var place = column.IsBinary ? level : own.Levels.IndexOf(column.Words[level].Word);
                yield return Split(FindLevel(line, level), line, place);
            }
        }

        Subtotal Split(Cell whole, int line, int level)
        {
            var places = Enumerable.Range(-1, other.Levels.Length + 1)
                .Select(theirs => isFirst ? counts.Pair.Locate(level, theirs) : counts.Pair.Locate(theirs, level));
            var patients = line == All ? counts.Lines[^1] : counts.Lines[line];
            var name = $"{first.Input.Column} by {second.Input.Column}";
            return new Subtotal(whole, [.. places.Select(place => Find(line, $"{name} {place}", patients[place]))]);
        }
    }

    private Cells Reveal(int line, Cell cell) => Cells.In(this, cell, depth: line == All ? 1 : 2);

    private double CountPatients(int line) => line == All ? statistics.Patients : statistics.Groups[line].Patients;

    private Cell FindSize(int line) => Find(line, condition: "", CountPatients(line));

    private Cell FindKnown(int line) => Find(line, $"{Name} has a value", CountKnown(line));

    private Cell FindMissing(int line) => Find(line, $"{Name} has no value", CountMissing(line));

    private Cell FindLevel(int line, int level)
    {
        var value = column.IsBinary ? $"{level}" : column.Words[level].Word;
        return Find(line, $"{Name}={value}", Count(line, level));
    }

    private Cell FindSum(int line) => Find(line, $"sum of {Name}", CountInSum(line));

    // The patients whose values a sum tells of. Those of all patients add up, even if the groups overlap.
    private double CountInSum(int line)
    {
        if (line == All)
            return statistics.Groups.IsEmpty ? column.Known : Groups.Sum(CountInSum);
        var unusual = column.UnusualByTarget.ElementAtOrDefault(line);
        return unusual > 0 ? unusual : CountKnown(line);
    }

    private static Cell Find(int line, string condition, double patients) =>
        new(line == All ? condition : $"group {line}: {condition}", patients);
}
