//  A piecewise-exponential model with differential privacy
//      Each interval has its own log rate. A row's part in an interval is a Poisson count of 0 or 1, with the time that
//      they spent there as its exposure.
//  Source:   Holford, Biometrics 1980;36:299.

using System.Collections.Immutable;
using FedActors.Core.Numerics;
using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Follow-up ends at the last time of the grid.</summary>
internal sealed class NoisyHazards(TimeGrid grid) : INoisyFamily
{
    // Of the expected events in one interval.
    private const double MaxLog = 30;

    private readonly TimeGrid _grid = grid;
    private readonly ImmutableArray<double> _logWidths = [.. grid.Times.Select((_, k) => Math.Log(grid.GetWidth(k)))];

    public int Intercepts => _grid.Intervals;

    public int HistogramBins => Intercepts + 1;

    public bool IsLinear => false;

    public ValueRange? OutcomeRange => null;

    // The events of each interval, and then all other patients.
    public int GetBin(PatientRow row) => row.Outcome == 1 ? _grid.Find(row.Time) : Intercepts;

    // The rates ignore censoring. They are only a start.
    public NullModelEstimate EstimateNullModel(double[] cells, double noise, ColumnScale outcome)
    {
        var counts = Array.ConvertAll(cells, count => Math.Max(count, noise));
        var patients = counts.Sum();
        var rates = new double[Intercepts];
        for (var k = 0; k < rates.Length; k++)
        {
            var atRisk = counts[k..].Sum() - counts[k] / 2;
            rates[k] = PortableMath.Log(counts[k] / atRisk / _grid.GetWidth(k));
        }
        var shares = Array.ConvertAll(counts[..^1], count => count / patients);
        return new NullModelEstimate(patients, cells[..^1].Sum(), rates, shares);
    }

    public ScoreContribution Evaluate(PatientRow row, int intercept, double predictor)
    {
        var ofInterval = Math.Exp(Math.Min(MaxLog, predictor + _logWidths[intercept]));
        var exposure = _grid.ComputeExposure(intercept, entry: 0, row.Time) / _grid.GetWidth(intercept);
        var expected = Subnormals.Flush(ofInterval * exposure);
        var events = intercept == GetBin(row) ? 1 : 0;
        return new ScoreContribution(events - expected, expected);
    }
}
