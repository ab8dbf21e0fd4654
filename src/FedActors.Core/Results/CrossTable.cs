using System.Collections.Immutable;

namespace FedActors.Core.Results;

/// <summary>A variable that divides the patients of a <see cref="CrossTable"/>.</summary>
public sealed record Dimension(string Name, ImmutableArray<string> Levels)
{
    /// <summary>The outcome that <see cref="PatientCounts.Events"/> counts. Level 1 has the event.</summary>
    public static Dimension Event { get; } = new("(event)", ["FALSE", "TRUE"]);

    /// <summary>The cell of all used patients with the <see cref="Event"/>.</summary>
    public static Cell NameEvents(double patients) => new CrossTable([Event], [0, patients]).Find(1);

    /// <summary>Whether a patient can be in several levels. Their total then counts her several times.</summary>
    public bool Overlaps { get; init; }
}

/// <summary>A contingency table with all its margins. Tables that have a dimension in common share that margin.
/// </summary>
/// <remarks>A margin over levels that overlap can be larger than the true count, so a small group could look large.
/// Only its largest part is certain, and a figure rests on that too.</remarks>
/// <param name="counts">The patients of each cell. The last dimension changes fastest.</param>
/// <param name="population">Names the patients, unless they are those that the job uses.</param>
public sealed class CrossTable(ImmutableArray<Dimension> dimensions, double[] counts, string population = "")
    : ICellTable
{
    /// <summary>Stands for the total of all levels of a dimension.</summary>
    public const int Any = -1;

    /// <summary>The population of <see cref="PatientCounts.HeldOut"/>.</summary>
    public const string HeldOut = "(held out)";

    // Each dimension has one more place, before its levels, for its total.
    private double[] WithMargins => field ??= AddMargins();

    /// <summary>For a figure that reveals one cell or margin.</summary>
    /// <param name="levels">One for each dimension, or <see cref="Any"/>.</param>
    public Cells this[params int[] levels]
    {
        get
        {
            var cell = Cells.In(this, Find(levels), levels.Count(level => level != Any));
            return AddsOverlap(levels) ? Cells.Join(cell, Cells.Of(CountLargestPart(levels))) : cell;
        }
    }

    /// <inheritdoc cref="this" path="/param"/>
    /// <exception cref="InvalidOperationException">This margin adds levels that overlap.</exception>
    public double Count(params int[] levels) => AddsOverlap(levels)
        ? throw new InvalidOperationException("A total of levels that overlap is no count of patients.")
        : Read(levels);

    /// <summary>For a figure that reveals each combination of these levels.</summary>
    /// <param name="levels">For each dimension: some levels, or <see cref="Any"/>. Null stands for each level.</param>
    public Cells Select(params IEnumerable<int>?[] levels)
    {
        var chosen = dimensions.Zip(levels, (dimension, own) => own ?? Enumerable.Range(0, dimension.Levels.Length));
        return Cells.Join(Combine(chosen).Select(place => this[place]));
    }

    /// <summary>One cell or margin, for the subtotals of another table.</summary>
    /// <inheritdoc cref="this" path="/param"/>
    public Cell Find(params int[] levels)
    {
        var conditions = dimensions.Zip(levels).Where(one => one.Second != Any)
            .Select(one => $"{one.First.Name}={one.First.Levels[one.Second]}").Order(StringComparer.Ordinal);
        return new Cell(population + string.Join(" & ", conditions), Read(levels));
    }

    public IEnumerable<Subtotal> ListSubtotals(int minimum) =>
        from place in ListPlaces()
        where Read(place) > 0
        from axis in Enumerable.Range(0, place.Length)
        where place[axis] == Any
        select new Subtotal(Find(place), [.. ListParts(place, axis).Select(Find)]);

    private static IEnumerable<int[]> Combine(IEnumerable<IEnumerable<int>> levels)
    {
        IEnumerable<int[]> places = [[]];
        foreach (var own in levels)
            places = places.SelectMany(_ => own, int[] (place, level) => [.. place, level]);
        return places;
    }

    private double Read(int[] levels) => WithMargins[Locate(levels)];

    private bool AddsOverlap(int[] levels) =>
        dimensions.Zip(levels).Any(one => one.First.Overlaps && one.Second == Any);

    private double CountLargestPart(int[] levels)
    {
        var parts = dimensions.Zip(levels, (dimension, level) =>
            dimension.Overlaps && level == Any ? Enumerable.Range(0, dimension.Levels.Length) : [level]);
        return Combine(parts).Select(Read).DefaultIfEmpty().Max();
    }

    private IEnumerable<int[]> ListPlaces() =>
        Combine(dimensions.Select(dimension => Enumerable.Range(Any, dimension.Levels.Length + 1)));

    private IEnumerable<int[]> ListParts(int[] place, int axis) => Enumerable.Range(0, dimensions[axis].Levels.Length)
        .Select(int[] (level) => [.. place[..axis], level, .. place[(axis + 1)..]]);

    private int Locate(int[] levels)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(levels.Length, dimensions.Length);
        var at = 0;
        foreach (var (dimension, level) in dimensions.Zip(levels))
            at = at * (dimension.Levels.Length + 1) + level + 1;
        return at;
    }

    // From the last place to the first, so each total comes after its parts.
    private double[] AddMargins()
    {
        var places = ListPlaces().ToList();
        var all = new double[places.Count];
        var unread = counts.Length;
        for (var at = all.Length - 1; at >= 0; at--)
        {
            var axis = Array.IndexOf(places[at], Any);
            all[at] = axis < 0 ? counts[--unread] : ListParts(places[at], axis).Sum(part => all[Locate(part)]);
        }
        return unread == 0 ? all : throw new InvalidOperationException("The counts do not fit the dimensions.");
    }
}
