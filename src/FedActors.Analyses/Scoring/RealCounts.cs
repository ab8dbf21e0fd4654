//  What hospitals count to evaluate a model of numbers
//      Errors and labels beyond ±8 units of the label count as 8. The number of such patients is counted too.
//  Layout:   hospitals; patients; those with an error or a label beyond;
//            sums of squared errors, of labels + 8 and of squared labels; then two more digits of 12 bits for each
//            sum, because errors can be far smaller than the unit.
//  Error:    each sum is off by at most hospitals/2 steps of the last digit.
//            The resulting errors of the RMSE, and of R² = 1 -
//            errors/spread with spread = squares - labels²/N, are derived in FederatedEvaluation.md and reported as
//            RmseError and RSquaredError. If a patient is beyond the range, Rmse is only a lower bound.

using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Scoring;

/// <summary>Evaluates predictions that are the expected number.</summary>
/// <param name="unit">The size of 1 in the original units.</param>
internal sealed class RealCounts(double unit) : OutcomeCounts
{
    /// <summary>The largest error and the largest label that are counted exactly, in units of the label.</summary>
    public const double Largest = 8;

    private const int PatientsAt = 1, BeyondAt = 2, ErrorsAt = 3, LabelsAt = 4, SquaresAt = 5;

    private const int Sums = 3, FineDigits = 2, DigitBits = 12;

    public override int Length => ErrorsAt + Sums * (1 + FineDigits);

    public override double LargestTerm => Largest * Largest;

    public override void Count(ReadOnlySpan<double> answers, Outcomes truth, int fractionBits, Span<long> counts)
    {
        var labels = truth.Labels;
        (counts[HospitalsAt], counts[PatientsAt]) = (1, answers.Length);
        var errors = 0.0;
        var shifted = 0.0;
        var squares = 0.0;
        for (var i = 0; i < answers.Length; i++)
        {
            var error = Math.Abs(answers[i] - labels[i]);
            var label = Math.Clamp(labels[i], -Largest, Largest);
            // An answer that is NaN counts as the largest error.
            if (!(error <= Largest) || label != labels[i])
                counts[BeyondAt]++;
            error = error <= Largest ? error : Largest;
            errors += error * error;
            shifted += label + Largest;
            squares += label * label;
        }
        Write(errors, fractionBits, counts[ErrorsAt..]);
        Write(shifted, fractionBits, counts[LabelsAt..]);
        Write(squares, fractionBits, counts[SquaresAt..]);
    }

    protected override Metrics? MetricsOf(ReadOnlySpan<long> counts, double step)
    {
        var hospitals = counts[HospitalsAt];
        var n = counts[PatientsAt];
        var beyond = counts[BeyondAt];
        var errors = step * Read(counts[ErrorsAt..]);
        var shifted = step * Read(counts[LabelsAt..]);
        var squares = step * Read(counts[SquaresAt..]);
        // The last term covers the rounding of the doubles themselves.
        var off = hospitals * Math.ScaleB(step, -FineDigits * DigitBits) / 2 + 1e-14 * n * LargestTerm;
        if (n < 1 || beyond > n || Math.Max(errors, squares) > LargestTerm * n + off || shifted > 2 * Largest * n + off)
            return null;
        var mean = errors / n;
        var rmse = Math.Sqrt(mean);
        var rmseOff = Math.Max(rmse - Math.Sqrt(Math.Max(0, mean - off / n)), Math.Sqrt(mean + off / n) - rmse);
        var labels = shifted - Largest * n;
        var spread = squares - labels * labels / n;
        var spreadOff = off + off * (2 * Math.Abs(labels) + off) / n;
        // If all labels are nearly equal, rounding hides their spread.
        var isTold = beyond == 0 && spread > spreadOff;
        return new Metrics
        {
            Hospitals = (int)hospitals,
            N = n,
            Beyond = beyond,
            Rmse = Math.Abs(unit) * rmse,
            RmseError = beyond == 0 ? Math.Abs(unit) * rmseOff : double.PositiveInfinity,
            RSquared = isTold ? 1 - errors / spread : double.NaN,
            RSquaredError = isTold ? (off * spread + errors * spreadOff) / (spread * (spread - spreadOff)) : double.NaN,
        };
    }

    private static void Write(double sum, int fractionBits, Span<long> digits)
    {
        var rest = Math.ScaleB(sum, fractionBits);
        for (var digit = 0; digit < FineDigits; digit++)
        {
            digits[digit * Sums] = (long)rest;
            rest = Math.ScaleB(rest - digits[digit * Sums], DigitBits);
        }
        digits[FineDigits * Sums] = Steps(rest, fractionBits: 0);
    }

    private static double Read(ReadOnlySpan<long> digits)
    {
        var steps = 0.0;
        for (var digit = FineDigits; digit >= 0; digit--)
            steps = Math.ScaleB(steps, -DigitBits) + digits[digit * Sums];
        return steps;
    }
}
