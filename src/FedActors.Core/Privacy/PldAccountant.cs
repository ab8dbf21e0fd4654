//  Privacy-loss accountant
//      Calculates the privacy-loss distribution of all steps by FFT, in both directions, and reads epsilon at delta.
//  Source:   privacy loss: Sommer, Meiser, Mohammadi, PETS 2019. Pessimistic discretisation ("connect the dots"):
//            Doroshenko, Ghazi, Kamath, Kumar, Manurangsi, PETS 2022. Composition by FFT: Koskela, Jälkö, Honkela,
//            AISTATS 2020. Exponential tilting, so that a small delta keeps its relative precision: Alghamdi et al.,
//            "The saddle-point method in differential privacy", ICML 2023.
//  Size:     2^12 to 2^18 grid points, the smallest grid that meets the target error.
//  Error:    never below the true epsilon. The errors of discretisation, truncation, wrap-around and FFT rounding each
//            have a bound, which is added to delta. The result is above the true epsilon by about 1e-4 + 5e-4 epsilon,
//            unless 2^18 points are too few for that.

using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Core.Privacy;

/// <summary>
/// The most precise accountant here for Poisson-sampled Gaussian releases. Reports show its epsilon next to the
/// enforced one. Immutable. The parameters of all events must be fixed before the first release. The noise counts as
/// continuous.
/// </summary>
public sealed class PldAccountant : IPrivacyAccountant
{
    private const int LeastLength = 1 << 12;
    private const int MostLength = 1 << 18;
    private const double AbsoluteAim = 1e-4;
    private const double RelativeAim = 5e-4;

    private readonly ImmutableSortedDictionary<(double Rate, double Noise), long> _steps;

    private PldAccountant(ImmutableSortedDictionary<(double Rate, double Noise), long> steps) => _steps = steps;

    /// <summary>The accountant before the first event.</summary>
    public static PldAccountant Empty { get; } =
        new(ImmutableSortedDictionary<(double Rate, double Noise), long>.Empty);

    /// <summary>Returns an accountant that also contains <paramref name="event"/>. Steps with the same rate and noise
    /// are stored as one count.</summary>
    /// <exception cref="FaultException">The event is out of range, or is not a
    /// <see cref="DpEvent.SampledGaussian"/>.</exception>
    public PldAccountant Compose(DpEvent @event)
    {
        PrivacyRange.Require(@event.Faults());
        if (@event is not DpEvent.SampledGaussian gaussian)
            throw new FaultException(new Fault(PrivacyFaults.EventNotAccounted,
                $"This accountant does not support {@event.GetType().Name}.",
                "", "Use the accountant rdp-integer."));
        var key = (gaussian.SamplingRate, gaussian.NoiseMultiplier);
        var steps = _steps.GetValueOrDefault(key) + gaussian.Steps;
        PrivacyRange.Require(PrivacyRange.Steps(steps));
        return new PldAccountant(_steps.SetItem(key, steps));
    }

    IPrivacyAccountant IPrivacyAccountant.Compose(DpEvent @event) => Compose(@event);

    /// <inheritdoc/>
    public PrivacySpent Spent(double delta)
    {
        PrivacyRange.Require(PrivacyRange.Delta(delta));
        if (_steps.IsEmpty)
            return new PrivacySpent(0, null);
        if (Mu is { } mu)
            return new PrivacySpent(AnalyticGaussian.Epsilon(mu, delta), null);
        if (Single is { } once)
            return new PrivacySpent(once.Epsilon(delta), null);

        var each = delta / Releases;
        var known = each < PrivacyRange.LeastDelta
            ? Renyi.Spent(delta).Epsilon
            : Math.Min(Renyi.Spent(delta).Epsilon, OneByOne(curve => curve.Epsilon(each)));
        return new PrivacySpent(
            Refined(known, value => AbsoluteAim + RelativeAim * value,
                (added, epsilon) => PrivacyLossComposition.Near(_steps, added, epsilon, delta),
                grid => grid.Epsilon(delta)),
            null);
    }

    /// <inheritdoc/>
    public double Delta(double epsilon)
    {
        if (!(epsilon >= 0))
            throw new ArgumentOutOfRangeException(nameof(epsilon), epsilon, "Epsilon must be at least 0.");
        if (_steps.IsEmpty)
            return 0;
        if (Mu is { } mu)
            return AnalyticGaussian.Delta(epsilon, mu);
        if (Single is { } once)
            return once.Delta(epsilon);
        var known = Math.Min(Renyi.Delta(epsilon), OneByOne(curve => curve.Delta(epsilon / Releases)));
        return Refined(known, value => RelativeAim * value,
            (added, delta) => PrivacyLossComposition.Near(_steps, added, epsilon, delta), grid => grid.Delta(epsilon));
    }

    private double Releases => _steps.Values.Sum(count => (double)count);

    /// <summary>Another bound on the same loss. It can be the lower one if no grid is fine enough.</summary>
    private RdpAccountant Renyi => _steps.Aggregate(RdpAccountant.Standard, (composed, step) =>
        composed.Compose(new DpEvent.SampledGaussian(step.Key.Rate, step.Key.Noise, step.Value)));

    /// <summary>A third bound: divides epsilon and delta among all releases and adds them up (basic
    /// composition).</summary>
    private double OneByOne(Func<SampledGaussianCurve, double> part) =>
        _steps.Sum(step => step.Value * part(new SampledGaussianCurve(step.Key.Rate, step.Key.Noise))) * (1 + 1e-12);

    /// <summary>
    /// The larger bound of the two directions. Each direction uses a finer and finer grid until the target error is met
    /// or the direction is clearly the lower one. Every grid gives a valid bound. Its error falls at least as fast as
    /// the spacing, so the last change shows the remaining error. Each new grid is placed around the last bound.
    /// </summary>
    private static double Refined(
        double known, Func<double, double> aim, Func<bool, double, PrivacyLossComposition> near,
        Func<PrivacyLossGrid, double> bound)
    {
        var largest = 0.0;
        foreach (var added in new[] { false, true })
        {
            var best = known;
            var before = double.PositiveInfinity;
            for (int length = LeastLength, finer = 2; best > largest && length <= MostLength; length *= finer)
            {
                var grid = near(added, best).OnGrid(length);
                var found = bound(grid);
                best = Math.Min(best, found);
                var excess = Math.Max(grid.Excess, (before - found) / (finer - 1));
                if (excess <= aim(found))
                    break;
                finer = before < double.PositiveInfinity && excess > 4 * aim(found) ? 4 : 2;
                before = found;
            }
            largest = Math.Max(largest, best);
        }
        return largest;
    }

    private SampledGaussianCurve? Single =>
        _steps.Count == 1 && _steps.Values.Single() == 1
            ? new SampledGaussianCurve(_steps.Keys.Single().Rate, _steps.Keys.Single().Noise)
            : null;

    /// <summary>Without sampling, all releases together count as one Gaussian release, whose exact curve is
    /// known.</summary>
    private double? Mu => _steps.Keys.All(key => key.Rate == 1)
        ? Math.Sqrt(_steps.Sum(pair => pair.Value / (pair.Key.Noise * pair.Key.Noise))) * (1 + 1e-15)
        : null;
}
