using FedActors.Core.Quantization;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Fits;

/// <summary>The state part that scales the columns of a fit. Only the fit sees the scaled columns.</summary>
/// <param name="NullMean">The expected outcome in a model of an intercept, at an offset of 0. Some likelihoods
/// ignore the offsets here.</param>
public sealed record ColumnMoments(double[] Centres, double[] Scales, double MeanWeight, double NullMean)
{
    public bool HasOffsets { get; init; }

    public double MeanOffset { get; init; }

    public double OutcomeMean { get; init; }

    public double OutcomeDeviation { get; init; }

    /// <summary>The hospitals that have a row.</summary>
    public int Hospitals { get; init; }

    /// <summary>The columns that differ between hospitals, but vary within none.</summary>
    public int[] OfHospitals { get; init; } = [];
}

/// <summary>The first secure sum of a fit, which gives the mean and scale of each column. Without centring, rounding
/// errors would make year² look like a multiple of year.</summary>
internal sealed class MomentsStep(FitMethod method) : IFitStep
{
    private const int RowsIndex =
        0, WeightIndex = 1, OffsetsIndex = 2, ObservedIndex = 3, ExposureIndex = 4, OffsetSumIndex = 5;

    private const int HospitalsIndex = 6;

    // Each column, and then the outcome, has a sum and a sum of squares.
    private const int ColumnsIndex = 7;

    // A variance below this fraction of the mean square is a rounding error.
    private const double MinVariance = 1e-15;

    // The same for a column that has one value at each hospital.
    private const double MinDifference = 1e-10;

    public int Length => NonBinaryIndex + (KeepsIndicators ? method.Columns : 0);

    // For each column: the hospitals within which it varies.
    private int VaryingIndex => ColumnsIndex + 2 * (method.Columns + 1);

    // For each column: the rows with another value than 0 and 1.
    private int NonBinaryIndex => VaryingIndex + method.Columns;

    // A penalty depends on the scales. It takes standardised numbers, and columns of 0 and 1 as they are.
    private bool KeepsIndicators => method is { L2: > 0, Scaled: null };

    public double[] Sum(PatientTable rows)
    {
        var sums = new double[Length];
        sums[HospitalsIndex] = Math.Min(1, rows.Rows);
        for (var row = 0; row < rows.Rows; row++)
        {
            var weight = rows.GetWeight(row);
            var offset = rows.Offsets?[row] ?? 0;
            var outcome = rows.Labels[row];
            sums[RowsIndex]++;
            sums[WeightIndex] += weight;
            sums[OffsetsIndex] += offset == 0 ? 0 : 1;
            sums[OffsetSumIndex] += offset;
            var nullModelTerm = method.Likelihood.GetNullModelTerm(outcome, offset);
            sums[ObservedIndex] += weight * nullModelTerm.Observed;
            sums[ExposureIndex] += weight * nullModelTerm.Exposure;
            AddValuesAndSquares(rows.Row(row)[..method.Columns], sums.AsSpan(ColumnsIndex));
            AddValuesAndSquares([outcome], sums.AsSpan(ColumnsIndex + 2 * method.Columns));
            MarkVarying(rows.Row(0), rows.Row(row), sums.AsSpan(VaryingIndex));
            if (KeepsIndicators)
                CountNonBinary(rows.Row(row), sums.AsSpan(NonBinaryIndex));
        }
        return sums;
    }

    public Fit Update(double[]? totals)
    {
        if (totals is null)
            throw Minimiser.CreateScaleFault("large");
        if (!(totals[ExposureIndex] > MultiWordEncoding.MinExact))
            throw Minimiser.CreateScaleFault("small");
        var rows = totals[RowsIndex];
        var means = new double[method.Columns + 1];
        var meanSquares = new double[means.Length];
        for (var k = 0; k < means.Length; k++)
        {
            means[k] = totals[ColumnsIndex + 2 * k] / rows;
            meanSquares[k] = totals[ColumnsIndex + 2 * k + 1] / rows;
        }
        if (!method.Likelihood.CanFit(means[^1]))
            throw new FaultException(new Fault(AnalysisFaults.OneClassOnly,
                "No patient has the outcome, or all patients have it.", "job", "Check the outcome and job.where."));
        var (centres, scales) = method.Scaled ?? ChooseScales(means, meanSquares, totals[NonBinaryIndex..]);
        var moments = new ColumnMoments(
            centres, scales, totals[WeightIndex] / rows, totals[ObservedIndex] / totals[ExposureIndex])
        {
            HasOffsets = totals[OffsetsIndex] > 0,
            MeanOffset = totals[OffsetSumIndex] / rows,
            OutcomeMean = means[^1],
            OutcomeDeviation = ChooseScale(means[^1], meanSquares[^1]),
            Hospitals = (int)totals[HospitalsIndex],
            OfHospitals = [.. Enumerable.Range(0, method.Columns).Where(k =>
                totals[VaryingIndex + k] == 0
                    && meanSquares[k] - means[k] * means[k] > MinDifference * meanSquares[k])],
        };
        var start = MinimiserState.Begin(method.Likelihood.CreateInitialParameters(moments));
        return new Fit(FitStage.Search) { Moments = moments, Search = start };
    }

    private static void AddValuesAndSquares(ReadOnlySpan<double> values, Span<double> sums)
    {
        for (var k = 0; k < values.Length; k++)
        {
            sums[2 * k] += values[k];
            sums[2 * k + 1] += values[k] * values[k];
        }
    }

    private static void MarkVarying(ReadOnlySpan<double> first, ReadOnlySpan<double> values, Span<double> marks)
    {
        for (var k = 0; k < values.Length; k++)
        {
            if (values[k] != first[k])
                marks[k] = 1;
        }
    }

    private static void CountNonBinary(ReadOnlySpan<double> values, Span<double> counts)
    {
        for (var k = 0; k < values.Length; k++)
        {
            if (values[k] is not (0 or 1))
                counts[k]++;
        }
    }

    private ColumnScales ChooseScales(double[] means, double[] meanSquares, double[] nonBinaryCounts)
    {
        var centres = new double[method.Columns];
        var scales = new double[method.Columns];
        for (var k = 0; k < method.Columns; k++)
        {
            var isIndicator = KeepsIndicators && nonBinaryCounts[k] == 0;
            centres[k] = IsCentred(k) ? means[k] : 0;
            scales[k] = isIndicator ? 1 : ChooseScale(centres[k], meanSquares[k]);
        }
        return new ColumnScales(centres, scales);
    }

    // With any kind of intercept, adding a constant to a column changes no slope.
    private bool IsCentred(int column) => method.Likelihood.Intercept switch
    {
        InterceptKind.None => false,
        InterceptKind.FirstColumn => column > 0,
        _ => true,
    };

    private static double ChooseScale(double centre, double meanSquare)
    {
        var variance = Math.Max(meanSquare - centre * centre, MinVariance * meanSquare);
        return variance > 0 ? Math.Sqrt(variance) : 1;
    }
}
