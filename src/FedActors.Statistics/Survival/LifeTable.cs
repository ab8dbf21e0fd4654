//  Kaplan-Meier and Aalen-Johansen on a grid
//      Each interval has two phases: its inside, and its end. A patient who is censored inside is at risk for half of
//      that phase. If every time lies on the grid, the estimates are exact.
//  Error:    the delta method for each interval's multinomial counts. For one cause, this is Greenwood's formula. It
//            equals the infinitesimal jackknife of R's survfit.
//  Source:   Kaplan, Meier, JASA 1958;53:457; Aalen, Johansen, Scand. J. Stat. 1978;5:141.

using System.Collections.Immutable;
using FedActors.Statistics.Numerics;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Survival;

/// <summary>The counts of one group in the intervals of a grid, and the estimates that follow from them.</summary>
internal sealed class LifeTable
{
    private const double HalfPhase = 0.5;

    // The counts of a phase: the censored patients, and then those of each cause. Even phases are insides.
    private readonly double[][] _phases;

    // The patients at the start of each phase.
    private readonly double[] _entering;

    /// <param name="counts">Interval after interval. The last interval has no end.</param>
    public LifeTable(double[] counts, int causes)
        : this([.. counts.Chunk(causes + 1)])
    {
    }

    private LifeTable(double[][] phases)
    {
        _phases = phases;
        _entering = new double[phases.Length];
        for (var k = phases.Length - 1; k >= 0; k--)
            _entering[k] = phases[k].Sum() + _entering.ElementAtOrDefault(k + 1);
    }

    // The phases of the intervals that have an end.
    private int Closed => _phases.Length - 2;

    public static int MeasureInterval(int causes) => 2 * (causes + 1);

    /// <summary>Adds a patient to the counts of a group.</summary>
    /// <param name="cause">0 for censored.</param>
    public static void Add(Span<double> counts, ImmutableArray<double> grid, int causes, double time, int cause)
    {
        var interval = TimeGrid.Find(grid, time);
        var isAtEnd = interval < grid.Length && time == grid[interval];
        var phase = 2 * interval + (isAtEnd ? 1 : 0);
        counts[phase * (causes + 1) + cause]++;
    }

    /// <summary>The 95 % interval of a share on the logarithmic scale, as R's survfit gives it.</summary>
    public static Interval Bound(double share, double error)
    {
        var factor = Math.Exp(Interval.Reach * error / share);
        return new Interval(share / factor, Math.Min(1, share * factor));
    }

    /// <summary>The same patients on a coarser grid.</summary>
    /// <param name="kept">The intervals whose ends stay, ascending.</param>
    public LifeTable Join(IReadOnlyList<int> kept)
    {
        var joined = new List<double[]>();
        var first = 0;
        foreach (var end in kept.Select(interval => 2 * interval + 1).Append(_phases.Length - 1))
        {
            var inside = _phases[first..end];
            joined.Add([.. _phases[end].Select((_, cause) => inside.Sum(counts => counts[cause]))]);
            joined.Add(_phases[end]);
            first = end + 1;
        }
        return new LifeTable([.. joined]);
    }

    /// <summary>The patients at the start of an interval.</summary>
    public double CountAtRisk(int interval) => _entering[2 * interval];

    /// <summary>The patients who are observed until the end of an interval.</summary>
    public double CountObserved(int interval) => _entering[2 * interval + 1];

    /// <summary>The events of a cause until the last time of the grid.</summary>
    public double CountEvents(int cause) => _phases[..Closed].Sum(counts => counts[cause]);

    /// <summary>The share without any event at the last time of the grid.</summary>
    public double EstimateSurvival() => ListSurvival(HalfPhase)[^1];

    /// <summary>The share with an event of this cause until the last time of the grid, and its standard error.
    /// </summary>
    public (double Value, double Error) EstimateIncidence(int cause)
    {
        var survival = ListSurvival(HalfPhase);
        var later = 0.0;
        var variance = 0.0;
        for (var k = Closed - 1; k >= 0; k--)
        {
            variance += FindVariance(k, cause, survival[k], later);
            later += survival[k] * _phases[k][cause] / CountExposed(k, HalfPhase);
        }
        return (later, Math.Sqrt(Math.Max(0, variance)));
    }

    /// <summary>The most that the grid can move the last survival: the patients who are censored inside an interval
    /// may all have left at its start.</summary>
    public double BoundRounding() => EstimateSurvival() - ListSurvival(lostShare: 1)[^1];

    // At the start of each phase: the share without any event.
    private double[] ListSurvival(double lostShare)
    {
        var survival = new double[Closed + 1];
        survival[0] = 1;
        for (var k = 0; k < Closed; k++)
            survival[k + 1] = survival[k] * (1 - CountAllEvents(k) / CountExposed(k, lostShare));
        return survival;
    }

    private double CountAllEvents(int phase) => _phases[phase].Skip(1).Sum();

    // A patient who is censored inside an interval misses this share of the phase.
    private double CountExposed(int phase, double lostShare)
    {
        var lost = int.IsEvenInteger(phase) ? lostShare * _phases[phase][0] : 0;
        return Math.Max(1, _entering[phase] - lost);
    }

    // What the chance of one phase's counts adds. An event of any cause there prevents later ones.
    private double FindVariance(int phase, int cause, double survival, double laterIncidence)
    {
        var exposed = CountExposed(phase, HalfPhase);
        var all = CountAllEvents(phase) / exposed;
        var own = _phases[phase][cause] / exposed;
        var ofOthers = all < 1 ? -laterIncidence / (1 - all) : 0;
        var ofOwn = survival + ofOthers;
        var mean = own * ofOwn + (all - own) * ofOthers;
        var square = own * ofOwn * ofOwn + (all - own) * ofOthers * ofOthers;
        return (square - mean * mean) / exposed;
    }
}
