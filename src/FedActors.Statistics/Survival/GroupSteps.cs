using System.Collections.Immutable;

namespace FedActors.Statistics.Survival;

/// <summary>Patients of one series who count as leaving at one time, the middle of their times.</summary>
/// <param name="Cause">0 for censored patients.</param>
/// <param name="IsOneTime">False if the time stands for all between two multiples of the column's step.</param>
/// <param name="Misplaced">About the most of them that a printed time can have on its wrong side. 0 if they all have
/// this time.</param>
internal sealed record TimeStep(double Time, int Cause, double Patients, bool IsOneTime, double Misplaced);

/// <summary>Joins the ranges of one group into the shortest steps that each hold the minimum of patients. Every
/// published figure follows from these steps alone. See Survival.md.</summary>
internal sealed class GroupSteps
{
    private readonly TimeScale _scale;
    private readonly int _minimum;

    /// <param name="series">The ranges of the censored patients, and then those of each cause.</param>
    public GroupSteps(IReadOnlyList<List<TimeRange>> series, FollowUpEnd end, TimeScale scale, int minimum)
    {
        _scale = scale;
        _minimum = minimum;
        var steps = new List<TimeStep>();
        var before = series.Select(ranges => ranges.FindAll(range => !end.HasRest || range.Low < end.Tick)).ToList();
        foreach (var (cause, ranges) in before.Index())
            steps.AddRange(Join(ranges).Select(step => Place(step, cause)));
        Steps = [.. steps.OrderBy(step => step.Time)];
        Totals = [.. series.Select(Count)];
        BeforeEnd = [.. before.Select(Count)];
        HasRest = end.HasRest;
        End = scale.IsExact ? steps.Select(step => step.Time).DefaultIfEmpty().Max() : scale.Read(end.Tick);
    }

    /// <summary>By time.</summary>
    public ImmutableArray<TimeStep> Steps { get; }

    /// <summary>The censored patients, and then those of each cause.</summary>
    public ImmutableArray<double> Totals { get; }

    /// <summary>As <see cref="Totals"/>, until the end. If one is small, its patients are in no step.</summary>
    public ImmutableArray<double> BeforeEnd { get; }

    /// <inheritdoc cref="FollowUpEnd.HasRest"/>
    public bool HasRest { get; }

    /// <summary>The latest time of the curve.</summary>
    public double End { get; }

    public double Patients => Totals.Sum();

    private static double Count(List<TimeRange> ranges) => ranges.Sum(range => range.Patients);

    // The last few patients join the step before them.
    private List<List<TimeRange>> Join(List<TimeRange> ranges)
    {
        var steps = new List<List<TimeRange>>();
        var open = new List<TimeRange>();
        foreach (var range in ranges)
        {
            open.Add(range);
            if (Count(open) < _minimum)
                continue;
            steps.Add(open);
            open = [];
        }
        steps.LastOrDefault()?.AddRange(open);
        return steps;
    }

    private TimeStep Place(List<TimeRange> ranges, int cause)
    {
        var patients = Count(ranges);
        var rank = patients / 2;
        var place = 0;
        for (; rank > ranges[place].Patients; place++)
            rank -= ranges[place].Patients;
        var middle = ranges[place];
        var tick = Interpolate(middle, rank / middle.Patients);
        var isTie = middle.IsOneTick && _scale.IsOneTime(tick);
        var misplaced = isTie ? Math.Min(patients / 2, _minimum - 1) : patients / 2;
        return new TimeStep(
            _scale.Read(tick), cause, patients, _scale.IsOneTime(tick), isTie && ranges.Count == 1 ? 0 : misplaced);
    }

    // A multiple of the column's step, if the range has one.
    private long Interpolate(TimeRange range, double share)
    {
        var tick = Math.Min(range.High, range.Low + (long)(share * (range.High - range.Low)));
        if (range.IsOneTick || _scale.IsOneTime(tick))
            return tick;
        return tick < range.High ? tick + 1 : tick - 1;
    }
}
