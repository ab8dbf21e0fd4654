using System.Collections.Immutable;
using FedActors.Core.Numerics;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Computes the linear predictor of a row at one hospital, and its direction in the fit's
/// <see cref="Coordinates"/>.</summary>
internal sealed class LinearPredictor
{
    private readonly ImmutableArray<int> _columns;
    private readonly ImmutableArray<ColumnScale> _scales;
    private readonly ImmutableArray<double> _slopes;
    private readonly ImmutableArray<double> _axes;
    private readonly double _intercept;
    private readonly double _offsetFactor;

    // The direction of a row whose standardised columns are 0.
    private readonly ImmutableArray<double> _origin;

    /// <param name="hospital">Its place among the hospitals.</param>
    public LinearPredictor(CurrentFit fit, int hospital)
    {
        var point = fit.Progress.Point;
        var axes = fit.Coordinates.Axes;
        var cell = fit.Progress.Hospitals.Cells.ElementAtOrDefault(hospital);
        _columns = fit.Model.Columns;
        _scales = [.. fit.Scales];
        _slopes = [.. point[1..]];
        _axes = [.. axes[1..].SelectMany(axis => axis)];
        _intercept = point[0] + (cell?.ComputeIntercept(point) ?? 0);
        _offsetFactor = fit.Model.PredictsTreatment ? 0 : 1;
        _origin = [.. cell is null ? axes[0] : axes[0].Plus(fit.Coordinates.Whiten(cell.Centre), -1)];
    }

    public int Size => _origin.Length;

    /// <param name="direction">Is overwritten with <see cref="Size"/> numbers.</param>
    public double Evaluate(PatientRow row, Span<double> direction)
    {
        var predictor = _intercept + _offsetFactor * row.Offset;
        _origin.CopyTo(direction);
        for (var k = 0; k < _columns.Length; k++)
        {
            var standardised = _scales[k].Standardise(row.Terms[_columns[k]]);
            predictor += _slopes[k] * standardised;
            ShortVector.AddMultiple(_axes.AsSpan(k * Size, Size), standardised, direction);
        }
        return predictor;
    }
}
