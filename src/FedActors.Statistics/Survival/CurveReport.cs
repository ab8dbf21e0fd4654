using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Numerics;
using FedActors.Statistics.Numerics;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Survival;

/// <summary>Publishes the curves and their medians. The job's <c>times</c> only say where to print them.</summary>
internal sealed class CurveReport
{
    // All curves of a job without times share so many numbers.
    private const int SharedCells = 1000;
    private const int LeastPoints = 3;

    // Steps that can move a printed share by more than this get a warning.
    private const double CoarseShare = 0.05;

    private readonly SurvivalJob _survival;
    private readonly SurvivalCells _cells;
    private readonly List<Curve> _curves;
    private readonly ImmutableArray<double> _times;

    public CurveReport(SurvivalJob survival, State state, List<GroupSteps> groups)
    {
        _survival = survival;
        _cells = new SurvivalCells(survival, state);
        _curves =
        [
            .. groups.Select((steps, group) => new Curve(group, steps, new LifeTable(steps)))
                .Where(curve => curve.Steps.Patients > 0),
        ];
        _times = survival.Grid?.Times ?? ChooseTimes();
    }

    private int Minimum => _survival.Job.MinimumCount;

    /// <summary>What the curves and their medians publish.</summary>
    public static Disclosure DescribeLimits(SurvivalJob survival)
    {
        var points = survival.Grid?.Intervals ?? LeastPoints;
        var cells = survival.Groups * ((long)survival.Causes * points * SurvivalPoint.Cells + MedianRow.Cells);
        return new Disclosure(MostRounds: 0)
        {
            MostCells = survival.Grid is null ? Math.Max(SharedCells, cells) : cells,
        };
    }

    public JobResult AddTo(JobResult result)
    {
        foreach (var cause in ListCauses())
        {
            foreach (var curve in _curves)
                result = AddCurve(result, curve, cause);
        }
        result = _curves.Aggregate(result, WarnOfEarlyEnd);
        result = result.Add(MedianRow.Table.Write(_curves.Select(FindMedian)), (row, _) =>
            Cells.Of(_curves[row].Steps.BeforeEnd.Skip(1)).Mention($"the median of {Name(_curves[row])}"));
        return DescribeMethods().Aggregate(WarnOfCoarseSteps(result), (soFar, sentence) => soFar.Explain(sentence));
    }

    private IEnumerable<int> ListCauses() => Enumerable.Range(1, _survival.Causes)
        .Where(cause => _survival.Causes == 1 || _curves.Exists(curve => curve.Steps.Totals[cause] > 0));

    private string Name(Curve curve) => _survival.NameGroup(curve.Group);

    // The times of the patients if each step has only one, and else round times at equal distances.
    private ImmutableArray<double> ChooseTimes()
    {
        var perGroup = SharedCells / _survival.Groups - MedianRow.Cells;
        var most = Math.Max(LeastPoints, perGroup / (_survival.Causes * SurvivalPoint.Cells));
        var steps = _curves.SelectMany(curve => curve.Steps.Steps).ToList();
        var last = _curves.Max(curve => curve.Steps.End);
        ImmutableArray<double> own = [.. steps.Select(step => step.Time).Append(last).Distinct().Order()];
        if (own.Length <= most && steps.TrueForAll(step => step.Misplaced == 0))
            return own;
        var distance = _survival.Scale.ListRoundDistances().First(one => last / one < most);
        var round = Enumerable.Range(1, (int)(last / distance))
            .Select(k => SurvivalOutcome.KeepTenDigits(k * distance));
        return [.. round.Where(time => time < last), last];
    }

    private List<double> ListShown(Curve curve) =>
        [.. _times.Select(SurvivalOutcome.KeepTenDigits).TakeWhile(time => time <= curve.Steps.End)];

    private JobResult AddCurve(JobResult result, Curve curve, int cause)
    {
        var isSurvival = _survival.Causes == 1;
        var name = isSurvival ? Name(curve) : $"{Name(curve)}; {_survival.NameCause(cause)}";
        var values = (isSurvival ? curve.Table.TraceSurvival() : curve.Table.TraceIncidence(cause)).ToList();
        var shown = ListShown(curve);
        var totals = new RunningTotals(_cells, curve.Group, curve.Steps, shown);
        var points = new List<SurvivalPoint>();
        var place = 0;
        foreach (var (k, time) in shown.Index())
        {
            while (place + 1 < values.Count && values[place + 1].Time <= time)
                place++;
            var (low, high) = place == 0 ? BoundBeginning(curve, cause, time) : values[place].Bound();
            points.Add(new SurvivalPoint(_times[k], values[place].Share, values[place].Error, low, high,
                totals.CountRemaining(k - 1), totals.CountRemaining(k), totals.CountObserved(k)));
        }
        var all = Cells.Of(curve.Steps.BeforeEnd[cause]).Mention($"points of the curve of {name}");
        var schema = isSurvival ? SurvivalPoint.Survival : SurvivalPoint.Incidence;
        return result.Add(schema.Write(points) with { Group = name }, (point, column) => column switch
        {
            "time" => Cells.None,
            "atRisk" => Cells.Join(all, totals.NameRemaining(point - 1)),
            "observed" => Cells.Join(all, totals.NameObserved(point)),
            "remaining" => Cells.Join(all, totals.NameRemaining(point)),
            _ => Cells.Join(all, totals.NameEvents(point, cause)),
        });
    }

