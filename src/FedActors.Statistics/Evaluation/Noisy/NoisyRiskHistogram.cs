//  A histogram of risks with noise
//      Counts patients by outcome in eight ranges of the predicted risk. The ranges lie around the share of the
//      outcome. Many patients divide each range further.
//  Noise:    negative counts stay in all sums, so that the noise has the mean 0.

using System.Collections.Immutable;
using FedActors.Statistics.Evaluation.Classification;
using FedActors.Statistics.Inference;
using FedActors.Statistics.NoisySums;

namespace FedActors.Statistics.Evaluation.Noisy;

/// <summary>The cells for one class: the other patients in each range, and then those of the class.</summary>
internal sealed class NoisyRiskHistogram
{
    private const int MaxDivisions = 8;

    // Each division of a range needs so many times the noise of patients with the rarer outcome.
    private const double PatientsPerDivision = 30;

    // The odds of each inner edge, as a multiple of the odds of the outcome.
    private static readonly double[] Odds = [1 / 16.0, 1 / 5.0, 1 / 2.0, 1, 2, 5, 16];

    /// <param name="negatives">An earlier noisy count of the patients without the outcome.</param>
    /// <param name="plannedNoise">The standard deviation that each count will have.</param>
    public NoisyRiskHistogram(double negatives, double positives, double plannedNoise)
    {
        var divisions = Math.Min(negatives, positives) / (PatientsPerDivision * plannedNoise);
        var odds = Math.Max(1, positives) / Math.Max(1, negatives);
        Edges = ComputeEdges(odds, (int)Math.Clamp(divisions, 1, MaxDivisions));
    }

    /// <summary>From 0 to 1. There is one more edge than bins.</summary>
    public ImmutableArray<double> Edges { get; }

    public int Bins => Edges.Length - 1;

    public int Cells => 2 * Bins;

    public int FindBin(double risk)
    {
        var bin = 0;
        while (bin < Bins - 1 && risk >= Edges[bin + 1])
            bin++;
        return bin;
    }

    public int FindCell(double risk, bool isPositive) => (isPositive ? Bins : 0) + FindBin(risk);

    /// <param name="cells">In patients.</param>
    /// <param name="negativesNoise">The standard deviation of each count of patients without the outcome.</param>
    public NoisyAuroc EstimateAuroc(double[] cells, double negativesNoise, double positivesNoise)
    {
        var ranks = new Ranks(cells);
        double samplingTerm = 0, noiseVariance = 0;
        foreach (var (cell, count) in cells.Index())
        {
            var isPositive = cell >= Bins;
            var influence = ranks.GetInfluence(cell % Bins, isPositive);
            var noise = isPositive ? positivesNoise : negativesNoise;
            samplingTerm += Math.Max(0, count) * influence * influence;
            noiseVariance += noise * noise * influence * influence;
        }
        var signalToNoise =
            Math.Min(ranks.Negatives / negativesNoise, ranks.Positives / positivesNoise) / Math.Sqrt(Bins);
        var estimate = new NoisyEstimate(ranks.Auroc, samplingTerm, noiseVariance);
        return new NoisyAuroc(estimate, Math.Max(0, ranks.LargestError), signalToNoise);
    }

    private static ImmutableArray<double> ComputeEdges(double odds, int divisions)
    {
        var inner = Array.ConvertAll(Odds, factor => factor * odds / (factor * odds + 1));
        double[] ends = [0, .. inner, 1];
        var starts = ends.Zip(ends.Skip(1)).SelectMany(range => Enumerable.Range(0, divisions)
            .Select(part => range.First + (range.Second - range.First) * part / divisions));
        return [.. starts, 1];
    }
}

/// <summary>An AUROC from noisy counts.</summary>
/// <param name="Ties">The best order within the ranges would raise it by so much.</param>
/// <param name="SignalToNoise">The count of the less certain outcome, in standard deviations of its noise.</param>
internal sealed record NoisyAuroc(NoisyEstimate Estimate, double Ties, double SignalToNoise)
{
    /// <summary>Whether both outcomes stand out from the noise. Otherwise the AUROC could divide by 0.</summary>
    public bool ExceedsNoise => SignalToNoise >= 2;

    public double Value => Math.Clamp(Estimate.Value, 0, 1);

    /// <summary>It includes the noise, and reaches up to the best order of the ties.</summary>
    public Interval Interval
    {
        get
        {
            var (low, high) = Interval.Wald(Value, Estimate.StandardError);
            return new Interval(Math.Max(0, low), Math.Min(1, high + Ties));
        }
    }

    /// <summary>The mean of the classes. Their noise is independent, but they share their patients.</summary>
    public static NoisyAuroc Average(IReadOnlyList<NoisyAuroc> classes)
    {
        var samplingTerm = classes.Average(auroc => Math.Sqrt(auroc.Estimate.SamplingVariance));
        var noiseVariance = classes.Average(auroc => auroc.Estimate.NoiseVariance) / classes.Count;
        var mean = new NoisyEstimate(classes.Average(auroc => auroc.Value), samplingTerm * samplingTerm, noiseVariance);
        return new NoisyAuroc(mean, classes.Average(auroc => auroc.Ties), classes.Min(auroc => auroc.SignalToNoise));
    }
}
