using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Tables.Questions;

//  The times of a curve, from counts alone
//      A series is the patients of one group with one cause, or its censored patients. Each sum divides the ranges of
//      time that hold at least minimum-count patients of a series. So no sum divides a small group.
//      With a count of 1, each hospital also adds one of its own ticks in each range. If all patients of a range have
//      one tick, the mean is that tick. So no sum needs to search for its digits.
//  Limits:   Survival.md.

namespace FedActors.Statistics.Survival;

/// <summary>Counts the patients of each series in ever shorter ranges of time.</summary>
internal sealed class TimeSearch(SurvivalJob survival, FollowUpSearch ends) : IAnalysis
{
    /// <inheritdoc cref="Disclosure.Sums"/>
    public const string Sums = "counts of patients by group, outcome and interval of time";

    /// <summary>An exact curve tells apart at least so many times, counted in each series.</summary>
    public const int MostExactTimes = 50_000;

    // Further ranges would move no curve visibly.
    private const int MostRanges = 5_000;

    // Few parts keep a small count vague: its range is at least a quarter of one that holds many patients.
    private const int MostParts = 4, MostExactParts = 64;

    // On the exact scale, a part also has the hospitals that know it, and both halves of their ticks.
    private const int HospitalsAt = 1, UpperAt = 2, LowerAt = 3, ExactWidth = 4;
    private const int HalfBits = 32;

    public Disclosure Limits { get; } = new(MostRounds: 60)
    {
        Sums =
        [
            survival.Scale.IsExact
                ? $"{Sums}, down to each patient's exact time"
                : $"{Sums}; an interval is divided only if it holds at least {survival.Job.MinimumCount} of them",
        ],
    };

    public VectorLengths Longest => new(Room);

    private bool IsExact => survival.Scale.IsExact;

    private int Minimum => survival.Job.MinimumCount;

    private int Room => IsExact ? 1 << 15 : 1 << 11;

    private int Width => IsExact ? ExactWidth : 1;

    /// <summary>The steps of each group, after this part.</summary>
    public List<GroupSteps> Read(State state)
    {
        var ranges = state.Find<Ranges>()!.All.ToLookup(range => range.Series);
        var classes = Enumerable.Range(0, survival.Classes);
        return
        [
            .. ends.Read(state).Select((end, group) => new GroupSteps(
                [.. classes.Select(cause => ranges[group * survival.Classes + cause].ToList())],
                end, survival.Scale, Minimum)),
        ];
    }

    public State Start(State before)
    {
        var last = ends.Read(before);
        var ranges = survival.CountSeries(before).Select((patients, series) =>
            new TimeRange(series, Low: 0, last[series / survival.Classes].Tick) { Patients = (long)patients });
        return before.With(new Ranges([.. ranges.Where(range => range.Patients > 0)]));
    }

    public Step? NextStep(State state)
    {
        if (state.Sums >= Limits.MostRounds || Plan(state) is not { Parts: [_, ..] parts })
            return null;
        var last = ends.Read(state);
        var question = TableQuestion.AskForCounts(parts.Count * Width, patients => Count(parts, last, patients));
        return new SumStep("curves", survival.Job, question);
    }

    public State Update(State state, OpenSum sum)
    {
        var (divided, parts) = Plan(state);
        var counted = parts.Zip(sum.Totals.Chunk(Width)).Where(one => one.Second[0] > 0)
            .Select(one => ReadPart(one.First, one.Second));
        var all = state.Find<Ranges>()!.All.Where(range => !divided.Contains(range)).Concat(counted);
        return state.With(new Ranges([.. Sort(all)]));
    }

    public JobResult Finish(State state, JobResult result) => result;

    private static IEnumerable<TimeRange> Sort(IEnumerable<TimeRange> ranges) =>
        ranges.OrderBy(range => range.Series).ThenBy(range => range.Low);

    // The fullest ranges come first, in case the job runs out of room.
    private Division Plan(State state)
    {
        var all = state.Find<Ranges>()!.All;
        var last = ends.Read(state);
        var divided = new HashSet<TimeRange>();
        var parts = new List<TimeRange>();
        var mayGrow = all.Length <= (IsExact ? MostExactTimes : MostRanges);
        var open = all.Where(range => mayGrow && range.Patients >= Minimum && !range.IsOneTick);
        foreach (var range in open.OrderByDescending(range => range.Patients))
        {
            var own = range.Divide(ListEnds(range, last[range.Series / survival.Classes])).ToList();
            if ((parts.Count + own.Count) * Width > Room)
                break;
            divided.Add(range);
            parts.AddRange(own);
        }
        return new Division(divided, [.. Sort(parts)]);
    }

    private IEnumerable<long> ListEnds(TimeRange range, FollowUpEnd end)
    {
        var parts = Math.Clamp(range.Patients / Minimum, 2, IsExact ? MostExactParts : MostParts);
        var ticks = (Int128)range.High - range.Low + 1;
        for (var part = 1; part < parts; part++)
            yield return range.Low + (long)(ticks * part / parts) - 1;
        if (range.Guess is { } guess)
        {
            yield return guess - 1;
            yield return guess;
        }
        if (end.HasRest)
            yield return end.Tick - 1;
    }

    private TimeRange ReadPart(TimeRange part, double[] totals)
    {
        part = part with { Patients = (long)totals[0] };
        if (!IsExact)
            return part;
        var sum = ((Int128)totals[UpperAt] << HalfBits) + (long)totals[LowerAt];
        var mean = (long)(sum / (long)totals[HospitalsAt]);
        return part.Patients == 1 ? part with { Low = mean, High = mean } : part with { Guess = mean };
    }

    private double[] Count(List<TimeRange> parts, List<FollowUpEnd> last, JobPatients patients)
    {
        var counts = new double[parts.Count * Width];
        foreach (var (series, tick) in survival.ListSeries(patients))
        {
            var patient = new TimedPatient(series, Math.Min(tick, last[series / survival.Classes].Tick));
            var place = TimeRange.Find(parts, patient);
            if (place < 0)
                continue;
            var own = counts.AsSpan(place * Width, Width);
            own[0]++;
            if (!IsExact)
                continue;
            own[HospitalsAt] = 1;
            own[UpperAt] = tick >> HalfBits;
            own[LowerAt] = tick & uint.MaxValue;
        }
        return counts;
    }

    private sealed record Division(HashSet<TimeRange> Divided, List<TimeRange> Parts);

    /// <param name="All">Those with patients, by series and time.</param>
    [StatePart("time-ranges")]
    private sealed record Ranges(ImmutableArray<TimeRange> All);
}