    // Before the first step, some of its events may have happened already. So the share is not certain.
    private Interval BoundBeginning(Curve curve, int cause, double time)
    {
        var first = curve.Steps.Steps.FirstOrDefault(step => step.Cause == cause);
        var isCertain = first is not { Misplaced: > 0 } || time == 0;
        var reach = isCertain ? 0 : Interval.OfCount(Minimum / 2, curve.Steps.Patients).High;
        if (_survival.Causes == 1)
            return new Interval(1 - reach, 1);
        return isCertain ? new Interval(double.NaN, double.NaN) : new Interval(0, reach);
    }

    private MedianRow FindMedian(Curve curve)
    {
        var values = curve.Table.TraceSurvival().ToList();
        return new MedianRow(
            Name(curve),
            LifeTable.FindMedian(values, value => value.Share),
            LifeTable.FindMedian(values, value => value.Bound().Low),
            LifeTable.FindMedian(values, value => value.Bound().High));
    }

    // Nobody has asked for the times that the job chose itself.
    private JobResult WarnOfEarlyEnd(JobResult result, Curve curve)
    {
        var shown = ListShown(curve).Count;
        if (shown == _times.Length || (_survival.Grid is null && shown > 0))
            return result;
        return result.Warn(AnalysisFaults.EstimateMissing, $"The curve of {Name(curve)} has no point from time "
            + $"{NumberText.Of(_times[shown])} on. Too few of its patients were observed for so long.");
    }

    private JobResult WarnOfCoarseSteps(JobResult result)
    {
        var hasJoinedTimes = _curves.Exists(curve => curve.Steps.Steps.Any(step => step.Misplaced > 0));
        if (_survival.Scale.IsExact && hasJoinedTimes)
            result = result.Warn(AnalysisFaults.AssumptionDoubtful, "The curves are not exact, because the patients "
                + $"have more than about {TimeSearch.MostExactTimes:#,0} different times. Near times count as one. "
                + "Round the times for an exact curve.");
        var errors =
            from curve in _curves
            from step in curve.Steps.Steps
            where step is { Cause: > 0, Misplaced: > 0 } && step.Time <= _times[^1]
            select step.Misplaced * curve.Table.Weigh(step.Time);
        var largest = errors.DefaultIfEmpty().Max();
        if (largest <= CoarseShare)
            return result;
        return result.Warn(AnalysisFaults.AssumptionDoubtful, $"A step of a curve joins at least {Minimum} events. "
            + $"Where few patients are at risk, a printed share can be off by about {Math.Ceiling(100 * largest)} "
            + "percentage points. A median or a restricted mean can then be off too, and no interval includes this "
            + "error. "
            + "Join some groups, include more patients, or declare a finer step for the time. Only a study with "
            + "minimum-count = 1 has exact curves.");
    }

    private IEnumerable<string> DescribeMethods()
    {
        var estimator = _survival.Causes == 1
            ? "Survival was estimated by Kaplan-Meier, with Greenwood's standard errors"
            : "The cumulative incidence of each cause was estimated by Aalen-Johansen, "
                + "with delta-method standard errors";
        yield return $"{estimator} and pointwise 95 % intervals on the logarithmic scale. The curves pool the patients "
            + "of all hospitals.";
        if (!_survival.Scale.IsExact)
            yield return $"In each group, events and censored times were joined into steps of at least {Minimum} "
                + "patients. Each patient left in the middle of her step, so a censored patient counted for half of "
                + "it. The numbers at risk follow these steps, so they can differ by a few patients from those of the "
                + $"exact times. A curve ends where fewer than {Minimum} patients are still observed.";
        var subject = _survival.Causes == 1 ? "survival" : "time to the first event of any cause";
        yield return $"The median {subject} and its interval are the times at which the Kaplan-Meier curve and its "
            + "band reach one half.";
    }

    private sealed record Curve(int Group, GroupSteps Steps, LifeTable Table);
}
