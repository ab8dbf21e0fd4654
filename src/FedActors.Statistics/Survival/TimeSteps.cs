using System.Collections.Immutable;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Survival;

/// <summary>Chooses the steps of a curve from the pooled patients at each of many fixed times. See Survival.md.
/// </summary>
internal sealed class TimeSteps
{
    public const int MostSteps = 1000;

    // The fixed times have three significant digits, and lie between these.
    private const decimal ShortestTime = 0.01m;
    private const decimal LongestTime = 1e9m;

    // Each time is a multiple of it.
    private readonly decimal _step;
    private readonly ImmutableArray<double> _times;

    public TimeSteps(Expression time)
    {
        // After arithmetic, such as days / 365.25, a column's step says nothing about the time.
        _step = (decimal)Math.Clamp(time.Step ?? 0, 0, (double)LongestTime);
        if (_step == 0)
            _step = ShortestTime / 100;
        var longest = time.Column?.Maximum ?? double.PositiveInfinity;
        var times = ListRoundTimes().Select(RoundUp).Distinct().ToList();
        _times = [.. times.Take(times.Count(end => end < longest) + 1)];
    }

    /// <summary>One count for each fixed time, and one for the patients beyond them.</summary>
    public int Length => _times.Length + 1;

    /// <summary>The most ends that <see cref="ChooseEnds"/> gives.</summary>
    public int MostEnds => Math.Min(_times.Length, MostSteps);

    /// <summary>The patients by their time, rounded up to a fixed time.</summary>
    public double[] Count(IEnumerable<double> times)
    {
        var counts = new double[Length];
        foreach (var time in times)
            counts[TimeGrid.Find(_times, time)]++;
        return counts;
    }

    /// <summary>The ends of the shortest steps that each hold the minimum of patients.</summary>
    /// <param name="counts">The sum of <see cref="Count"/>.</param>
    public List<double> ChooseEnds(double[] counts, int minimum)
    {
        var occupied = _times.Where((_, k) => counts[k] > 0).ToList();
        var ends = KeepApart(occupied, counts, minimum);
        return ends.Count <= MostSteps ? ends : KeepApart(occupied, counts, Math.Ceiling(counts.Sum() / MostSteps));
    }

    /// <summary>The times to print for a job that names none: those of the patients if enough of them share each, and
    /// else round times at equal distances.</summary>
    /// <inheritdoc cref="ChooseEnds"/>
    public List<double> ChoosePrinted(double[] counts, int minimum, int most)
    {
        var ends = ChooseEnds(counts, minimum);
        if (ends.Count <= most && ends.Count == counts.Count(count => count > 0))
            return ends;
        var last = FindLastObserved(counts, minimum);
        var distance = ListRoundDistances().First(one => last / (double)one < most);
        var round = Enumerable.Range(1, (int)((decimal)last / distance)).Select(k => (double)(k * distance));
        return KeepApart(round.Append(last).Distinct(), counts, minimum);
    }

    private static IEnumerable<decimal> ListRoundTimes()
    {
        yield return 0;
        for (var unit = ShortestTime / 100; 100 * unit < LongestTime; unit *= 10)
        {
            for (var digits = 100; digits < 1000; digits++)
                yield return digits * unit;
        }
    }

    private IEnumerable<decimal> ListRoundDistances()
    {
        for (var unit = _step; ; unit *= 10)
        {
            yield return unit;
            yield return 2 * unit;
            yield return 5 * unit;
        }
    }

    // The latest time that the minimum of patients reach.
    private double FindLastObserved(double[] counts, int minimum)
    {
        var last = _times.Length - 1;
        for (var observed = counts[^1] + counts[last]; observed < minimum && last > 0; observed += counts[last])
            last--;
        return _times[last];
    }

    private double RoundUp(decimal time) => (double)(Math.Ceiling(time / _step) * _step);

    // Leaves out each time that would end a step of some patients, but fewer than the size.
    private List<double> KeepApart(IEnumerable<double> times, double[] counts, double size)
    {
        var kept = new List<double>();
        var next = 0;
        var inStep = 0.0;
        foreach (var time in times)
        {
            for (; next < _times.Length && _times[next] <= time; next++)
                inStep += counts[next];
            if (inStep > 0 && inStep < size)
                continue;
            kept.Add(time);
            inStep = 0;
        }
        return kept;
    }
}
