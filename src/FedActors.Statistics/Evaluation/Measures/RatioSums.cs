//  A ratio and its standard error from sums
//      The rows of patient i add A_i to the numerator and B_i to the denominator of a ratio r. Its variance is the sum
//      of (A_i - r B_i)^2, divided by (sum of B)^2. So the sums of A, B, A^2, AB and B^2 are enough.
//      This is the infinitesimal jackknife. All rows of one patient count as one observation.
//  Source:   Jaeckel, Bell Laboratories Memorandum 1972; Therneau, Watson, "The concordance statistic and the Cox
//            model", Mayo Clinic 2015. DeLong's variance (Biometrics 1988;44:837) has n - 1 where this one has n.

using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Evaluation.Measures;

/// <summary>A ratio of two sums over patients, with its standard error.</summary>
/// <param name="Denominator">The sum of B.</param>
/// <param name="Patients">The number of patients who contribute to the denominator.</param>
internal sealed record RatioSums(double Value, double StandardError, double Denominator, double Patients)
{
    /// <summary>The reals of one ratio in a <see cref="SumVector"/>.</summary>
    public const int Length = 6;

    // The index of each sum within these reals.
    private const int SumA = 0, SumB = 1, SumAA = 2, SumAB = 3, SumBB = 4, PatientCount = 5;

    /// <summary>The sum of A.</summary>
    public double Numerator => Denominator == 0 ? 0 : Value * Denominator;

    /// <summary>Adds the proportion of hits among the eligible rows.</summary>
    public static void AddProportion(
        SumVector vector, int ratio, Predictions rows, Func<int, bool> isHit, Func<int, bool> isEligible) =>
        Add(vector, ratio, rows, row => isEligible(row) && isHit(row) ? 1 : 0, row => isEligible(row) ? 1 : 0);

    /// <summary>Adds the mean of a value over all rows.</summary>
    public static void AddMean(SumVector vector, int ratio, Predictions rows, Func<int, double> value) =>
        Add(vector, ratio, rows, value, _ => 1);

    /// <param name="ratio">The number of the ratio in the sum vector, from 0.</param>
    public static void Add(
        SumVector vector, int ratio, Predictions rows, Func<int, double> numerator, Func<int, double> denominator)
    {
        var sums = vector.Reals.AsSpan(ratio * Length, Length);
        var patients = rows.Patients.Span;
        double a = 0, b = 0;
        for (var row = 0; row < rows.Truth.Rows; row++)
        {
            a += numerator(row);
            b += denominator(row);
            if (row + 1 < patients.Length && patients[row + 1] == patients[row])
                continue;
            sums[SumA] += a;
            sums[SumB] += b;
            sums[SumAA] += a * a;
            sums[SumAB] += a * b;
            sums[SumBB] += b * b;
            sums[PatientCount] += Math.Sign(b);
            a = b = 0;
        }
    }

    public static RatioSums Read(SumVector vector, int ratio)
    {
        var sums = vector.Reals.AsSpan(ratio * Length, Length);
        var value = sums[SumA] / sums[SumB];
        var squares = sums[SumAA] - 2 * value * sums[SumAB] + value * value * sums[SumBB];
        return new RatioSums(value, Math.Sqrt(Math.Max(0, squares)) / sums[SumB], sums[SumB], sums[PatientCount]);
    }

    /// <summary>The interval of a mean.</summary>
    public Interval GetWaldInterval() => Interval.Wald(Value, StandardError);

    /// <summary>The Wilson interval of a proportion, for the effective sample size that gives the same
    /// variance.</summary>
    public Interval GetWilsonInterval() =>
        Interval.Wilson(Value, StandardError > 0 ? Value * (1 - Value) / (StandardError * StandardError) : Patients);
}
