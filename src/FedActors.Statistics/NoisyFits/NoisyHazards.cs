//  A piecewise-exponential model with noise
//      Each interval has its own log rate. A row's part in an interval is a Poisson count of 0 or 1, with the time that
//      she spent there as its exposure.
//  Source:   Holford, Biometrics 1980;36:299.

using FedActors.Tables.Formulas;
using FedActors.Tables.Numerics;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Follow-up ends at the last time of the grid.</summary>
internal sealed class NoisyHazards(TimeGrid grid) : INoisyFamily
{
    // Of the expected events in one interval.
    private const double LargestLog = 30;

    private readonly double[] _logWidths = [.. grid.Times.Select((_, k) => Math.Log(grid.GetWidth(k)))];

    public int Intercepts => grid.Intervals;

    public int Cells => Intercepts + 1;

    public bool IsLinear => false;

    public ValueRange? Outcomes => null;

    // The events of each interval, and then all other patients.
    public int FindCell(ModelRow row) => row.Outcome == 1 ? grid.Find(row.Time) : Intercepts;

    // The rates ignore censoring. They are only a start.
    public Census Read(double[] cells, double noise, ColumnScale outcome)
    {
        var counts = Array.ConvertAll(cells, count => Math.Max(count, noise));
        var patients = counts.Sum();
        var rates = new double[Intercepts];
        for (var k = 0; k < rates.Length; k++)
        {
            var atRisk = counts[k..].Sum() - counts[k] / 2;
            rates[k] = PortableMath.Log(counts[k] / atRisk / grid.GetWidth(k));
        }
        var shares = Array.ConvertAll(counts[..^1], count => count / patients);
        return new Census(patients, cells[..^1].Sum(), rates, shares);
    }

    public void Evaluate(ModelRow row, double predictor, ReadOnlySpan<double> intercepts, RowPart[] parts)
    {
        var ofEvent = FindCell(row);
        for (var k = 0; k < parts.Length; k++)
        {
            var expected = Math.Exp(Math.Min(LargestLog, intercepts[k] + predictor + _logWidths[k]));
            parts[k].Variance = expected * grid.MeasureExposure(k, entry: 0, row.Time) / grid.GetWidth(k);
            parts[k].Residual = (k == ofEvent ? 1 : 0) - parts[k].Variance;
        }
    }
}
