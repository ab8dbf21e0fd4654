//  Times from counts alone
//      A series is some patients whose times are searched together. Each sum divides the ranges of time that hold
//      patients of a series. Each hospital also adds one of its own ticks in each range. If all patients of a range
//      have one tick, the mean is that tick. So no sum needs to search for its digits.
//  Limits:   Survival.md.

using System.Collections.Immutable;
using FedActors.Core.Steps;

namespace FedActors.Statistics.Fits.Times;

/// <summary>The state of a search for times.</summary>
/// <param name="All">The ranges that hold patients, by series and time.</param>
[StatePart("time-ranges")]
public sealed record TimeRanges(ImmutableArray<TimeRange> All)
{
    /// <summary>A sum divides a range into about so many parts at most.</summary>
    internal const int MaxParts = 64;

    /// <summary>The one range that holds all times of a series.</summary>
    internal static TimeRange Span(int series, long patients) =>
        new(series, Low: 0, TimedPatient.ToTick(double.MaxValue)) { Patients = patients };

    /// <summary>The next sum; null if each range has one time. The fullest ranges come first, in case the job runs
    /// out of room.</summary>
    internal Division? Divide(int maxLength)
    {
        var divided = new HashSet<TimeRange>();
        var parts = new List<TimeRange>();
        foreach (var range in All.Where(range => !range.IsOneTick).OrderByDescending(range => range.Patients))
        {
            var own = range.Divide(ListEnds(range)).ToList();
            if ((parts.Count + own.Count) * Division.Width > maxLength)
                break;
            divided.Add(range);
            parts.AddRange(own);
        }
        return parts.Count == 0 ? null : new Division(All.RemoveAll(divided.Contains), [.. Sort(parts)]);
    }

    private static IEnumerable<TimeRange> Sort(IEnumerable<TimeRange> ranges) =>
        ranges.OrderBy(range => range.Series).ThenBy(range => range.Low);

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

    /// <summary>One sum of the search, with both its halves.</summary>
    /// <param name="kept">The ranges that it does not ask about.</param>
    internal sealed class Division(ImmutableArray<TimeRange> kept, List<TimeRange> parts)
    {
        /// <summary>A part has its patients, the hospitals that know it, and both halves of their ticks.</summary>
        public const int Width = 4;

        private const int HospitalsOffset = 1, UpperOffset = 2, LowerOffset = 3, HalfBits = 32;

        public int Length => parts.Count * Width;

        /// <summary>One hospital's part.</summary>
        public double[] Count(IEnumerable<TimedPatient> patients)
        {
            var counts = new double[Length];
            foreach (var patient in patients)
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

        /// <summary>The search after the sum.</summary>
        public TimeRanges Apply(IEnumerable<double> totals)
        {
            var counted = parts.Zip(totals.Chunk(Width)).Where(item => item.Second[0] > 0)
                .Select(item => ReadPart(item.First, item.Second));
            return new TimeRanges([.. Sort(kept.Concat(counted))]);
        }

        private static TimeRange ReadPart(TimeRange part, double[] totals)
        {
            part = part with { Patients = (long)totals[0] };
            var sum = ((Int128)totals[UpperOffset] << HalfBits) + (long)totals[LowerOffset];
            var mean = (long)(sum / (long)totals[HospitalsOffset]);
            return part.Patients == 1 ? part with { Low = mean, High = mean } : part with { Guess = mean };
        }
    }
}
