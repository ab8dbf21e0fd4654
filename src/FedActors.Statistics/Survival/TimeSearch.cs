using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Tables.Questions;

//  The times of a curve, from counts alone
//      A series is the patients of one group with one cause, or its censored patients. Each sum divides the ranges of
//      time that hold patients of a series. A small group gets no curve, so no sum asks for its times.
//      Each hospital also adds one of its own ticks in each range. If all patients of a range have
//      one tick, the mean is that tick. So no sum needs to search for its digits.
//  Limits:   Survival.md.

namespace FedActors.Statistics.Survival;

/// <summary>Counts the patients of each series in ever shorter ranges of time.</summary>
internal sealed class TimeSearch(SurvivalJob survival) : IAnalysis
{
    /// <inheritdoc cref="AnalysisLimits.Sums"/>
    public const string Sums = "counts of patients by group, outcome and interval of time";

    /// <summary>A curve tells apart at least so many times, counted in each series.</summary>
    public const int MaxExactTimes = 50_000;

    private const int MaxParts = 64, MaxVectorLength = 1 << 15;

    // A part also has the hospitals that know it, and both halves of their ticks.
    private const int HospitalsOffset = 1, UpperOffset = 2, LowerOffset = 3, Width = 4;
    private const int HalfBits = 32;

    public AnalysisLimits Limits { get; } = new(MaxRounds: 60)
    {
        Sums = [$"{Sums}, down to each patient's exact time"],
    };

    public MaxVectorLengths MaxVectorLengths => new(MaxVectorLength);

    /// <summary>The steps of each group, after this part.</summary>
    public List<GroupSteps> Read(AnalysisState state)
    {
        var steps = state.Find<Ranges>()!.All.OrderBy(range => range.Time).ToLookup(
            range => range.Series / survival.Classes,
            range => new TimeStep(range.Time, range.Series % survival.Classes, range.Patients, range.IsOneTick));
        var sizes = survival.CountGroups(state);
        return [.. sizes.Select((patients, group) => new GroupSteps(patients, [.. steps[group]]))];
    }

    public AnalysisState Start(AnalysisState before)
    {
        var sizes = survival.CountGroups(before);
        var last = TimedPatient.ToTick(double.MaxValue);
        var ranges = survival.CountSeries(before)
            .Select((patients, series) => new TimeRange(series, Low: 0, last) { Patients = (long)patients })
            .Where(range =>
                range.Patients > 0 && sizes[range.Series / survival.Classes] >= survival.Context.MinimumCount);
        return before.With(new Ranges([.. ranges]));
    }

    public Step? NextStep(AnalysisState state)
    {
        if (state.Sums >= Limits.MaxRounds || Plan(state) is not { Parts: [_, ..] parts })
            return null;
        var question = TableQuestion.AskForCounts(parts.Count * Width, patients => Count(parts, patients));
        return new SumStep("curves", survival.Context, question);
    }

    public AnalysisState Update(AnalysisState state, DecryptedSum sum)
    {
        var (divided, parts) = Plan(state);
        var counted = parts.Zip(sum.Totals.Chunk(Width)).Where(item => item.Second[0] > 0)
            .Select(item => ReadPart(item.First, item.Second));
        var all = state.Find<Ranges>()!.All.Where(range => !divided.Contains(range)).Concat(counted);
        return state.With(new Ranges([.. Sort(all)]));
    }

    public JobResult Finish(AnalysisState state, JobResult result) => result;

    private static IEnumerable<TimeRange> Sort(IEnumerable<TimeRange> ranges) =>
        ranges.OrderBy(range => range.Series).ThenBy(range => range.Low);

    // The fullest ranges come first, in case the job runs out of room.
    private static Division Plan(AnalysisState state)
    {
        var all = state.Find<Ranges>()!.All;
        var divided = new HashSet<TimeRange>();
        var parts = new List<TimeRange>();
        var mayGrow = all.Length <= MaxExactTimes;
        var open = all.Where(range => mayGrow && !range.IsOneTick);
        foreach (var range in open.OrderByDescending(range => range.Patients))
        {
            var own = range.Divide(ListEnds(range)).ToList();
            if ((parts.Count + own.Count) * Width > MaxVectorLength)
                break;
            divided.Add(range);
            parts.AddRange(own);
        }
        return new Division(divided, [.. Sort(parts)]);
    }

    private static IEnumerable<long> ListEnds(TimeRange range)
    {
        var parts = Math.Clamp(range.Patients, 2, MaxParts);
        var ticks = (Int128)range.High - range.Low + 1;
        for (var part = 1; part < parts; part++)
            yield return range.Low + (long)(ticks * part / parts) - 1;
        if (range.Guess is { } guess)
        {
            yield return guess - 1;
            yield return guess;
        }
    }

    private static TimeRange ReadPart(TimeRange part, double[] totals)
    {
        part = part with { Patients = (long)totals[0] };
        var sum = ((Int128)totals[UpperOffset] << HalfBits) + (long)totals[LowerOffset];
        var mean = (long)(sum / (long)totals[HospitalsOffset]);
        return part.Patients == 1 ? part with { Low = mean, High = mean } : part with { Guess = mean };
    }

    private double[] Count(List<TimeRange> parts, JobPatients patients)
    {
        var counts = new double[parts.Count * Width];
        foreach (var patient in survival.ListSeries(patients))
        {
            var index = TimeRange.Find(parts, patient);
            if (index < 0)
                continue;
            var own = counts.AsSpan(index * Width, Width);
            own[0]++;
            own[HospitalsOffset] = 1;
            own[UpperOffset] = patient.Tick >> HalfBits;
            own[LowerOffset] = patient.Tick & uint.MaxValue;
        }
        return counts;
    }

    private sealed record Division(HashSet<TimeRange> Divided, List<TimeRange> Parts);

    /// <param name="All">Those with patients, by series and time.</param>
    [StatePart("time-ranges")]
    private sealed record Ranges(ImmutableArray<TimeRange> All);
}
