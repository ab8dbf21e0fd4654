using FedActors.Core.Results;

namespace FedActors.Statistics.Evaluation;

/// <summary>The cells of groups that lie within each other, such as the cases above several thresholds. A reader can
/// subtract any two of them. It learns its groups from the figures that name them.</summary>
/// <param name="name">Says whom the groups count.</param>
/// <param name="patientsPerRow">The groups count rows, but only few patients make a cell small.</param>
internal sealed class NestedCounts(string name, double patientsPerRow = 1) : ICellTable
{
    // Multiples of this add up without rounding.
    private const double Grain = 1.0 / 1024;

    private readonly SortedSet<double> _groups = [];
    private readonly double _unit = Math.Max(1, Math.Floor(patientsPerRow / Grain)) * Grain;

    /// <summary>For groups among the rows of a ratio's denominator.</summary>
    /// <param name="minimum">The study's minimum count. With 1, no fraction of a patient is small.</param>
    public static NestedCounts Among(string name, RatioSums all, int minimum) =>
        new(name, minimum > 1 && all.Denominator > 0 ? all.Patients / all.Denominator : 1);

    /// <summary>For a figure that reveals the size of one group.</summary>
    /// <inheritdoc cref="Cells.In" path="/param"/>
    public Cells Name(double rows, int depth)
    {
        var patients = Math.Round(rows) * _unit;
        _groups.Add(patients);
        return Cells.In(this, Find(patients), depth);
    }

    public IEnumerable<Subtotal> ListSubtotals(int minimum) =>
        from larger in _groups
        from smaller in _groups.GetViewBetween(larger - minimum, larger)
        let between = new Cell($"{name}, from {smaller} on", larger - smaller)
        where smaller > 0 && between.IsSmall(minimum)
        select new Subtotal(Find(larger), [Find(smaller), between]);

    // Two such groups of the same size are the same group.
    private Cell Find(double patients) => new(name, patients);
}
