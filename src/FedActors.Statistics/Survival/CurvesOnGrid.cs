using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Numerics;
using FedActors.Tables.Faults;
using FedActors.Tables.Groups;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Survival;

/// <summary>The first sum chooses the steps. The second counts the patients of each group by step and cause, and gives
/// all curves. The job's <c>times</c> only say where to print them.</summary>
internal sealed class CurvesOnGrid(SurvivalJob survival) : IAnalysis
{
    /// <inheritdoc cref="Disclosure.Sums"/>
    public const string Sums = "counts of patients by group, outcome and interval of time";

    /// <summary>A reader sees a difference of one percentage point.</summary>
    public const double VisibleBias = 0.01;

    // All curves of a job without times share so many points, so that it publishes at most 1,000 numbers.
    private const int SharedPoints = 1000 / SurvivalPoint.Cells;
    private const int LeastPoints = 3;

    private readonly TimeSteps _steps = new(survival.Outcome.Time);

    public Disclosure Limits => DescribeLimits(survival, MostPrinted) with
    {
        MostRounds = 2,
        Sums =
        [
            "counts of patients by their time, to three digits",
            $"{Sums}, in up to {TimeSteps.MostSteps:#,0} short intervals that can hold a single patient of a group",
        ],
    };

    public VectorLengths Longest =>
        new(Math.Max(_steps.Length, survival.Groups * MeasureGroup(_steps.MostEnds + MostPrinted)));

    private int MostPrinted =>
        survival.Grid?.Intervals ?? Math.Max(LeastPoints, SharedPoints / (survival.Groups * survival.Causes));

    private SmallCounts Small => new(survival.Job.MinimumCount);

    /// <summary>What curves with so many points publish.</summary>
    public static Disclosure DescribeLimits(SurvivalJob survival, int points) => new(MostRounds: 0)
    {
        MostCells = (long)survival.Groups * survival.Causes * points * SurvivalPoint.Cells,
    };

    public Step? NextStep(State state)
    {
        if (state.Sums == 0)
            return new SumStep("times", survival.Job, TableQuestion.AskForCounts(_steps.Length, CountTimes));
        if (state.Sums > 1)
            return null;
        var cuts = state.Find<ChosenTimes>()!.ListCuts();
        var length = survival.Groups * MeasureGroup(cuts.Length);
        return new SumStep(
            "curves", survival.Job, TableQuestion.AskForCounts(length, patients => Count(cuts, patients)));
    }

    public State Update(State state, OpenSum sum)
    {
        double[] counts = [.. sum.Totals];
        if (state.Sums > 0)
            return state.With(new GridCounts(counts));
        double[] printed = survival.Grid is { } grid
            ? [.. grid.Times]
            : [.. _steps.ChoosePrinted(counts, Small.Minimum, MostPrinted)];
        return state.With(new ChosenTimes([.. _steps.ChooseEnds(counts, Small.Minimum)], printed));
    }

    public JobResult Finish(State state, JobResult result)
    {
        var times = state.Find<ChosenTimes>()!;
        var tables = state.Find<GridCounts>()!.Numbers.Chunk(MeasureGroup(times.ListCuts().Length))
            .Select(counts => new LifeTable(counts, survival.Causes)).ToList();
        var printed = survival.Grid is null ? KeepApart(times, tables) : times.Printed;
        var curves = tables.Select((table, group) => Follow(group, table, times, printed))
            .Where(curve => curve.Printed.CountAtRisk(0) > 0).ToList();
        foreach (var cause in survival.ListCauses(state))
        {
            foreach (var curve in curves)
                result = Publish(curve, cause, result);
        }
        foreach (var curve in curves)
            result = WarnOfEarlyEnd(curve, printed, result);
        var bias = curves.SelectMany(curve => curve.Points).Select(point => point.Until.BoundRounding());
        result = WarnOfRounding(result, bias.DefaultIfEmpty().Max());
        var estimator = survival.Causes == 1
            ? "Survival was estimated by Kaplan-Meier, with Greenwood's standard errors"
            : "The cumulative incidence of each cause was estimated by Aalen-Johansen, "
                + "with delta-method standard errors";
        return result.Explain($"{estimator} and pointwise 95 % intervals on the logarithmic scale. The times were "
            + $"grouped into {times.Steps.Length} steps of at least {Small.Minimum} patients of all groups together. "
            + "A patient who was censored within a step counted for half of it. The curves pool the patients of all "
            + $"hospitals, and have a point only where at least {Small.Minimum} are still observed.");
    }

    private static JobResult WarnOfRounding(JobResult result, double bias) => bias > VisibleBias
        ? result.Warn(AnalysisFaults.AssumptionDoubtful, "Many patients are censored within a step of the curve. So "
            + $"the survival can be off by up to {NumberText.Above(100 * bias, 2)} percentage points. Declare a finer "
            + "step for the time, or include more patients.")
        : result;

