using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>What one row adds to a fit, in its <see cref="Coordinates"/> and with its weights.</summary>
/// <param name="scratch">Holds all its numbers.</param>
/// <param name="further">The length of a direction in the propensity model.</param>
internal readonly ref struct RowDerivatives(Span<double> scratch, int size, int intervals, int further)
{
    private readonly Span<double> _directions = scratch.Slice(2 * size + 2 * intervals + further, intervals * size);

    public Span<double> Score { get; } = scratch[..size];

    /// <summary>The derivative of the score by the linear predictor of the propensity model.</summary>
    public Span<double> ByPropensity { get; } = scratch.Slice(size, size);

    /// <summary>One for each interval.</summary>
    public Span<double> Residuals { get; } = scratch.Slice(2 * size, intervals);

    /// <inheritdoc cref="Residuals"/>
    public Span<double> Variances { get; } = scratch.Slice(2 * size + intervals, intervals);

    public Span<double> PropensityDirection { get; } = scratch.Slice(2 * size + 2 * intervals, further);

    /// <summary>The place of its first interval among the fit's time cells.</summary>
    public int FirstCell { get; init; }

    public static int GetLength(int size, int intervals, int further) => 2 * size + (2 + size) * intervals + further;

    public Span<double> GetDirection(int interval) => _directions.Slice(interval * size, size);
}

/// <summary>Differentiates the log-likelihood of one hospital's rows at the point that a fit has reached.</summary>
internal sealed class ScoreFunction
{
    private readonly INoisyFamily _family;
    private readonly LinearPredictor _predictor;
    private readonly RowWeighting? _weighting;
    private readonly bool _predictsTreatment;
    private readonly int? _requiredValue;
    private readonly int _intervals;
    private readonly int _firstCell;
    private readonly ImmutableArray<double> _rates;

    // One whitened vector after the other.
    private readonly ImmutableArray<double> _centres;
    private readonly ImmutableArray<double> _correction;

    /// <param name="hospital">Its place among the hospitals.</param>
    public ScoreFunction(CurrentFit fit, int hospital)
    {
        var progress = fit.Progress;
        _family = fit.Family;
        _predictor = new LinearPredictor(fit, hospital);
        _weighting = RowWeighting.Create(fit, hospital);
        _predictsTreatment = fit.Model.PredictsTreatment;
        _requiredValue = fit.Model.RequiredValue;
        _intervals = progress.Ends.Length;
        _firstCell = progress.HasHospitalBaselines ? hospital * fit.Model.Strata * _intervals : 0;
        var logRates = progress.Times.Cells.Select(cell => cell.ComputeIntercept(progress.Point));
        _rates = [.. logRates.Select(log => Math.Exp(Math.Clamp(log, -NoisyGlm.MaxPredictor, NoisyGlm.MaxPredictor)))];
        _centres = [.. progress.Times.Cells.SelectMany(cell => fit.Coordinates.Whiten(cell.Centre))];
        _correction = [.. progress.Correction.SelectMany(fit.Coordinates.Whiten)];
    }

    public int Size => _predictor.Size;

    public int ScratchLength => RowDerivatives.GetLength(Size, Math.Max(1, _intervals), _weighting?.Length ?? 0);

    public RowDerivatives Evaluate(PatientRow row, Span<double> scratch)
    {
        var result = new RowDerivatives(scratch, Size, Math.Max(1, _intervals), _weighting?.Length ?? 0)
        {
            FirstCell = _firstCell + row.Stratum * _intervals,
        };
        Span<double> direction = stackalloc double[Size];
        var predictor = _predictor.Evaluate(row, direction);
        var observed = _predictsTreatment ? row with { Outcome = row.Treatment } : row;
        var rates = _rates.AsSpan(result.FirstCell, _intervals);
        _family.Evaluate(observed, predictor, rates, result.Residuals, result.Variances);

        var propensity = _weighting?.Evaluate(row, result.PropensityDirection) ?? new RowWeight(1, 0, 0, 0);
        var isUsed = _requiredValue is not { } index || !double.IsNaN(row.Values[index]);
        var weight = isUsed ? row.Weight * propensity.Weight : 0;
        result.Score.Clear();
        for (var k = 0; k < result.Residuals.Length; k++)
        {
            result.Residuals[k] *= weight;
            result.Variances[k] *= weight;
            if (_intervals == 0)
                direction.CopyTo(result.GetDirection(k));
            else
                TensorPrimitives.Subtract(
                    direction, _centres.AsSpan((result.FirstCell + k) * Size, Size), result.GetDirection(k));
            ShortVector.AddMultiple(result.GetDirection(k), result.Residuals[k], result.Score);
        }
        if (_weighting is not null)
            Correct(result, propensity, row.Weight);
        return result;
    }

    private void Correct(RowDerivatives row, RowWeight propensity, double weight)
    {
        Span<double> correction = stackalloc double[Size];
        for (var k = 0; k < row.PropensityDirection.Length; k++)
        {
            var factor = Subnormals.Flush(weight * row.PropensityDirection[k]);
            ShortVector.AddMultiple(_correction.AsSpan(k * Size, Size), factor, correction);
        }
        for (var k = 0; k < Size; k++)
        {
            row.ByPropensity[k] = propensity.Slope * row.Score[k] + propensity.Variance * correction[k];
            row.Score[k] -= propensity.Residual * correction[k];
        }
    }
}
