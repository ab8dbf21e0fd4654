using FedActors.Analyses.Faults;
using FedActors.Analyses.Models;
using FedActors.Analyses.Numerics;
using FedActors.Analyses.Tables;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Fits;

/// <summary>The finding that scales the columns of a fit. Only the fit sees the scaled columns.</summary>
/// <param name="NullMean">The expected outcome in a model of an intercept, at an offset of 0. A binomial model
/// ignores the offsets here.</param>
internal sealed record ColumnMoments(double[] Centres, double[] Scales, double MeanWeight, double NullMean)
{
    public bool HasOffsets { get; init; }

    public double MeanOffset { get; init; }

    public double OutcomeMean { get; init; }

    public double OutcomeDeviation { get; init; }
}

/// <summary>The first sum of a fit. Without centred columns, rounding would make year² look like a multiple of year.
/// </summary>
internal sealed class MomentsStep(FitMethod method) : IFitStep
{
    private const int RowsAt = 0, WeightAt = 1, OffsetsAt = 2, ObservedAt = 3, ExposureAt = 4, OffsetSumAt = 5;

    // Each column, and then the outcome, has a sum and a sum of squares.
    private const int ColumnsAt = 6;

    // A smaller share of the mean square is a rounding error.
    private const double LeastVariance = 1e-15;

    public int Length => ColumnsAt + 2 * (method.Columns + 1);

    public double[] Sum(PatientTable rows)
    {
        var sums = new double[Length];
        for (var row = 0; row < rows.Rows; row++)
        {
            var weight = rows.GetWeight(row);
            var offset = rows.Offsets?[row] ?? 0;
            var outcome = rows.Labels[row];
            sums[RowsAt]++;
            sums[WeightAt] += weight;
            sums[OffsetsAt] += offset == 0 ? 0 : 1;
            sums[OffsetSumAt] += offset;
            sums[ObservedAt] += weight * (method.IsGaussian ? outcome - offset : outcome);
            sums[ExposureAt] += weight * (method.Family is Family.Poisson ? Math.Exp(offset) : 1);
            for (var k = 0; k <= method.Columns; k++)
            {
                var value = k < method.Columns ? rows.Row(row)[k] : outcome;
                sums[ColumnsAt + 2 * k] += value;
                sums[ColumnsAt + 2 * k + 1] += value * value;
            }
        }
        return sums;
    }

    public Fit Update(double[]? totals)
    {
        if (totals is null)
            throw Minimiser.RefuseScale("large");
        if (!(totals[ExposureAt] > WideNumbers.SmallestExact))
            throw Minimiser.RefuseScale("small");
        var rows = totals[RowsAt];
        var means = new double[method.Columns + 1];
        var squares = new double[means.Length];
        for (var k = 0; k < means.Length; k++)
        {
            means[k] = totals[ColumnsAt + 2 * k] / rows;
            squares[k] = totals[ColumnsAt + 2 * k + 1] / rows;
        }
        if (!method.IsGaussian && (means[^1] == 0 || method.Family is Family.Binomial && means[^1] == 1))
            throw new FaultException(new Fault(AnalysisFaults.OneClassOnly,
                "No patient has the outcome, or all patients have it.", "job", "Check the outcome and job.where."));
        double[] centres = [.. means[..^1].Select((mean, k) => IsCentred(k) ? mean : 0)];
        double[] scales = [.. centres.Select((centre, k) => ChooseScale(centre, squares[k]))];
        var moments = new ColumnMoments(
            centres, scales, totals[WeightAt] / rows, totals[ObservedAt] / totals[ExposureAt])
        {
            HasOffsets = totals[OffsetsAt] > 0,
            MeanOffset = totals[OffsetSumAt] / rows,
            OutcomeMean = means[^1],
            OutcomeDeviation = ChooseScale(means[^1], squares[^1]),
        };
        var stage = method.IsFirth ? FitStage.FirthInformation : FitStage.Newton;
        return new Fit(stage) { Moments = moments, Search = Begin(method, moments) };
    }

    /// <summary>A search that starts with the intercept of a model without terms.</summary>
    public static Search Begin(FitMethod method, ColumnMoments moments)
    {
        var search = Search.Begin(method.Columns);
        var mean = moments.NullMean;
        if (method.HasIntercept)
            search.Point[0] = method.Family switch
            {
                Family.Gaussian => mean,
                Family.Poisson when mean > 0 => PortableMath.Log(mean),
                Family.Binomial when mean is > 0 and < 1 => PortableMath.Log(mean / (1 - mean)) - moments.MeanOffset,
                _ => 0,
            };
        return method.Likelihood is { } own
            ? Search.Begin(own.Parameters) with { Point = own.Begin(search.Point, moments) }
            : search;
    }

    private bool IsCentred(int column) => method.MayCentre && !(method.HasIntercept && column == 0);

    private static double ChooseScale(double centre, double meanSquare)
    {
        var variance = Math.Max(meanSquare - centre * centre, LeastVariance * meanSquare);
        return variance > 0 ? Math.Sqrt(variance) : 1;
    }
}
