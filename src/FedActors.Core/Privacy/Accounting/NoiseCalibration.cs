//  Calibration
//      Finds the smallest noise that meets a privacy target.
//  Source:   epsilon falls with the noise (post-processing). So a bracket is enough, and Chandrupatla's method narrows
//            it.
//  Error:    the accountant has checked the answer itself, and it meets the target. Noise that is smaller by a relative
//            1e-9 does not.
//  Repeats:  hospitals must find equal bits, but the accountant's last bits depend on the platform. So the answer lies
//            on a grid. Two platforms disagree only if the root is within their rounding errors of a grid point.

using FedActors.Core.Faults;
using FedActors.Core.Numerics;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;

namespace FedActors.Core.Privacy.Accounting;

/// <summary>
/// Calibrates the noise of <see cref="DpEvent.SampledGaussian"/> to a privacy target. Events that the accountant
/// already contains count against the target.
/// </summary>
internal static class NoiseCalibration
{
    private const int GridBits = 30;

    /// <summary>The smallest noise multiplier, at least <see cref="PrivacyRange.MinNoiseMultiplier"/>, and its
    /// epsilon.
    /// </summary>
    /// <exception cref="FaultException">An argument is out of range, or no noise meets the target.</exception>
    public static (double NoiseMultiplier, PrivacySpent Spent) FindNoiseMultiplier(
        RdpAccountant accountant, double epsilon, double delta, double rate, long steps)
    {
        PrivacyRange.Require([.. PrivacyRange.CheckEpsilon(epsilon), .. PrivacyRange.CheckDelta(delta),
            .. PrivacyRange.CheckSamplingRate(rate), .. PrivacyRange.CheckSteps(steps)]);
        PrivacySpent Spent(double noise) =>
            accountant.Compose(new DpEvent.SampledGaussian(rate, noise, steps)).ComputeSpent(delta);
        bool Meets(double noise) => Spent(noise).Epsilon <= epsilon;

        var enough = 1.0;
        while (!Meets(enough))
            if ((enough *= 2) > PrivacyRange.MaxNoiseMultiplier)
                throw new FaultException(new Fault(PrivacyFaults.BudgetOutOfReach,
                    $"No noise meets epsilon = {NumberText.Of(epsilon)} at delta = {NumberText.Of(delta)}.",
                    "epsilon", "Raise epsilon or delta, or use fewer steps."));
        var min = PrivacyRange.MinNoiseMultiplier;
        while (enough > min && Meets(Math.Max(min, enough / 2)))
            enough = Math.Max(min, enough / 2);
        if (enough == min)
            return (min, Spent(min));

        var root = BracketedRoot.FindNonPositive(
            noise => Spent(noise).Epsilon - epsilon, Math.Max(min, enough / 2), enough, 1e-9);
        var spacing = Math.ScaleB(1, Math.ILogB(root) - GridBits);
        var found = Math.Floor(root / spacing) * spacing;
        while (found > min && Meets(found))
            found -= spacing;
        found += spacing;
        while (!Meets(found))
            found += spacing;
        return (found, Spent(found));
    }
}
