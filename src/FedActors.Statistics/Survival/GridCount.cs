//  Times on a grid
//      Most times are whole days or months. One sum then counts a series at each point of the grid, however many
//      patients it has. If its counts add up to its patients, nobody lies between the points, and it needs no search.
//      The first series that has other times ends these sums.

using FedActors.Core.Steps;
using FedActors.Statistics.Fits.Times;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Survival;

/// <summary>The first sums of a <see cref="TimeSearch"/>. Their number follows from the job.</summary>
internal sealed class GridCount
{
    // The days of 44 years.
    private const int MaxPoints = 1 << 14;

    private const int MaxSums = 20;

    private readonly double _step;
    private readonly int _points;
    private readonly int _seriesInSum;

    /// <param name="maxLength">Of a sum.</param>
    public GridCount(Expression time, int maxLength)
    {
        var last = time.Range.High is > 0 and var high ? high : double.PositiveInfinity;
        _step = time.Step is < 1 and var step && last / step < MaxPoints ? step : 1;
        _points = (int)Math.Min(MaxPoints, Math.Ceiling(last / _step) + 1);
        _seriesInSum = maxLength / _points;
    }

    /// <summary>The series of the next sum, each as one range. Empty if these sums have ended.</summary>
    public List<TimeRange> Plan(AnalysisState state) => state.Sums >= MaxSums || state.Find<OffGrid>() is not null
        ? []
        : [.. state.Find<TimeRanges>()!.All.Where(range => !range.IsOneTick).Take(_seriesInSum)];

    public int GetLength(List<TimeRange> series) => series.Count * _points;

    /// <summary>One hospital's part.</summary>
    public double[] Count(List<TimeRange> series, IEnumerable<TimedPatient> patients)
    {
        var counts = new double[GetLength(series)];
        foreach (var patient in patients)
        {
            var place = TimeRange.Find(series, patient);
            var point = Math.Round(BitConverter.Int64BitsToDouble(patient.Tick) / _step);
            if (place >= 0 && point < _points && GetTick((int)point) == patient.Tick)
                counts[place * _points + (int)point]++;
        }
        return counts;
    }

    /// <param name="maxRanges">More ranges would leave no room to search the remaining series.</param>
    public AnalysisState Apply(AnalysisState state, IEnumerable<double> totals, int maxRanges)
    {
        var all = state.Find<TimeRanges>()!.All;
        foreach (var (series, counts) in Plan(state).Zip(totals.Chunk(_points)))
        {
            List<TimeRange> found =
            [
                .. from point in counts.Index()
                   where point.Item > 0
                   let tick = GetTick(point.Index)
                   select new TimeRange(series.Series, tick, tick) { Patients = (long)point.Item },
            ];
            if (found.Sum(range => range.Patients) != series.Patients || all.Length + found.Count > maxRanges)
                return state.With(new TimeRanges(all)).With(new OffGrid());
            var place = all.IndexOf(series);
            all = all.RemoveAt(place).InsertRange(place, found);
        }
        return state.With(new TimeRanges(all));
    }

    private long GetTick(int point) => TimedPatient.ToTick(SurvivalOutcome.KeepTenDigits(point * _step));

    [StatePart("off-grid")]
    private sealed record OffGrid;
}
