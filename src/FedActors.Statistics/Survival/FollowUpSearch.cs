using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Tables.Questions;

namespace FedActors.Statistics.Survival;

/// <summary>Where the curve of one group ends.</summary>
/// <param name="Tick">The latest that the minimum of patients reach.</param>
/// <param name="HasRest">Whether the patients from that tick on stay out of the curve's steps. Otherwise many have
/// this very tick, and the few later ones count with them.</param>
internal sealed record FollowUpEnd(long Tick, bool HasRest);

/// <summary>Finds the latest time that <c>minimum-count</c> patients of each group reach. Each sum divides the range
/// that holds it into four. It counts patients without their outcomes. See Survival.md.</summary>
internal sealed class FollowUpSearch(SurvivalJob survival) : IAnalysis
{
    private const int Parts = 4;

    // Without a tie, the end need not be more exact than one part in so many.
    private const int Precision = 1000;

    // Four sums find the magnitude. Each further one finds two bits of a tick.
    public Disclosure Limits { get; } = new(MostRounds: survival.Scale.IsExact ? 0 : 36)
    {
        Sums = survival.Scale.IsExact ? [] : ["counts of patients by group and length of follow-up"],
    };

    public VectorLengths Longest => new(Parts * survival.Groups);

    private int Minimum => survival.Job.MinimumCount;

    /// <summary>One for each group, after this part.</summary>
    public List<FollowUpEnd> Read(State state) =>
    [
        .. state.Find<Brackets>()!.Groups.Select(one => survival.Scale.IsExact
            ? new FollowUpEnd(one.Range.High, HasRest: false)
            : new FollowUpEnd(one.Range.Low, HasRest: !IsTie(one.Range))),
    ];

    public State Start(State before)
    {
        var ranges = survival.CountGroups(before).Select(
            (patients, group) => new TimeRange(group, Low: 0, survival.Scale.LastTick) { Patients = (long)patients });
        return before.With(new Brackets([.. ranges.Select(range => new Bracket(range, Later: 0))]));
    }

    public Step? NextStep(State state)
    {
        var parts = ListParts(state);
        if (state.Sums >= Limits.MostRounds || parts.Count == 0)
            return null;
        return new SumStep(
            "follow-up", survival.Job, TableQuestion.AskForCounts(parts.Count, patients => Count(parts, patients)));
    }

    public State Update(State state, OpenSum sum)
    {
        var counted = ListParts(state).Zip(sum.Totals, (part, patients) => part with { Patients = (long)patients })
            .ToLookup(part => part.Series);
        var narrowed = state.Find<Brackets>()!.Groups.Select((one, group) => Narrow(one, counted[group]));
        return state.With(new Brackets([.. narrowed]));
    }

    public JobResult Finish(State state, JobResult result) => result;

    // The geometric mean finds the magnitude of a time first, and then its digits.
    private static long FindMiddle(long low, long high)
    {
        var ratio = (high + 1.0) / (low + 1.0);
        return ratio > 2 ? (long)((low + 1.0) * Math.Sqrt(ratio)) - 1 : low + (high - low) / 2;
    }

    private static IEnumerable<TimeRange> Divide(TimeRange range)
    {
        var middle = FindMiddle(range.Low, range.High);
        return range.Divide([FindMiddle(range.Low, middle), middle, FindMiddle(middle + 1, range.High)]);
    }

    private bool IsTie(TimeRange range) =>
        range.IsOneTick && range.Patients >= Minimum && range.High < survival.Scale.LastTick;

    private bool IsOpen(TimeRange range)
    {
        var isNarrow = range.Patients < Minimum && range.High - range.Low <= range.Low / Precision;
        return range is { Patients: > 0, IsOneTick: false } && !isNarrow;
    }

    private List<TimeRange> ListParts(State state) =>
        [.. state.Find<Brackets>()!.Groups.Select(one => one.Range).Where(IsOpen).SelectMany(Divide)];

    private Bracket Narrow(Bracket before, IEnumerable<TimeRange> parts)
    {
        var later = before.Later;
        foreach (var part in parts.Reverse())
        {
            if (later + part.Patients >= Minimum)
                return new Bracket(part, later);
            later += part.Patients;
        }
        return before;
    }

    private double[] Count(List<TimeRange> parts, JobPatients patients)
    {
        var counts = new double[parts.Count];
        var places = survival.ListTimes(patients).Select(patient => TimeRange.Find(parts, patient));
        foreach (var place in places.Where(place => place >= 0))
            counts[place]++;
        return counts;
    }

    /// <param name="Later">The patients beyond the range. They are fewer than the minimum.</param>
    private sealed record Bracket(TimeRange Range, long Later);

    [StatePart("follow-up")]
    private sealed record Brackets(ImmutableArray<Bracket> Groups);
}
