//  One group's curves from noisy counts
//      The actuarial estimator: in an interval, a censored patient is at risk for about half of the events, and in a
//      tie for all of them. Between two ends, the hazard is about constant. The counts cannot confirm either
//      assumption, so each is a source of error. Both vanish as the grid becomes finer.
//  Source:   Cutler, Ederer, J. Chronic Dis. 1958;8:699. Aalen, Johansen, Scand. J. Stat. 1978;5:141.

using FedActors.Statistics.NoisySums;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Survival;

/// <summary>The survival and the cumulative incidences of a group, as long as enough patients are observed.</summary>
internal sealed class NoisyCurve
{
    // Two standard deviations reach from "all are censored first" to "all are censored last".
    private const double OrderDeviation = 0.25;

    // Two standard deviations put between a quarter and three quarters of an interval's events into its first half.
    private const double BendDeviation = 0.5;

    // If an interval censors more of its patients, their order decides where within it the curve crosses one half.
    private const double MaxCensoredAtMedian = 0.75;

    private const int PointsOfInterval = 6;

    private readonly NoisyLifeTable _table;
    private readonly NoisyTimeGrid _grid;
    private readonly ErrorSources _errors;

    // At the start of each interval: the survival, and then the incidence of each cause.
    private readonly List<NoisyNumber[]> _levels;

    // For each interval: how far its events lean towards its start.
    private readonly List<NoisyNumber> _bends = [];

    /// <param name="minimum">The fewest patients who must be observed.</param>
    public NoisyCurve(NoisyLifeTable table, int minimum)
    {
        _table = table;
        _grid = table.Grid;
        _errors = table.Errors;
        _levels = [[1, .. Enumerable.Repeat<NoisyNumber>(0, table.Causes)]];
        for (var interval = 0; interval < _grid.Ends.Length; interval++)
        {
            var observed = table.GetEntering(_grid.IsTie(interval) ? interval : interval + 1);
            NoisyNumber[] needed = [observed, table.CountAtRisk(interval)];
            if (!needed.All(count => count.Value >= minimum && _errors.StandsOut(count)))
                break;
            AddInterval(table, interval);
        }
    }

    /// <summary>The last time that has an estimate; negative if none has.</summary>
    public double End => _bends.Count == 0 ? -1 : _grid.Ends[_bends.Count - 1];

    /// <summary>The curve at these times and at enough others to draw it, made monotone.</summary>
    /// <param name="cause">0 for the survival.</param>
    public List<(double Time, NoisyEstimate Estimate)> Trace(int cause, IEnumerable<double> times)
    {
        var all = Enumerable.Range(0, _bends.Count).SelectMany(ListTimes).Union(times.Where(time => time <= End))
            .Order().ToList();
        var estimates = all.ConvertAll(time => _errors.Read(Evaluate(cause, time)));
        var sign = cause == 0 ? 1 : -1;
        var values = FallingFit.Compute(estimates.Select(estimate => estimate with { Value = sign * estimate.Value }));
        return [.. all.Select((time, k) => (time, estimates[k] with { Value = sign * values[k] }))];
    }

    /// <summary>The first times at which the survival and its band reach one half. The estimate is NaN if
    /// it falls among the last patients of a follow-up.</summary>
    public MedianRow FindMedian(string group)
    {
        var points = Trace(cause: 0, []);
        var bands = points.ConvertAll(point => point.Estimate.ClampInterval(ValueRange.YesOrNo));
        var median = Cross(k => bands[k].Value);
        if (!double.IsNaN(median) && CensorsMost(_grid.Find(median)))
            median = double.NaN;
        return new MedianRow(group, median, Cross(k => bands[k].Low), Cross(k => bands[k].High));

        double Cross(Func<int, double> read)
        {
            var index = Enumerable.Range(0, points.Count).FirstOrDefault(k => read(k) <= 0.5, -1);
            if (index < 0)
                return double.NaN;
            var time = points[index].Time;
            if (index == 0 || _grid.IsTie(_grid.Find(time)))
                return time;
            var excess = (0.5 - read(index)) / (read(index - 1) - read(index));
            return NoisyTimeGrid.RoundUp(time - excess * (time - points[index - 1].Time), _grid.Step);
        }
    }

    /// <summary>The area under the survival curve of <see cref="Trace"/>; null if the curve ends earlier.</summary>
    public NoisyNumber? Integrate(double end)
    {
        if (end > End)
            return null;
        var areas = Enumerable.Range(0, _grid.Find(end) + 1).Select(interval => Integrate(interval, end));
        return NoisyNumber.Sum(areas) + IntegrateShifts(end);
    }

    // The area that making the curve monotone has added. The error stays that of the curve as the sums gave it.
    private double IntegrateShifts(double end)
    {
        double area = 0, start = 0, earlier = 0;
        foreach (var (time, estimate) in Trace(cause: 0, [end]).TakeWhile(point => point.Time <= end))
        {
            var shift = estimate.Value - Evaluate(cause: 0, time).Value;
            area += (time - start) * (earlier + shift) / 2;
            (start, earlier) = (time, shift);
        }
        return area;
    }

    private bool CensorsMost(int interval) => !_grid.IsTie(interval)
        && _table.GetLeaving(interval, cause: 0).Value > MaxCensoredAtMedian * _table.GetEntering(interval).Value;

    private void AddInterval(NoisyLifeTable table, int interval)
    {
        var order = _errors.Assume(0, 2 * OrderDeviation * _grid.GetEarlyShare(interval));
        var atRisk = table.CountAtRisk(interval) + order * table.GetLeaving(interval, cause: 0);
        var hazards = Enumerable.Range(1, table.Causes).Select(cause => table.GetLeaving(interval, cause) / atRisk)
            .ToList();
        var before = _levels[^1];
        var ofAnyCause = NoisyNumber.Sum(hazards);
        var incidences = hazards.Select((hazard, k) => before[k + 1] + before[0] * hazard);
        _levels.Add([before[0] * (1 - ofAnyCause), .. incidences]);
        _bends.Add(_errors.Assume(Math.Clamp(ofAnyCause.Value, 0, 1) / 2, BendDeviation));
    }

    private IEnumerable<double> ListTimes(int interval)
    {
        var end = _grid.Ends[interval];
        return _grid.IsTie(interval) ? [end] : [.. _grid.Split(_grid.GetStart(interval), end, PointsOfInterval), end];
    }

    private NoisyNumber Evaluate(int cause, double time)
    {
        var interval = _grid.Find(time);
        var passed = _grid.GetProgress(interval, time);
        var before = _levels[interval][cause];
        return before + (_levels[interval + 1][cause] - before) * (passed + passed * (1 - passed) * _bends[interval]);
    }

    private NoisyNumber Integrate(int interval, double end)
    {
        var stop = Math.Min(end, _grid.Ends[interval]);
        var before = _levels[interval][0];
        var flat = before * (stop - _grid.GetStart(interval));
        if (_grid.IsTie(interval))
            return flat;
        var passed = _grid.GetProgress(interval, stop);
        var shape = passed * passed * (0.5 + (0.5 - passed / 3) * _bends[interval]);

        // The true curve falls only at the end of each step.
        var ofSteps = (before - Evaluate(cause: 0, stop)) * (_grid.Step / 2);
        return flat + (_levels[interval + 1][0] - before) * _grid.GetWidth(interval) * shape + ofSteps;
    }
}
