using System.Collections.Immutable;
using System.Globalization;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;

namespace FedActors.Tables.Formulas;

/// <summary>The intervals of a job's <c>times</c>. The first begins at 0, and each includes its end.</summary>
public sealed class TimeGrid
{
    private const int MaxTimes = 1000;

    /// <param name="time">The times must be multiples of the step of each number that it reads.</param>
    /// <exception cref="FaultException">The times do not rise, or do not fit a step.</exception>
    public TimeGrid(ImmutableArray<double> times, Expression time, Binder binder)
    {
        if (times.IsEmpty)
            throw SettingFault.Refuse(
                InputFaults.MissingKey, "times", "The job needs times.", "Write times = [30, 90, 180].");
        if (times.Length > MaxTimes || !times.SequenceEqual(times.Distinct().Order()))
            throw SettingFault.Refuse(InputFaults.ValueOutOfRange, "times",
                "The times are negative or not increasing, or there are too many.",
                $"List up to {MaxTimes} different times in ascending order.");
        foreach (var column in binder.ListDeclared(time).Where(column => column.Type == ColumnType.Number))
            RequireMultiples(times, column);
        Times = times;
    }

    public ImmutableArray<double> Times { get; }

    public int Intervals => Times.Length;

    /// <summary>The interval that holds a time; <see cref="Intervals"/> beyond the last one.</summary>
    public int Find(double time) => Find(Times, time);

    /// <summary>The first of ascending ends that is not before a time.</summary>
    public static int Find(ImmutableArray<double> ends, double time)
    {
        var index = ends.BinarySearch(time);
        return index < 0 ? ~index : index;
    }

    public double GetStart(int interval) => interval == 0 ? 0 : Times[interval - 1];

    public double GetWidth(int interval) => Times[interval] - GetStart(interval);

    /// <summary>How much of the time from <paramref name="entry"/> to <paramref name="exit"/> lies in an interval.
    /// </summary>
    public double ComputeExposure(int interval, double entry, double exit) =>
        Math.Max(0, Math.Min(exit, Times[interval]) - Math.Max(entry, GetStart(interval)));

    /// <summary>As R's <c>cut</c> names it: <c>(7,30]</c>.</summary>
    public string Name(int interval) => $"({NumberText.Of(GetStart(interval))},{NumberText.Of(Times[interval])}]";

    private static void RequireMultiples(ImmutableArray<double> times, DeclaredColumn column)
    {
        foreach (var time in times)
        {
            if (CutPoints.Check(column, time.ToString("R", CultureInfo.InvariantCulture)) is { } refusal)
                throw SettingFault.Refuse(refusal.Number, "times", refusal.What, refusal.Fix);
        }
    }
}