    private int MeasureGroup(int cuts) => (cuts + 1) * LifeTable.MeasureInterval(survival.Causes);

    // The first sum knows no groups. So leave out each chosen time that only a few patients of one curve have left by,
    // since the time before it.
    private double[] KeepApart(ChosenTimes times, List<LifeTable> tables)
    {
        var cuts = times.ListCuts();
        var kept = new List<double>();
        var first = 0;
        foreach (var time in times.Printed)
        {
            var cut = cuts.BinarySearch(time);
            var curves = tables.Where(table => table.CountObserved(cut) >= Small.Minimum);
            if (curves.Any(table => Small.IsSmall(table.CountAtRisk(first) - table.CountAtRisk(cut + 1))))
                continue;
            kept.Add(time);
            first = cut + 1;
        }
        return [.. kept];
    }

    // A point rests on the whole steps before it, and on the part of a step up to it. So no point depends on which
    // other times the job prints.
    private GroupCurve Follow(int group, LifeTable table, ChosenTimes times, double[] shown)
    {
        var cuts = times.ListCuts();
        var steps = Array.ConvertAll(times.Steps, end => cuts.BinarySearch(end));
        var printed = Array.ConvertAll(shown, time => cuts.BinarySearch(time));
        var points = printed.TakeWhile(cut => table.CountObserved(cut) >= Small.Minimum)
            .Select(cut => new CurvePoint(cuts[cut], table.Join([.. steps.Where(end => end < cut), cut])));
        return new GroupCurve(survival.NameGroup(group), table.Join(printed), [.. points]);
    }

    private JobResult Publish(GroupCurve curve, int cause, JobResult result)
    {
        var name = curve.Name;
        if (survival.Causes > 1)
            name += $"; {survival.NameCause(cause)}";
        if (!Small.IsSmall(curve.Printed.CountEvents(cause)))
            return result.Add(Trace(curve, cause) with { Group = name });
        // With the other curves, the total of the events would reveal those of the hidden curve.
        return (result with { Patients = result.Patients! with { Events = double.NaN } }).Warn(
            JobFaults.FiguresHidden,
            $"The curve of {name} is hidden, because it has fewer than {Small.Minimum} events.");
    }

    // Nobody has asked for the times that the job chose itself.
    private JobResult WarnOfEarlyEnd(GroupCurve curve, double[] printed, JobResult result)
    {
        var shown = curve.Points.Count;
        if (shown == printed.Length || (survival.Grid is null && shown > 0))
            return result;
        return result.Warn(AnalysisFaults.EstimateMissing, $"The curve of {curve.Name} has no point from time "
            + $"{NumberText.Of(printed[shown])} on. Too few of its patients were observed for so long.");
    }

    private double[] CountTimes(JobPatients patients) =>
        _steps.Count(survival.Outcome.Time.Evaluate(survival.Selection.Apply(patients)));

    private double[] Count(ImmutableArray<double> cuts, JobPatients patients)
    {
        var records = survival.Selection.Apply(patients);
        var groupLength = MeasureGroup(cuts.Length);
        var counts = new double[survival.Groups * groupLength];
        var times = survival.Outcome.Time.Evaluate(records);
        var causes = survival.Outcome.Event.Evaluate(records);
        foreach (var (i, group) in survival.FindGroups(records).Index())
            LifeTable.Add(counts.AsSpan(group * groupLength), cuts, survival.Causes, times[i], (int)causes[i]);
        return counts;
    }

    private ResultCurve Trace(GroupCurve curve, int cause)
    {
        var isSurvival = survival.Causes == 1;
        var points = new List<SurvivalPoint>();
        foreach (var (k, (time, until)) in curve.Points.Index())
        {
            var (incidence, error) = until.EstimateIncidence(cause);
            var share = isSurvival ? until.EstimateSurvival() : incidence;
            var (low, high) = LifeTable.Bound(share, error);
            var remaining = Small.Hide(curve.Printed.CountAtRisk(k + 1));
            points.Add(new SurvivalPoint(time, share, error, low, high, curve.Printed.CountAtRisk(k), remaining));
        }
        var schema = isSurvival ? SurvivalPoint.Survival : SurvivalPoint.Incidence;
        return schema.Write(points);
    }

    /// <param name="Until">The steps up to the time.</param>
    private sealed record CurvePoint(double Time, LifeTable Until);

    /// <param name="Printed">The counts between the printed times.</param>
    /// <param name="Points">The printed times at which enough patients are observed.</param>
    private sealed record GroupCurve(string Name, LifeTable Printed, List<CurvePoint> Points);

    /// <param name="Steps">The end of each step.</param>
    [StatePart("chosen-times")]
    private sealed record ChosenTimes(double[] Steps, double[] Printed)
    {
        public ImmutableArray<double> ListCuts() => [.. Steps.Union(Printed).Order()];
    }

    [StatePart("grid-counts")]
    private sealed record GridCounts(double[] Numbers);
}
