//  The coefficients of a regression with noise, and the rule that hides them
//      The variance is inverse (dispersion * meat + noise) inverse. The rule reads only noisy sums:
//      - Doubt is the information's noise over the information, in the directions that a coefficient needs.
//      - Wobble is the noise in a usual linear predictor.
//      - Drift is the mean square of the last step, in standard errors.
//  Source:   White, Econometrica 1982;50:1. The limits come from simulations with the International Stroke Trial.

using FedActors.Analyses.NoisySums;
using FedActors.Analyses.Numerics;
using FedActors.Core.Numerics;
using FedActors.Core.Steps;

namespace FedActors.Analyses.NoisyFits;

/// <summary>Coefficients count from 0: the first intercept, each other one less the first, and then the slopes in the
/// units of their columns.</summary>
internal sealed class NoisyCoefficients
{
    private const double LargestDoubt = 0.5;
    private const double LargestWobble = 0.25;
    private const double LargestDrift = 4;

    private readonly double[] _values;
    private readonly double[] _doubts;

    // How each coefficient follows the score, and the two parts of the score's variance.
    private readonly double[][] _influences;
    private readonly SymmetricMatrix _ofSampling;
    private readonly double _ofNoise;

    /// <param name="state">After all sums of the model.</param>
    public NoisyCoefficients(NoisyModel model, State state)
    {
        var (census, scales, _, _) = state.Find<Located>()!;
        var frame = state.Find<Frame>()!;
        var measured = state.Find<Measured>()!;
        var found = measured.Mean;
        var inverse = measured.Invert();
        var step = measured.FindStep();

        var meat = found.Meat.Apply(value => Math.Max(0, value));
        var hasDispersion = model.Family.HasDispersion && meat.Trace > 0;
        _ofSampling = hasDispersion ? meat.Multiply(Math.Max(0, found.Residuals) / meat.Trace) : meat;
        var ofStep = found.InformationNoise * found.InformationNoise * EightLanes.Dot(step, step) / 2;
        _ofNoise = found.ScoreNoise * found.ScoreNoise + ofStep;

        var axes = frame.FindAxes();
        double[][] contrasts = [.. Enumerable.Range(0, model.Size).Select(k => Unscale(model, scales, k))];
        _values = Array.ConvertAll(contrasts, contrast => EightLanes.Dot(contrast, frame.Point));
        _influences = Array.ConvertAll(contrasts, contrast => inverse.Multiply(axes.Multiply(contrast)));
        _doubts = Array.ConvertAll(_influences, one => found.Edge * Measure(inverse.Multiply(one)) / Measure(one));

        var weighted = _ofSampling.AddToDiagonal(_ofNoise).Apply(value => 1 / value).Multiply(found.Score);
        var drift = EightLanes.Dot(found.Score, weighted) / model.Size;
        var wobble = found.ScoreNoise * Math.Sqrt(model.Size / census.Variance) / census.Patients;
        Objection = FindObjection(model.Family.IsLinear ? 0 : wobble, drift);
        UnresolvedNumbers = [.. model.Numbers.Where(k => !(_doubts[k] <= LargestDoubt))];
        MeanWeight = found.Meat.Trace / found.Information.Trace;
    }

    /// <summary>Why no coefficient is shown, in a sentence; null if each one decides for itself.</summary>
    public string? Objection { get; }

    /// <summary>The numbers whose slope the noise outweighs. The fit has not adjusted for them, so they hide all
    /// coefficients. An unresolved indicator is rare, so it hardly moves the others.</summary>
    public int[] UnresolvedNumbers { get; }

    /// <summary>Of the patients, each counted by her information. It is about 1 if the limits bind nobody.</summary>
    public double MeanWeight { get; }

    public bool IsShown(int coefficient) =>
        Objection is null && UnresolvedNumbers.Length == 0 && _doubts[coefficient] <= LargestDoubt;

    public NoisyEstimate Read(int coefficient)
    {
        var influence = _influences[coefficient];
        var ofSampling = EightLanes.Dot(influence, _ofSampling.Multiply(influence));
        return new NoisyEstimate(_values[coefficient], ofSampling, _ofNoise * EightLanes.Dot(influence, influence));
    }

    public double ReadCovariance(int first, int second) =>
        EightLanes.Dot(_influences[first], _ofSampling.AddToDiagonal(_ofNoise).Multiply(_influences[second]));

    private static double Measure(double[] vector) => Math.Sqrt(EightLanes.Dot(vector, vector));

    // The weights with which the parameters give a coefficient.
    private static double[] Unscale(NoisyModel model, ColumnScale[] scales, int coefficient)
    {
        var intercepts = model.Family.Intercepts;
        var contrast = new double[model.Size];
        contrast[coefficient] = coefficient < intercepts ? 1 : 1 / scales[coefficient - intercepts].Scale;
        if (coefficient > 0 && coefficient < intercepts)
            contrast[0] = -1;
        if (coefficient > 0)
            return contrast;
        for (var k = 0; k < model.Columns.Length; k++)
            contrast[intercepts + k] = -scales[k].Centre / scales[k].Scale;
        return contrast;
    }

    private string? FindObjection(double wobble, double drift)
    {
        var sorted = _doubts.Order().ToList();
        var median = (sorted[(sorted.Count - 1) / 2] + sorted[sorted.Count / 2]) / 2;
        if (!(wobble <= LargestWobble))
            return "The noise moves the predictions too far.";
        if (!(median <= LargestDoubt))
            return "The noise outweighs what the patients say about most coefficients.";
        return drift <= LargestDrift ? null : "The fit has not settled within its sums.";
    }
}
