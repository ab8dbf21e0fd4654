//  Propensity weights for curves with differential privacy
//      A histogram of each group's weights gives their cap, which is the unit of the weighted counts. A second sum
//      gives what the variance needs:
//      - The squared weights give the robust variance, which treats the weights as known, as the exact curves do.
//      - Noise in the propensity model moves an estimate by the covariance of its influence with the model's columns.
//        The Cauchy-Schwarz inequality bounds that by a multiple of the robust variance.
//      - The weight above the cap is missing from the curves, and could change the hazard by about its share.
//  Sensitivity: in the histogram, a row adds its weight to one bin. In the second sum, it adds its weight times three
//            numbers of at most 0.6, 0.6 and 0.5, whose length is below 1. A patient's weights add up to 1.

using System.Collections.Immutable;
using FedActors.Core.Numerics;
using FedActors.Core.Steps;
using FedActors.Statistics.NoisyFits;
using FedActors.Statistics.NoisySums;
using FedActors.Statistics.Regression;
using FedActors.Tables.Formulas;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.Survival;

/// <summary>The weights of one hospital's rows, as shares of their group's cap.</summary>
internal sealed record CappedWeights(RowWeighting Weighting, ImmutableArray<double> Caps)
{
    public int ScratchLength => Weighting.Length;

    /// <summary>From 0 to 1.</summary>
    public double Weigh(PatientRow row, Span<double> scratch) =>
        Math.Min(1, Weighting.Evaluate(row, scratch).Weight / Caps[NoisyCells.ReadGroup(row)]);
}

/// <summary>Two sums that follow the propensity model.</summary>
internal sealed class NoisyCurveWeights
{
    public const int Parts = HistogramParts + MomentParts;

    private const int HistogramParts = 25, MomentParts = 50;
    private const double SquareScale = 0.6, ExcessScale = 0.6, SlopeScale = 0.5;

    // A weight counts as at most this many caps above its cap.
    private const double MaxExcess = 3;

    // A bin counts if it is this many times as large as its noise.
    private const double MinSignalToNoise = 3;

    // A sum of squared weights is precise enough if it is this many times its noise.
    private const double ClearSquares = 6;

    // The cap is this multiple of the largest common weight. Only overlap weights have no tail.
    private const double Headroom = 2, OverlapHeadroom = 1.4;

    // The model's columns explain at most about this share of the variance of a censored outcome.
    private const double MaxExplained = 0.5;

    private static readonly ImmutableArray<double> Ends =
        [.. Enumerable.Range(0, 20).Select(k => PortableMath.Raise(Math.Sqrt(2), k) / 4)];

    private readonly Func<AnalysisState, NoisyPropensity> _choose;
    private readonly NoisyCurveSum _histogram;
    private readonly NoisyCurveSum _moments;

    /// <param name="choose">Gives the model that the job has fitted.</param>
    /// <param name="plan">Gives the cells of the curves, which are at most <paramref name="maxCells"/>.</param>
    public NoisyCurveWeights(
        NoisyCohort cohort, int groups, Func<AnalysisState, NoisyPropensity> choose,
        Func<AnalysisState, NoisyCells> plan, int maxCells)
    {
        const string Phrase = "sums of the propensity weights in each group";
        _choose = choose;
        _histogram = new NoisyCurveSum(cohort, "weights", Phrase, groups * Ends.Length)
        {
            CountParts = _ => HistogramParts,
            CountCells = _ => groups * Ends.Length,
            CreateQuery = (state, hospital) => new HistogramQuery(CreateWeighting(state, hospital)),
        };
        _moments = new NoisyCurveSum(cohort, "squared-weights", Phrase, maxCells + groups + 1)
        {
            CountParts = _ => MomentParts,
            CountCells = state => plan(state).Length + groups + 1,
            CreateQuery = (state, hospital) => new MomentQuery(Create(state, hospital), plan(state)),
        };
    }

    public IAnalysis[] ListStages() => [_histogram, _moments];

    public CappedWeights Create(AnalysisState state, int hospital) =>
        new(CreateWeighting(state, hospital), [.. ListCaps(state)]);

    /// <inheritdoc cref="NoisyPropensity.FindRefusal"/>
    public string? FindRefusal(AnalysisState state) => _choose(state).FindRefusal(state);

