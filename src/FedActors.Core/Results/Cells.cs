using System.Collections.Immutable;

namespace FedActors.Core.Results;

/// <summary>One count of patients. Two cells with the same name and count are the same cell, in whatever tables.
/// </summary>
/// <param name="Name">Such as <c>arm=A &amp; sex=F</c>. Empty for all patients that the job uses.</param>
public readonly record struct Cell(string Name, double Patients)
{
    /// <summary>Whether it has more than 0 patients, and fewer than the minimum.</summary>
    public bool IsSmall(int minimum) => Patients > 0 && Patients < minimum;
}

/// <summary>Says that the parts add up to the whole.</summary>
public sealed record Subtotal(Cell Whole, ImmutableArray<Cell> Parts);

/// <summary>Cells that a reader can add and subtract. No figure may reveal one of its small cells, even if no figure
/// rests on that cell.</summary>
public interface ICellTable
{
    /// <summary>Every way in which its cells add up.</summary>
    /// <param name="minimum">The study's minimum count, for a table that lists only those of its sums that are small.
    /// </param>
    IEnumerable<Subtotal> ListSubtotals(int minimum);
}

/// <summary>The cells that a figure rests on. <see cref="CellSuppression"/> decides from them alone. Immutable.
/// </summary>
public sealed class Cells
{
    private Cells(ImmutableArray<Use> uses, string? subject)
    {
        Uses = uses;
        Subject = subject;
    }

    /// <summary>For a figure that rests on nothing smaller than all patients of the job, or only on noisy counts.
    /// </summary>
    public static Cells None { get; } = new([], subject: null);

    internal ImmutableArray<Use> Uses { get; }

    /// <inheritdoc cref="Mention"/>
    internal string? Subject { get; }

    /// <summary>For a figure that describes groups of these sizes, but does not tell the sizes, such as a mean.
    /// </summary>
    public static Cells Of(params IEnumerable<double> patients)
    {
        var smallest = patients.Where(count => count > 0).DefaultIfEmpty().Min();
        return new Cells([new Use(new Cell("", smallest), Table: null, Depth: 0)], subject: null);
    }

    /// <summary>For a figure from which a reader can work out this cell, such as a count.</summary>
    /// <param name="depth">0 for a grand total, 1 for its parts, and so on. If a total and its part cannot both be
    /// shown, the deeper one is hidden.</param>
    public static Cells In(ICellTable table, Cell cell, int depth) =>
        new([new Use(cell, table, depth) { IsRevealed = true }], subject: null);

    /// <summary>For a figure that rests on all of these.</summary>
    public static Cells Join(params IEnumerable<Cells> parts)
    {
        var all = parts.ToList();
        var subject = all.Select(part => part.Subject).FirstOrDefault(one => one is not null);
        return new Cells([.. all.SelectMany(part => part.Uses).Distinct()], subject);
    }

    /// <summary>The same cells for a figure that does not determine them, such as an adjusted coefficient. It is hidden
    /// if one of them is small, but never to protect another cell.</summary>
    public Cells WithoutCounts() => new([.. Uses.Select(use => use with { IsRevealed = false })], Subject);

    /// <summary>Lets the warning name a hidden figure. It names coefficients and effects anyway.</summary>
    /// <param name="subject">Such as "the curve of arm=A".</param>
    public Cells Mention(string subject) => new(Uses, subject);

    /// <summary>Adds a sentence to the warning, if one of these cells is small.</summary>
    public Cells Advise(string advice) => new([.. Uses.Select(use => use with { Advice = advice })], Subject);

    /// <summary>For the first rule: an analysis can keep such a figure out of its sums.</summary>
    public bool HasSmall(int minimum) => Uses.Any(use => use.Cell.IsSmall(minimum));

    internal ImmutableArray<Use> ListRevealed() => Uses.RemoveAll(use => !use.IsRevealed || use.Cell.Patients == 0);

    internal sealed record Use(Cell Cell, ICellTable? Table, int Depth)
    {
        public bool IsRevealed { get; init; }

        public string? Advice { get; init; }
    }
}
