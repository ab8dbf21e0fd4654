using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Survival;

/// <summary>Publishes the curves and their medians. The job's <c>times</c> only say where to print them.</summary>
internal sealed class CurveReport
{
    // The number of published values that all drawn curves share. The printed curves of a job without times have the
    // same limit.
    public const int SharedCells = 1000;
    public const int MinPoints = 3;

    // A dense grid would show each event, which the drawn curves avoid.
    private const int MaxRoundedPoints = 13;

    // Of a time whose column declares no step.
    public const double DefaultStep = 1e-6;

    private readonly SurvivalJob _survival;
    private readonly List<GroupSteps> _groups;
    private readonly List<Curve> _curves;
    private readonly ImmutableArray<double> _times;

    public CurveReport(SurvivalJob survival, List<GroupSteps> groups)
    {
        _survival = survival;
        _groups = groups;
        _curves =
        [
            .. groups.Select((steps, group) => new Curve(group, steps, new LifeTable(steps, survival.Causes)))
                .Where(curve => !curve.Steps.Steps.IsEmpty),
        ];
        _times = survival.Grid?.Times ?? ChooseTimes();
    }

    private int MinimumCount => _survival.Context.MinimumCount;

    /// <summary>What the curves and their medians publish.</summary>
    public static AnalysisLimits DescribeLimits(SurvivalJob survival)
    {
        var points = survival.Grid?.Intervals ?? MinPoints;
        var cells = survival.Groups * ((long)survival.Causes * points * SurvivalPoint.Cells + MedianRow.Cells);
        return new AnalysisLimits(MaxRounds: 0) { MaxCells = Math.Max(SharedCells, cells) };
    }

    public JobResult AddTo(JobResult result)
    {
        var maxDrawn = ChooseMaxPlottedPoints();
        foreach (var cause in ListCauses())
        {
            foreach (var curve in _curves)
                result = AddCurve(result, curve, cause, maxDrawn);
        }
        foreach (var curve in _curves)
            result = WarnOfEarlyEnd(result, curve);
        var nonEmptyGroups = Enumerable.Range(0, _groups.Count).Where(group => _groups[group].Patients > 0).ToList();
        result = WarnOfSmallGroups(result, nonEmptyGroups)
            .Add(MedianRow.Table.Write(nonEmptyGroups.Select(FindMedian)));
        result = WarnOfNearTimes(result);
        foreach (var sentence in DescribeMethods())
            result = result.Explain(sentence);
        return result;
    }

    private IEnumerable<int> ListCauses()
    {
        if (_survival.Causes == 1)
            return [1];
        return _groups.SelectMany(group => group.Steps).Select(step => step.Cause).Except([0]).Order();
    }

    private string GetGroupName(Curve curve) => _survival.GetGroupName(curve.Group);

    // Uses the observed times if there are few, and each has at least the minimum count. Otherwise uses an evenly
    // spaced grid of round times.
    private ImmutableArray<double> ChooseTimes()
    {
        if (_curves.Count == 0)
            return [];
        var perGroup = SharedCells / _survival.Groups - MedianRow.Cells;
        var max = Math.Max(MinPoints, perGroup / (_survival.Causes * SurvivalPoint.Cells));
        var steps = _groups.SelectMany(group => group.Steps).ToList();
        var distinctTimes = steps.Select(step => step.Time).Distinct().ToList();
        if (MinimumCount > 1)
            max = Math.Min(max, MaxRoundedPoints);
        if (distinctTimes.Count <= max && steps.TrueForAll(step => step.Patients >= MinimumCount))
            return [.. distinctTimes.Order()];

        var last = _curves.Max(curve => curve.Steps.FindLastTimeAtRisk(MinimumCount));
        var distance = ListRoundDistances(_survival.Outcome.Time.Step ?? DefaultStep)
            .First(number => last / number < max);
        var roundTimes = Enumerable.Range(1, (int)(last / distance))
            .Select(k => SurvivalOutcome.KeepTenDigits(k * distance));
        return [.. roundTimes.Where(time => time < last), last];
    }

    public static IEnumerable<double> ListRoundDistances(double step)
    {
        for (var unit = step; ; unit *= 10)
        {
            yield return unit;
            yield return 2 * unit;
            yield return 5 * unit;
        }
    }

    // The most points of one drawn curve. If all together have too many, only the longest curves lose some.
    private int ChooseMaxPlottedPoints()
    {
        const int Shared = SharedCells / DrawnPoint.Cells;
        var lengths = ListCauses().SelectMany(cause => _curves.Select(curve => ListPlottedTimes(curve, cause).Count))
            .ToList();
        return Enumerable.Range(1, Shared)
            .LastOrDefault(max => lengths.Sum(length => Math.Min(length, max)) <= Shared, 1);
    }

    private List<double> ListPlottedTimes(Curve curve, int cause) =>
        [.. curve.Steps.ListEventTimes(cause, MinimumCount).TakeWhile(time => time <= _times[^1])];

