using FedActors.Core.Results;
using FedActors.Core.Steps;

namespace FedActors.Statistics.Survival;

/// <summary>The patients of a survival job by group and cause. Their events add up to those of the result.</summary>
internal sealed class SurvivalCells : ICellTable
{
    private const int Any = CrossTable.Any;

    private readonly SurvivalJob _survival;
    private readonly CrossTable _byCause;
    private readonly CrossTable _byEvent;

    public SurvivalCells(SurvivalJob survival, State state)
    {
        _survival = survival;
        var groups = new Dimension("(group)", [.. Enumerable.Range(0, survival.Groups).Select(survival.NameGroup)]);
        var counts = survival.CountSeries(state);
        var withEvent =
            counts.Chunk(survival.Classes).SelectMany(IEnumerable<double> (own) => [own[0], own[1..].Sum()]);
        _byCause = new CrossTable([groups, new Dimension("(cause)", survival.Outcome.Event.Levels)], counts);
        _byEvent = new CrossTable([groups, Dimension.Event], [.. withEvent]);
    }

    /// <inheritdoc cref="CrossTable.Find"/>
    public Cell Find(int group, int cause) => _byCause.Find(group, cause);

    /// <summary>For a figure that reveals one cell or margin.</summary>
    public Cells Reveal(int group, int cause) =>
        Cells.In(this, Find(group, cause), depth: (group == Any ? 0 : 1) + (cause == Any ? 0 : 1));

    public IEnumerable<Subtotal> ListSubtotals(int minimum)
    {
        var causes = Enumerable.Range(1, _survival.Causes);
        var links = Enumerable.Range(0, _survival.Groups).Select(
            group => new Subtotal(_byEvent.Find(group, 1), [.. causes.Select(cause => Find(group, cause))]));
        return _byCause.ListSubtotals(minimum).Concat(_byEvent.ListSubtotals(minimum)).Concat(links);
    }
}
