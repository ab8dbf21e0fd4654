using System.Collections.Immutable;

//  The mean of a declared metric, from sums over hospitals
//      A script gives one value for each held-out patient. Each value is rounded to a billionth of the metric's range.
//      The hospital adds these integers and their squares, so the sums are exact in any order.
//  Interval: Student's, for a mean over independent patients, cut to the metric's range.
//  Layout:   four sums, each as three digits of 32 bits.
//  Error:    at most 5e-10 of the range.

using MathNet.Numerics.Distributions;

namespace FedActors.Statistics.Evaluation.Measures;

/// <summary>The exact sums from which a custom metric's mean and interval follow, for one hospital or for
/// all.</summary>
/// <param name="Tested">The held-out patients.</param>
public sealed record MetricSums(Metric Metric, long Tested)
{
    /// <summary>The counts that <see cref="Write"/> fills for one metric.</summary>
    public const int Length = 4 * Digits;

    private const int Digits = 3, DigitBits = 32;
    private const long QuantisationSteps = 1_000_000_000;

    // Arithmetic in binary32 can miss the end of a range by this share of it.
    private const double RangeTolerance = 1e-6;

    /// <summary>The class of a mask that the values describe; null for a script's metric.</summary>
    public string? Class { get; init; }

    /// <summary>Each value is rounded to a multiple of this.</summary>
    public double Step => (Metric.Maximum - Metric.Minimum) / QuantisationSteps;

    /// <summary>The patients who have a value.</summary>
    public long Patients { get; private init; }

    private Int128 Sum { get; init; }

    private Int128 Squares { get; init; }

    /// <param name="values">One for each held-out patient; NaN if the metric is undefined for this patient.</param>
    /// <exception cref="FormatException">A value is outside the metric's range.</exception>
    public static MetricSums FromValues(Metric metric, IReadOnlyCollection<double> values)
    {
        var steps = values.Where(value => !double.IsNaN(value)).Select(value => Quantise(metric, value)).ToList();
        return new MetricSums(metric, values.Count)
        {
            Patients = steps.Count,
            Sum = steps.Sum(),
            Squares = steps.Aggregate(Int128.Zero, (squares, step) => squares + step * step),
        };
    }

    /// <summary>The sums of the same metric and class over other patients.</summary>
    /// <inheritdoc cref="FromValues"/>
    public MetricSums WithValues(IReadOnlyCollection<double> values) =>
        FromValues(Metric, values) with { Class = Class };

    /// <summary>Whether two evaluations of the same patients have nearly the same mean.</summary>
    /// <param name="tolerance">The largest difference, as a share of the metric's range.</param>
    public bool IsNear(MetricSums other, double tolerance)
    {
        var mean = (double)Sum / Math.Max(1, Patients);
        var otherMean = (double)other.Sum / Math.Max(1, other.Patients);
        return Math.Abs(mean - otherMean) <= tolerance * QuantisationSteps;
    }

    /// <summary>Reads the totals of <see cref="Write"/>.</summary>
    /// <param name="metrics">Empty sums, which give the metric and class of each total.</param>
    public static ImmutableArray<MetricSums> Read(ImmutableArray<MetricSums> metrics, ReadOnlySpan<double> totals)
    {
        var numbers = totals[..(Length * metrics.Length)].ToArray().Chunk(Digits).Select(FromDigits);
        return [.. metrics.Zip(numbers.Chunk(Length / Digits), Restore)];
    }

    /// <summary>Writes one hospital's sums of several metrics for a secure sum.</summary>
    public static void Write(IEnumerable<MetricSums> metrics, Span<double> vector)
    {
        var numbers =
            metrics.SelectMany(IEnumerable<Int128> (sums) => [sums.Tested, sums.Patients, sums.Sum, sums.Squares]);
        numbers.SelectMany(ToDigits).ToArray().CopyTo(vector);
    }

    /// <summary>The sums over the patients of both.</summary>
    public MetricSums Add(MetricSums other) => this with
    {
        Tested = Tested + other.Tested,
        Patients = Patients + other.Patients,
        Sum = Sum + other.Sum,
        Squares = Squares + other.Squares,
    };

    /// <summary>The mean and its interval. Null if too few patients have a value, or if the sums contradict each
    /// other. The mean has the same bits on every platform.</summary>
    /// <param name="minPatients">The least number of patients, at least 1.</param>
    public CustomMetric? Estimate(int minPatients)
    {
        if (Patients < minPatients || Patients > Tested || Sum < 0 || Sum > (Int128)QuantisationSteps * Patients)
            return null;
        var width = Metric.Maximum - Metric.Minimum;
        var mean = Metric.Minimum + width * ((double)Sum / ((double)QuantisationSteps * Patients));
        var scaledVariance = Patients * Squares - Sum * Sum;
        if (Patients < 2 || scaledVariance < 0)
            return new CustomMetric(Metric, mean, double.NaN, double.NaN, Patients);
        var standardError = Step * Math.Sqrt((double)scaledVariance / (Patients - 1)) / Patients;
        var halfWidth = StudentT.InvCDF(0, 1, Patients - 1, 0.975) * standardError;
        return new CustomMetric(
            Metric, mean, Math.Max(Metric.Minimum, mean - halfWidth), Math.Min(Metric.Maximum, mean + halfWidth),
            Patients);
    }

    private static long Quantise(Metric metric, double value)
    {
        var fraction = (value - metric.Minimum) / (metric.Maximum - metric.Minimum);
        if (fraction is < -RangeTolerance or > 1 + RangeTolerance)
            throw new FormatException($"A value of the metric '{metric.Name}' is outside the job's declared range, "
                + Invariant($"{metric.Minimum} to {metric.Maximum}. Limit the values in the script, ")
                + "or declare a wider range.");
        return (long)Math.Round(QuantisationSteps * Math.Clamp(fraction, 0, 1));
    }

    private static MetricSums Restore(MetricSums empty, Int128[] sums) => empty with
    {
        Tested = (long)sums[0],
        Patients = (long)sums[1],
        Sum = sums[2],
        Squares = sums[3],
    };

    // The highest digit comes first.
    private static IEnumerable<double> ToDigits(Int128 number) =>
        Enumerable.Range(0, Digits).Reverse().Select(index => (double)(number >> DigitBits * index & uint.MaxValue));

    private static Int128 FromDigits(double[] digits) =>
        digits.Aggregate(Int128.Zero, (number, digit) => (number << DigitBits) + (long)digit);
}
