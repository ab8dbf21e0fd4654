namespace FedActors.Statistics.Fits.Times;

/// <summary>One patient in the search for times.</summary>
/// <param name="Series">The patients whom they are counted with, such as those of their group.</param>
internal readonly record struct TimedPatient(int Series, long Tick)
{
    /// <summary>A tick holds the bits of a time. For times from 0 on, the bits have the order of the numbers.</summary>
    public static long ToTick(double time) => BitConverter.DoubleToInt64Bits(Math.Abs(time));
}

/// <summary>The patients of one series whose ticks lie from <paramref name="Low"/> to <paramref name="High"/>.
/// </summary>
public sealed record TimeRange(int Series, long Low, long High)
{
    public long Patients { get; init; }

    /// <summary>A tick among those of its patients. If they all have one tick, it is that one.</summary>
    public long? Guess { get; init; }

    public bool IsOneTick => Low == High;

    /// <summary>The time of its patients, or a time among theirs.</summary>
    public double Time => BitConverter.Int64BitsToDouble(Guess ?? Low);

    /// <summary>The place of a patient's range; -1 if none holds them.</summary>
    /// <param name="ranges">By series and time. They do not overlap.</param>
    internal static int Find(List<TimeRange> ranges, TimedPatient patient)
    {
        var index = 0;
        for (var end = ranges.Count; index < end;)
        {
            var middle = (index + end) / 2;
            var range = ranges[middle];
            if (range.Series < patient.Series || range.Series == patient.Series && range.High < patient.Tick)
                index = middle + 1;
            else
                end = middle;
        }
        var holdsHer = index < ranges.Count && ranges[index].Series == patient.Series
            && ranges[index].Low <= patient.Tick;
        return holdsHer ? index : -1;
    }

    /// <summary>Its parts, in their order and without their patients.</summary>
    /// <param name="ends">The last tick of each part. One outside the range is ignored.</param>
    public IEnumerable<TimeRange> Divide(IEnumerable<long> ends)
    {
        var low = Low;
        foreach (var high in ends.Where(end => end >= Low && end < High).Append(High).Distinct().Order())
        {
            yield return new TimeRange(Series, low, high);
            low = high + 1;
        }
    }
}
