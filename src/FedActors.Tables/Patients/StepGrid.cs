//  Values beside a multiple of a column's step
//      Single precision makes 5.6999998 of 5.7, which then falls on the wrong side of the cut at 5.7. So a value within
//      rounding error of a multiple of the step is that multiple.
//  Error:    a value moves by at most 2^-22 of its size, or near 0 by 1e-12 of the step. It never moves by more than a
//            hundredth of the step. Whole numbers never move.

namespace FedActors.Tables.Patients;

/// <summary>The multiples of a step, as the decimal numbers that a job writes.</summary>
public sealed class StepGrid
{
    // Two to four units in the last place of single precision.
    private const double Rounding = 1.0 / (1 << 22);
    private const double RoundingNearZero = 1e-12;
    private const double MaxShareOfStep = 0.01;
    private const int MaxDecimals = 22;

    private readonly double _step;
    private readonly double _scale = 1;
    private readonly double _scaledStep;

    /// <param name="step">Above 0.</param>
    public StepGrid(double step)
    {
        _step = step;
        // In binary, 57 * 0.1 is not 5.7, but 57 * 1 / 10 is.
        for (var decimals = 0; decimals < MaxDecimals && Math.Round(step * _scale) / _scale != step; decimals++)
            _scale *= 10;
        _scaledStep = Math.Round(step * _scale);
    }

    /// <summary>The multiple that a value stands for, or else the value itself.</summary>
    public double Snap(double value)
    {
        if (double.IsInteger(value))
            return value;
        // Adding 0 turns -0 into 0.
        var multiple = Math.Round(value / _step) * _scaledStep / _scale + 0.0;
        var error = Math.Max(Rounding * Math.Abs(value), RoundingNearZero * _step);
        return Math.Abs(value - multiple) <= Math.Min(error, MaxShareOfStep * _step) ? multiple : value;
    }
}
