using FedActors.Statistics.Inference;

namespace FedActors.Statistics.FormulaFits.Hospitals;

/// <summary>One estimate from the pooled patients, and the same from patients of one hospital at a time. See
/// Hospitals.md. Every platform gives the same answers.</summary>
internal sealed record Shift(double Pooled, double PooledError, double Within, double WithinError)
{
    // The usual change-in-estimate criterion. Source: Maldonado, Greenland, Am. J. Epidemiol. 1993;138:923.
    private const double ShareOfExposure = 0.1;

    // Hospitals always differ in their case mix, which must not take a trial's pooled estimates away.
    private const double ShareOfCovariate = 0.5;

    private const double ChanceDeviations = 2;

    /// <summary>The distance between both estimates, in standard errors of the pooled one.</summary>
    public double Errors => Distance / PooledError;

    /// <summary>Whether the lower precision within hospitals cannot explain the distance. Source: Hausman,
    /// Econometrica 1978;46:1251.</summary>
    public bool ExceedsChance => Distance * Distance
        > ChanceDeviations * ChanceDeviations * (WithinError * WithinError - PooledError * PooledError);

    private double Distance => Math.Abs(Within - Pooled);

    private double Share => Distance / Math.Max(Math.Abs(Within), Math.Abs(Pooled));

    private bool ChangesFinding => ReadFinding(Pooled, PooledError) != ReadFinding(Within, WithinError);

    /// <summary>Whether a reader would conclude something else from the two estimates.</summary>
    /// <param name="isExposure">Whether the job asks about this term, and does not merely adjust for it.</param>
    public bool ChangesConclusion(bool isExposure)
    {
        if (isExposure)
            return Errors > (ChangesFinding ? 1 : 2) && Share > ShareOfExposure;
        // Strata make every odds ratio more extreme. That alone is no other conclusion about a covariate.
        var isWeaker = Math.Abs(Within) < Math.Abs(Pooled);
        return (ChangesFinding || isWeaker) && Errors > 2 && Share > ShareOfCovariate;
    }

    // The sign of an interval that excludes 0, and otherwise 0.
    private static int ReadFinding(double estimate, double error) =>
        Math.Abs(estimate) > Interval.Z975 * error ? Math.Sign(estimate) : 0;
}
