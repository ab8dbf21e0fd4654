//  The coefficients of a regression with differential privacy, and the rule that hides them
//      The variance is the sandwich inverse (meat + noise) inverse. The rule reads only noisy sums:
//      - Doubt is the information's noise over the information, in the directions that a coefficient needs.
//      - Wobble is the noise in a usual linear predictor.
//      - Drift is the mean square of the last step, in standard errors.
//  Source:   White, Econometrica 1982;50:1. The limits come from simulations: see docs/research/private-statistics.md.

using FedActors.Core.Numerics;
using FedActors.Core.Steps;
using FedActors.Statistics.NoisySums;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Coefficients count from 0: the first intercept, each other one less the first, and then the slopes in the
/// units of their columns.</summary>
internal sealed class NoisyCoefficients
{
    private const double MaxUncertainty = 0.5;
    private const double MaxInstability = 1;
    private const double MaxDrift = 4;

    // So much of an excess of the meat may be noise, as a share of the noise's edge.
    private const double ExcessByChance = 0.25;

    private readonly double[] _values;
    private readonly double[] _concerns;

    // How each coefficient follows the score, and the two parts of the score's variance.
    private readonly double[][] _influences;
    private readonly SymmetricMatrix _scoreCovariance;
    private readonly double _noiseVariance;

    /// <param name="state">After all sums of the model.</param>
    public NoisyCoefficients(NoisyModel model, AnalysisState state)
    {
        var (_, counts, scales) = state.Find<ColumnLocationScales>()!;
        var whitening = state.Find<Whitening>()!;
        var measured = state.Find<AveragedDerivatives>()!;
        var found = measured.Mean;
        var inverse = measured.Invert();
        var step = measured.FindStep();

        _scoreCovariance = EstimateMeat(found, hasDispersion: model.Family.OutcomeRange is not null);
        var stepVariance = found.Information.Noise * found.Information.Noise * DeterministicSum.Dot(step, step) / 2;
        _noiseVariance = found.ScoreNoise * found.ScoreNoise + stepVariance;

        var axes = whitening.InvertSqrtInformation();
        double[][] contrasts = [.. Enumerable.Range(0, model.Size).Select(k => Unscale(model, scales, k))];
        _values = Array.ConvertAll(contrasts, contrast => DeterministicSum.Dot(contrast, whitening.Point));
        _influences = Array.ConvertAll(contrasts, contrast => inverse.Multiply(axes.Multiply(contrast)));
        var edge = found.Information.Edge;
        _concerns =
            Array.ConvertAll(_influences, item => edge * ComputeNorm(inverse.Multiply(item)) / ComputeNorm(item));

        var weighted = _scoreCovariance.AddToDiagonal(_noiseVariance).Apply(value => 1 / value).Multiply(found.Score);
        var drift = DeterministicSum.Dot(found.Score, weighted) / model.Size;
        var instability = found.ScoreNoise * Math.Sqrt(model.Size / counts.Variance) / counts.Patients;
        Refusal = FindRefusal(model.Family.IsLinear ? 0 : instability, drift);
        UnresolvedNumbers = [.. model.Numbers.Where(k => !(_concerns[k] <= MaxUncertainty))];
    }

    /// <summary>Why no coefficient is shown, in a sentence; null if each one decides for itself.</summary>
    public string? Refusal { get; }

    /// <summary>The numbers whose slope the noise outweighs. The fit has not adjusted for them, so they hide all
    /// coefficients. An unresolved indicator is rare, so it hardly moves the others.</summary>
    public int[] UnresolvedNumbers { get; }

    public bool IsShown(int coefficient) =>
        Refusal is null && UnresolvedNumbers.Length == 0 && _concerns[coefficient] <= MaxUncertainty;

    public NoisyEstimate Read(int coefficient)
    {
        var influence = _influences[coefficient];
        var samplingVariance = DeterministicSum.Dot(influence, _scoreCovariance.Multiply(influence));
        return new NoisyEstimate(
            _values[coefficient], samplingVariance, _noiseVariance * DeterministicSum.Dot(influence, influence));
    }

    public double ReadCovariance(int first, int second) =>
        DeterministicSum.Dot(
            _influences[first], _scoreCovariance.AddToDiagonal(_noiseVariance).Multiply(_influences[second]));

    // The variance of the score. The measured meat is too noisy to stand alone, so it can only raise the model's own.
    private static SymmetricMatrix EstimateMeat(NoisyDerivatives found, bool hasDispersion)
    {
        var modelBasedMeat = found.Information.Value.Apply(value => Math.Max(0, value));
        if (hasDispersion && modelBasedMeat.Trace > 0)
            modelBasedMeat = modelBasedMeat.Multiply(Math.Max(0, found.Meat.Value.Trace) / modelBasedMeat.Trace);
        var excess = found.Meat.Value.Add(modelBasedMeat.Multiply(-1));
        return modelBasedMeat.Add(excess.Apply(value => Math.Max(0, value - ExcessByChance * found.Meat.Edge)));
    }

    private static double ComputeNorm(double[] vector) => Math.Sqrt(DeterministicSum.Dot(vector, vector));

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

    private string? FindRefusal(double instability, double drift)
    {
        var sorted = _concerns.Order().ToList();
        var median = (sorted[(sorted.Count - 1) / 2] + sorted[sorted.Count / 2]) / 2;
        if (!(instability <= MaxInstability))
            return "The noise moves the predictions too far.";
        if (!(median <= MaxUncertainty))
            return "The noise outweighs what the data say about most coefficients.";
        return drift <= MaxDrift ? null : "The fit did not converge within its sums.";
    }
}