    /// <summary>The weighted table of each group.</summary>
    public NoisyLifeTable[] Read(AnalysisState state, NoisyCells layout, NoisyTotals totals, ErrorSources errors)
    {
        var (moments, noise) = _moments.Read(state)!;
        var caps = ListCaps(state);
        var fit = _choose(state).Plan.Model.Read(state);
        var squaredSlopes = Math.Min(fit.Patients, Math.Max(moments[^1], noise) / SlopeScale);
        var ofModel = MaxExplained * squaredSlopes * new NoisyCoefficients(fit).PointNoise / fit.Variance;
        return layout.Read(totals, errors, ReadGroup)[0];

        NoisyNumber[] ReadGroup(int group, double[] cells)
        {
            var squares = moments[(group * cells.Length)..];
            var excess = Math.Max(0, moments[layout.Length + group] - noise) * MaxExcess / ExcessScale;
            var ofCap = errors.Assume(1, excess / (excess + Math.Max(1, cells.Sum())));
            return [.. cells.Select((count, cell) =>
            {
                var sampling = Math.Max(0, count) * EstimateUsualWeight(cells, squares, cell, layout.Classes, noise);
                var ofNoise = totals.Noise * totals.Noise + ofModel * sampling;
                var weight = caps[group] * errors.Add(count, sampling, ofNoise);
                return cell % layout.Classes == 0 ? weight : weight * ofCap;
            })];
        }
    }

    // The squares over the weights, in so many neighbouring intervals that the squares stand out from their noise.
    private static double EstimateUsualWeight(double[] weights, double[] squares, int cell, int classes, double noise)
    {
        var nearestFirst = Enumerable.Range(0, weights.Length).Where(other => other % classes == cell % classes)
            .OrderBy(other => Math.Abs(other - cell));
        double weight = 0, square = 0, variance = 0;
        foreach (var other in nearestFirst)
        {
            weight += weights[other];
            square += squares[other];
            variance += noise * noise;
            if (square > ClearSquares * Math.Sqrt(variance))
                break;
        }
        return Math.Min(1, Math.Max(square, Math.Sqrt(variance)) / SquareScale / Math.Max(1, weight));
    }

    private RowWeighting CreateWeighting(AnalysisState state, int hospital)
    {
        var plan = _choose(state).Plan;
        return new RowWeighting(plan, plan.Model.Read(state), hospital);
    }

    private double[] ListCaps(AnalysisState state)
    {
        var (counts, noise) = _histogram.Read(state)!;
        var plan = _choose(state).Plan;
        var maxOverlapWeight = 1 / (2 * plan.Model.Read(state).Variance);
        return [.. counts.Chunk(Ends.Length).Select(bins =>
        {
            var last = Array.FindLastIndex(bins, count => count > MinSignalToNoise * noise);
            var common = last < 0 ? maxOverlapWeight : Ends[last];
            return plan.FavoursUntreated ? Math.Min(maxOverlapWeight, OverlapHeadroom * common) : Headroom * common;
        })];
    }

    private sealed record HistogramQuery(RowWeighting Weighting) : IPatientQuery
    {
        public int ScratchLength => Weighting.Length;

        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
            {
                var bin = TimeGrid.Find(Ends, Weighting.Evaluate(row, patient.Scratch).Weight);
                vector[NoisyCells.ReadGroup(row) * Ends.Length + Math.Min(bin, Ends.Length - 1)] += row.Weight;
            }
        }
    }

    // The squares of each cell, the excess of each group, and the squared slopes of all.
    private sealed record MomentQuery(CappedWeights Weights, NoisyCells Cells) : IPatientQuery
    {
        public int ScratchLength => Weights.ScratchLength;

        public void Write(PatientRows patient, Span<double> vector)
        {
            foreach (var row in patient)
            {
                var group = NoisyCells.ReadGroup(row);
                var found = Weights.Weighting.Evaluate(row, patient.Scratch);
                var share = found.Weight / Weights.Caps[group];
                vector[Cells.Locate(row, hospital: 0)] += row.Weight * SquareScale * Math.Min(1, share * share);
                vector[Cells.Length + group] += row.Weight * ExcessScale * Math.Clamp((share - 1) / MaxExcess, 0, 1);
                vector[^1] += row.Weight * SlopeScale * Math.Min(1, found.Slope * found.Slope);
            }
        }
    }
}
