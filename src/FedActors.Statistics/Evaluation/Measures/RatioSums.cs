//  A ratio and its standard error from sums
//      The rows of patient i add A_i to the numerator and B_i to the denominator of a ratio r. Its variance is the sum
//      of (A_i - r B_i)^2, divided by (sum of B)^2. So the sums of A, B, A^2, AB and B^2 are enough.
//      This is the infinitesimal jackknife. All rows of one patient count as one observation.
//  Source:   Jaeckel, Bell Laboratories Memorandum 1972; Therneau, Watson, "The concordance statistic and the Cox
//            model", Mayo Clinic 2015. DeLong's variance (Biometrics 1988;44:837) has n - 1 where this one has n.

using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Evaluation.Measures;

/// <param name="Denominator">The sum of B.</param>
/// <param name="Patients">Those who add to the denominator.</param>
internal sealed record RatioSums(double Value, double Error, double Denominator, double Patients)
{
    /// <summary>The reals of one ratio in a <see cref="SumVector"/>.</summary>
    public const int Length = 6;

    /// <summary>The sum of A.</summary>
    public double Numerator => Denominator == 0 ? 0 : Value * Denominator;

    /// <summary>Adds the share of hits among the rows that count.</summary>
    public static void AddShare(
        SumVector vector, int ratio, Predictions rows, Func<int, bool> isHit, Func<int, bool> counts) =>
        Add(vector, ratio, rows, row => counts(row) && isHit(row) ? 1 : 0, row => counts(row) ? 1 : 0);

    /// <summary>Adds the mean of a value over all rows.</summary>
    public static void AddMean(SumVector vector, int ratio, Predictions rows, Func<int, double> value) =>
        Add(vector, ratio, rows, value, _ => 1);

    /// <param name="ratio">The number of the ratio in the sum vector, from 0.</param>
    public static void Add(
        SumVector vector, int ratio, Predictions rows, Func<int, double> above, Func<int, double> below)
    {
        var sums = vector.Reals.AsSpan(ratio * Length, Length);
        var patients = rows.Patients.Span;
        double a = 0, b = 0;
        for (var row = 0; row < rows.Truth.Rows; row++)
        {
            a += above(row);
            b += below(row);
            if (row + 1 < patients.Length && patients[row + 1] == patients[row])
                continue;
            sums[0] += a;
            sums[1] += b;
            sums[2] += a * a;
            sums[3] += a * b;
            sums[4] += b * b;
            sums[5] += Math.Sign(b);
            a = b = 0;
        }
    }

    public static RatioSums Read(SumVector vector, int ratio)
    {
        var sums = vector.Reals.AsSpan(ratio * Length, Length);
        var value = sums[0] / sums[1];
        var squares = sums[2] - 2 * value * sums[3] + value * value * sums[4];
        return new RatioSums(value, Math.Sqrt(Math.Max(0, squares)) / sums[1], sums[1], sums[5]);
    }

    /// <summary>The interval of a mean.</summary>
    public Interval BoundMean() => Interval.Around(Value, Error);

    /// <summary>Wilson's interval, for as many independent cases as have the same variance.</summary>
    public Interval BoundShare() =>
        Interval.OfShare(Value, Error > 0 ? Value * (1 - Value) / (Error * Error) : Patients);
}
