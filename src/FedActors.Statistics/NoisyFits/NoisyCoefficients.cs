//  The coefficients of a regression with noise, and the rule that hides them
//      The variance is the sandwich inverse (meat + noise) inverse. The rule reads only noisy sums:
//      - Doubt is the information's noise over the information, in the directions that a coefficient needs.
//      - Wobble is the noise in a usual linear predictor.
//      - Drift is the mean square of the last step, in standard errors.
//  Source:   White, Econometrica 1982;50:1. The limits come from simulations: see docs/noise.md.

using FedActors.Core.Numerics;
using FedActors.Core.Steps;
using FedActors.Statistics.NoisySums;
using FedActors.Statistics.Numerics;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Coefficients count from 0: the first intercept, each other one less the first, and then the slopes in the
/// units of their columns.</summary>
internal sealed class NoisyCoefficients
{
    private const double LargestDoubt = 0.5;
    private const double LargestWobble = 1;
    private const double LargestDrift = 4;

    // So much of an excess of the meat may be noise, as a share of the noise's edge.
    private const double ExcessByChance = 0.25;

    private readonly double[] _values;
    private readonly double[] _doubts;

    // How each coefficient follows the score, and the two parts of the score's variance.
    private readonly double[][] _influences;
    private readonly SymmetricMatrix _ofSampling;
    private readonly double _ofNoise;

    /// <param name="state">After all sums of the model.</param>
    public NoisyCoefficients(NoisyModel model, State state)
    {
        var (_, census, scales) = state.Find<Located>()!;
        var frame = state.Find<Frame>()!;
        var measured = state.Find<Measured>()!;
        var found = measured.Mean;
        var inverse = measured.Invert();
        var step = measured.FindStep();

        _ofSampling = EstimateMeat(found, hasDispersion: model.Family.Outcomes is not null);
        var ofStep = found.Information.Noise * found.Information.Noise * EightLanes.Dot(step, step) / 2;
        _ofNoise = found.ScoreNoise * found.ScoreNoise + ofStep;

        var axes = frame.FindAxes();
        double[][] contrasts = [.. Enumerable.Range(0, model.Size).Select(k => Unscale(model, scales, k))];
        _values = Array.ConvertAll(contrasts, contrast => EightLanes.Dot(contrast, frame.Point));
        _influences = Array.ConvertAll(contrasts, contrast => inverse.Multiply(axes.Multiply(contrast)));
        var edge = found.Information.Edge;
        _doubts = Array.ConvertAll(_influences, one => edge * Measure(inverse.Multiply(one)) / Measure(one));

        var weighted = _ofSampling.AddToDiagonal(_ofNoise).Apply(value => 1 / value).Multiply(found.Score);
        var drift = EightLanes.Dot(found.Score, weighted) / model.Size;
        var wobble = found.ScoreNoise * Math.Sqrt(model.Size / census.Variance) / census.Patients;
        Objection = FindObjection(model.Family.IsLinear ? 0 : wobble, drift);
        UnresolvedNumbers = [.. model.Numbers.Where(k => !(_doubts[k] <= LargestDoubt))];
    }

    /// <summary>Why no coefficient is shown, in a sentence; null if each one decides for itself.</summary>
    public string? Objection { get; }

    /// <summary>The numbers whose slope the noise outweighs. The fit has not adjusted for them, so they hide all
    /// coefficients. An unresolved indicator is rare, so it hardly moves the others.</summary>
    public int[] UnresolvedNumbers { get; }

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

    // The variance of the score. The measured meat is too noisy to stand alone, so it can only raise the model's own.
    private static SymmetricMatrix EstimateMeat(NoisyDerivatives found, bool hasDispersion)
    {
        var ofModel = found.Information.Value.Apply(value => Math.Max(0, value));
        if (hasDispersion && ofModel.Trace > 0)
            ofModel = ofModel.Multiply(Math.Max(0, found.Meat.Value.Trace) / ofModel.Trace);
        var excess = found.Meat.Value.Add(ofModel.Multiply(-1));
        return ofModel.Add(excess.Apply(value => Math.Max(0, value - ExcessByChance * found.Meat.Edge)));
    }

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
