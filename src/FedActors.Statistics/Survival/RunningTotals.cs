using System.Collections.Immutable;
using FedActors.Core.Results;

namespace FedActors.Statistics.Survival;

/// <summary>The cells of one group's curves: its patients of each cause until each printed time, and beyond it. Their
/// differences are the events between two printed times.</summary>
internal sealed class RunningTotals : ICellTable
{
    private readonly SurvivalCells _totals;
    private readonly int _group;
    private readonly GroupSteps _steps;
    private readonly List<Point> _points = [];

    /// <param name="times">The printed times until the end of the curve.</param>
    public RunningTotals(SurvivalCells totals, int group, GroupSteps steps, IEnumerable<double> times)
    {
        _totals = totals;
        _group = group;
        _steps = steps;
        var until = new double[steps.Totals.Length];
        var isDetermined = true;
        var next = 0;
        foreach (var time in times)
        {
            var first = next;
            for (; next < steps.Steps.Length && steps.Steps[next].Time <= time; next++)
                until[steps.Steps[next].Cause] += steps.Steps[next].Patients;
            isDetermined &= CanBeInverted(steps.Steps[first..next]);
            var hasEnded = time >= steps.End && !steps.HasRest;
            _points.Add(new Point([.. until], hasEnded ? 0 : steps.Patients - until.Sum(), isDetermined)
            {
                Observed = steps.Patients - steps.Steps.TakeWhile(step => step.Time < time).Sum(step => step.Patients),
            });
        }
    }

    /// <summary>The patients who are observed beyond a point. The point -1 is the beginning.</summary>
    public double CountRemaining(int point) => point < 0 ? _steps.Patients : _points[point].Remaining;

    /// <summary>For <see cref="CountRemaining"/>.</summary>
    public Cells NameRemaining(int point) => Cells.In(this, FindRemaining(point), depth: 0);

    /// <summary>The patients who are at risk at the time of a point.</summary>
    public double CountObserved(int point) => _points[point].Observed;

    /// <summary>For <see cref="CountObserved"/>. It is a count of remaining patients, just before that time.</summary>
    public Cells NameObserved(int point) => Cells.In(this, NameCount(CountObserved(point)), depth: 0);

    /// <summary>For a share, its error and its interval.</summary>
    public Cells NameEvents(int point, int cause)
    {
        var cells = Cells.In(this, FindUntil(_points[point], cause), depth: 0);
        return _points[point].IsDetermined ? cells : cells.WithoutCounts();
    }

    public IEnumerable<Subtotal> ListSubtotals(int minimum)
    {
        var causes = Enumerable.Range(0, _steps.Totals.Length).ToList();
        var subtotals = _totals.ListSubtotals(minimum).ToList();
        foreach (var (k, point) in _points.Index().DistinctBy(one => one.Item.Remaining))
        {
            subtotals.AddRange(causes.Select(cause =>
                new Subtotal(_totals.Find(_group, cause), [FindUntil(point, cause), FindLater(point, cause)])));
            subtotals.Add(new Subtotal(FindRemaining(k), [.. causes.Select(cause => FindLater(point, cause))]));
        }
        return subtotals;
    }

    // The fall of a curve tells its events if they have one time, or if nobody was censored before the last of them.
    private static bool CanBeInverted(ImmutableArray<TimeStep> steps)
    {
        var times = steps.Where(step => step.Cause > 0).Select(step => step.Time).Distinct().ToList();
        return times.Count <= 1 || !steps.Any(step => step.Cause == 0 && step.Time < times[^1]);
    }

    private Cell FindRemaining(int point) =>
        point < 0 ? _totals.Find(_group, CrossTable.Any) : NameCount(CountRemaining(point));

    private Cell NameCount(double remaining) => new($"(remaining) {_group}", remaining);

    // A running total only grows, so its count tells its cells apart.
    private Cell FindUntil(Point point, int cause) => new($"(until) {_group} {cause}", point.Until[cause]);

    private Cell FindLater(Point point, int cause) =>
        new($"(later) {_group} {cause}", _steps.Totals[cause] - point.Until[cause]);

    /// <param name="IsDetermined">Whether the curves up to this point tell how many events they have.</param>
    private sealed record Point(double[] Until, double Remaining, bool IsDetermined)
    {
        public double Observed { get; init; }
    }
}
