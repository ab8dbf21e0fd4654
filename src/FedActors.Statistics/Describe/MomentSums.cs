using System.Runtime.CompilerServices;
using FedActors.Core.Quantization;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;

namespace FedActors.Statistics.Describe;

/// <summary>The sum of some numbers and the sum of their squares, as a part of an answer.</summary>
public static class MomentSums
{
    /// <inheritdoc cref="Core.Steps.AnalysisLimits.Sums"/>
    public const string Sums = "sums and sums of squares of each column";

    // Each hospital rounds its sum of squares. That changes the variance by at most this.
    private static readonly double RoundingError = Math.ScaleB(1, -MultiWordEncoding.FractionBits);

    /// <summary>Each of the two sums has a high and a low part.</summary>
    public static int Length { get; } = MultiWordEncoding.GetLength(4);

    public static void Write(DoubleDoubleSum sum, DoubleDoubleSum squares, Span<double> into) =>
        MultiWordEncoding.Write([sum.High, sum.Low, squares.High, squares.Low], into);

    /// <summary>Of the distances from a centre.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static double[] Sum(double[] values, double centre)
    {
        DoubleDoubleSum sum = default, squares = default;
        foreach (var value in values)
        {
            sum.Add(value - centre);
            squares.AddSquare(value - centre);
        }
        var answer = new double[Length];
        Write(sum, squares, answer);
        return answer;
    }

    /// <summary>The mean, and the variance with the divisor <paramref name="count"/>. The variance is the small
    /// difference of two large numbers, so everything before the last step is exact.</summary>
    /// <exception cref="FaultException">FA-4063: a hospital's sums were too large.</exception>
    public static (double Mean, double Variance) Read(long count, ReadOnlySpan<double> totals)
    {
        var parts = MultiWordEncoding.ReadExactly(totals[..Length]) ?? throw new FaultException(new Fault(
            AnalysisFaults.ScaleUnusable, "The values of a column are too large for an exact sum.", "job.inputs",
            "Express the column in a larger unit."));
        var sum = parts[0] + parts[1];
        var squares = (parts[2] + parts[3]) << MultiWordEncoding.FractionBits;
        var difference = count * squares - sum * sum;
        var mean = Math.ScaleB((double)sum, -MultiWordEncoding.FractionBits) / count;
        var variance = Math.ScaleB((double)difference / count / count, -2 * MultiWordEncoding.FractionBits);
        return (mean, variance > RoundingError ? variance : 0);
    }
}