    private List<double> ListPrintedTimes(Curve curve) =>
        [.. _times.Select(SurvivalOutcome.KeepTenDigits).TakeWhile(time => time <= curve.Steps.End)];

    private JobResult AddCurve(JobResult result, Curve curve, int cause, int maxDrawn)
    {
        var isSurvival = _survival.Causes == 1;
        var name = isSurvival ? GetGroupName(curve) : $"{GetGroupName(curve)}; {_survival.GetCauseName(cause)}";
        var values = (isSurvival ? curve.Table.TraceSurvival() : curve.Table.TraceIncidence(cause)).ToList();
        var smallCounts = result.SmallCounts;
        var points = new List<SurvivalPoint>();
        var atRisk = smallCounts.Round(curve.Steps.Patients);
        foreach (var (k, time) in ListPrintedTimes(curve).Index())
        {
            var value = Find(time);
            var (low, high) = value.GetConfidenceInterval();
            var remaining = smallCounts.Round(curve.Steps.Count(stepTime => stepTime > time));
            var observed = smallCounts.Round(curve.Steps.Count(stepTime => stepTime >= time));
            points.Add(new SurvivalPoint(
                _times[k], value.Probability, value.StandardError, low, high, atRisk, remaining, observed));
            atRisk = remaining;
        }

        var times = ListPlottedTimes(curve, cause);
        var stride = (times.Count + maxDrawn - 1) / maxDrawn;
        var drawn = times.Where((_, k) => (k + 1) % stride == 0).Select(Find)
            .Select(value => new DrawnPoint(
                value.Time, value.Probability, value.GetConfidenceInterval().Low, value.GetConfidenceInterval().High));
        var schema = isSurvival ? SurvivalPoint.Survival : SurvivalPoint.Incidence;
        return result.Add(schema.Write(points) with { Group = name })
            .Add(DrawnPoint.Curve.Write(drawn) with { Group = name });

        CurveValue Find(double time) => values.FindLast(value => value.Time <= time);
    }

    private MedianRow FindMedian(int group)
    {
        var values = _curves.Find(curve => curve.Group == group)?.Table.TraceSurvival().ToList() ?? [];
        return new MedianRow(
            _survival.GetGroupName(group),
            LifeTable.FindMedian(values, value => value.Probability),
            LifeTable.FindMedian(values, value => value.GetConfidenceInterval().Low),
            LifeTable.FindMedian(values, value => value.GetConfidenceInterval().High));
    }

    // Warns if follow-up ends before a requested time. For automatically chosen times, warns only if the curve is
    // empty.
    private JobResult WarnOfEarlyEnd(JobResult result, Curve curve)
    {
        var shown = ListPrintedTimes(curve).Count;
        if (shown == _times.Length || (_survival.Grid is null && shown > 0))
            return result;
        return result.Warn(AnalysisFaults.EstimateMissing, $"The curve of {GetGroupName(curve)} has no point at or "
            + $"after time {NumberText.Of(_times[shown])}, because none of its patients was observed for that long.",
            _survival.ListTerms());
    }

    private JobResult WarnOfSmallGroups(JobResult result, List<int> nonEmptyGroups)
    {
        var names = nonEmptyGroups.Where(group => _groups[group].Steps.IsEmpty).Select(_survival.GetGroupName).ToList();
        if (names.Count == 0)
            return result;
        var test = _survival.IsTestStratified ? "includes its patients" : "leaves its patients out";
        return result.Warn(
            AnalysisFaults.EstimateMissing, $"A group of fewer than {MinimumCount} patients has no curve and "
            + $"no median: {TruncatedList.Quote(names)}. The log-rank test {test}. "
            + SmallCounts.Remedies,
            _survival.ListTerms());
    }

    private JobResult WarnOfNearTimes(JobResult result)
    {
        if (_groups.SelectMany(group => group.Steps).All(step => step.IsExact))
            return result;
        return result.Warn(AnalysisFaults.AssumptionDoubtful, "The curves are not exact, because the patients "
            + Invariant(
                $"have more than about {TimeSearch.MaxExactTimes:#,0} different times. Nearby times count as one. ")
            + "Round the times for an exact curve.");
    }

    private IEnumerable<string> DescribeMethods()
    {
        var (estimator, errors) = _survival.Causes == 1
            ? ("Survival was estimated by Kaplan-Meier", "Greenwood's")
            : ("The cumulative incidence of each cause was estimated by Aalen-Johansen", "delta-method");
        if (_survival.HasWeights)
            errors = "propensity weights, robust (infinitesimal jackknife)";
        yield return $"{estimator}, with {errors} standard errors and pointwise 95% intervals on the logarithmic "
            + "scale. The curves pool the patients of all hospitals.";
        if (_survival.HasWeights)
            yield return "The numbers at risk count patients, without their weights.";
        var subject = _survival.Causes == 1 ? "survival" : "time to the first event of any cause";
        yield return $"The median {subject} and its interval are the times at which the Kaplan-Meier curve and its "
            + "band reach 0.5.";
    }

    private sealed record Curve(int Group, GroupSteps Steps, LifeTable Table);
}
