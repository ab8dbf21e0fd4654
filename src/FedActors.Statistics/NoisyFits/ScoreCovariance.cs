using FedActors.Core.Numerics;

namespace FedActors.Statistics.NoisyFits;

/// <summary>How much the final score of a fit varies, by sampling and by everything that privacy adds.</summary>
internal sealed class ScoreCovariance
{
    // How far the dispersion may be from what was expected before the final sums, as a share of it. Only a long
    // tail can raise it much further.
    private const double PriorDeviation = 0.25, PriorDeviationOfTail = 2;

    // So much of the gap between meat and information may be noise, as a share of the noise's edge.
    private const double ExcessByChance = 0.6, ShortfallByChance = 1.2;

    // The bias from clipping the hidden end of a long tail is of the size of the noise, and more for a rate.
    private const double MaxTailAllowance = 1, MaxTailAllowanceOfRate = 6, FactorOfRate = 1.5;

    // The same for the tail of an outcome, which reaches every slope.
    private const double OutcomeTailAllowance = 0.5;

    // The same for each limit that a coordinate has gained for its unlikely survivors.
    private const double AllowancePerStretch = 2, MaxSurvivorAllowance = 4;

    /// <param name="step">From the point of the sums to the estimate.</param>
    /// <param name="hasLostTerms">Whether that step removes terms, which then add to the residuals.</param>
    public ScoreCovariance(
        CurrentFit fit, NoisyDerivatives found, NewtonSystem system, double[] step, bool hasLostTerms)
    {
        var information = system.GetInformation();
        Dispersion = EstimateDispersion(fit, found);

        // The measured meat is too noisy to stand alone, so only its clear departures from the model count.
        var gap = found.Meat.Value.Add(found.Information.Value.Multiply(-Dispersion));
        var departure = gap.Apply(value => value > 0
            ? Math.Max(0, value - ExcessByChance * found.Meat.Edge)
            : Math.Min(0, value + ShortfallByChance * found.Meat.Edge));
        var ofLostTerms = hasLostTerms ? step.SquaredLength : 0;
        Sampling = information.Multiply(Dispersion + ofLostTerms).Add(departure)
            .Apply(value => Math.Max(value, 0.01 * Dispersion * system.Edge));

        var ofStep = found.Information.Noise * found.Information.Noise * step.SquaredLength / 2;
        var ofScore = system.Noise.Multiply(fit.HasLopsidedOutcome ? 1 + OutcomeTailAllowance : 1);
        var noise = AllowForTails(fit, found, ofScore.AddToDiagonal(ofStep));
        Noise = AddPropensityNoise(fit, found, AllowForSurvivors(fit, found, noise));
    }

    /// <summary>The usual ratio of the meat to the information.</summary>
    public double Dispersion { get; }

    public SymmetricMatrix Sampling { get; }

    public SymmetricMatrix Noise { get; }

    private static double EstimateDispersion(CurrentFit fit, NoisyDerivatives found)
    {
        var information = Math.Max(found.Information.Value.Trace, found.Information.Edge);
        var expected = fit.Progress.Deviation * fit.Progress.Deviation;
        var measured = Math.Max(found.Meat.Value.Trace / information, fit.Model.HasDispersion ? expected / 2 : 1);
        var prior = fit.HasLopsidedOutcome && measured > expected ? PriorDeviationOfTail : PriorDeviation;
        var noise = found.Meat.Noise * Math.Sqrt(fit.Model.Size) / information / (prior * expected);
        return expected + (measured - expected) / (1 + noise * noise);
    }

    // The same patients are often extreme in several columns, and their biases then add up in the other slopes.
    private static SymmetricMatrix AllowForTails(CurrentFit fit, NoisyDerivatives found, SymmetricMatrix noise)
    {
        if (fit.LongTails.Length == 0)
            return noise;
        var (most, factor) = fit.Family.IsLogLinear ? (MaxTailAllowanceOfRate, FactorOfRate) : (MaxTailAllowance, 1);
        var biases = Array.ConvertAll(fit.LongTails, parameter =>
        {
            var allowance = Math.Min(most, factor * fit.MeasureReach(parameter) / CurrentFit.MaxReach);
            var axis = fit.Coordinates.Axes[parameter];
            return axis.Times(found.ScoreNoise[parameter] * Math.Sqrt(allowance / axis.SquaredLength));
        });
        noise = noise.AddOuter(biases.Aggregate((sum, next) => sum.Plus(next)), 1);
        return biases.Aggregate(noise, (sum, bias) => sum.AddOuter(bias, 1 - 1.0 / biases.Length));
    }

    private static SymmetricMatrix AllowForSurvivors(CurrentFit fit, NoisyDerivatives found, SymmetricMatrix noise)
    {
        if (fit.Progress.Stretches is [])
            return noise;
        var variances = fit.Progress.Stretches.Zip(found.ScoreNoise, (stretch, deviation) =>
            Math.Min(MaxSurvivorAllowance, AllowancePerStretch * (stretch - 1)) * deviation * deviation);
        return noise.Add(SymmetricMatrix.FromDiagonal([.. variances]));
    }

    // What the correction has left of the score's derivative still passes on the propensity model's noise.
    private static SymmetricMatrix AddPropensityNoise(CurrentFit fit, NoisyDerivatives found, SymmetricMatrix noise)
    {
        if (fit.Propensity is not { } propensity)
            return noise;

        // Only overlap weights have a bound. The others have a long tail of their own.
        if (!fit.Model.Propensity!.FavoursUntreated)
            noise = noise.Multiply(1 + MaxTailAllowance);
        var variance = new NoisyCoefficients(propensity).PointNoise;
        return found.Cross.Aggregate(noise, (sum, derivative) => sum.AddOuter(derivative, variance));
    }
}
