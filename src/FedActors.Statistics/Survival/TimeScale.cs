using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Survival;

/// <summary>Numbers the times that a curve can tell apart. Such a number is a tick. An even tick is a multiple of the
/// column's step, and an odd tick is all that lies between two multiples. On the exact scale, each time has its own.
/// </summary>
/// <param name="step">That of the time's column; null if it has none.</param>
/// <param name="isExact">Whether no group is small, so that a sum may hold a single time.</param>
internal sealed class TimeScale(double? step, bool isExact)
{
    private const double UsualStep = 1e-6;
    private const double Rounding = 1e-9;
    private const long LastMultiple = 1L << 59;

    private readonly double _step = step ?? UsualStep;

    public bool IsExact => isExact;

    /// <summary>It also holds all later times.</summary>
    public long LastTick => isExact ? Locate(double.MaxValue) : 2 * LastMultiple;

    /// <param name="time">Not below 0.</param>
    public long Locate(double time)
    {
        // The bits of such numbers have the order of the numbers. Math.Abs turns -0 into 0.
        if (isExact)
            return BitConverter.DoubleToInt64Bits(Math.Abs(time));
        var steps = Math.Min(time / _step, LastMultiple);
        var nearest = Math.Round(steps);
        return Math.Abs(steps - nearest) <= Rounding * nearest ? 2 * (long)nearest : 2 * (long)steps + 1;
    }

    /// <summary>The time of a tick, or the middle of its times.</summary>
    public double Read(long tick) =>
        isExact ? BitConverter.Int64BitsToDouble(tick) : SurvivalOutcome.KeepTenDigits(tick * _step / 2);

    /// <summary>Whether all patients of a tick have the same time.</summary>
    public bool IsOneTime(long tick) => isExact || long.IsEvenInteger(tick);

    /// <summary>Distances for printed times, ascending and without an end: 1, 2, 5, 10 and more steps.</summary>
    public IEnumerable<double> ListRoundDistances()
    {
        for (var unit = _step; ; unit *= 10)
        {
            yield return unit;
            yield return 2 * unit;
            yield return 5 * unit;
        }
    }
}
