using FedActors.Core.Privacy.Clipping;
using FedActors.Protocol.Faults;

namespace FedActors.Core.Privacy.Accounting;

/// <summary>
/// Describes a differentially private release. A ledger stores these events and an accountant computes epsilon from
/// them, so a better accountant can recompute it later. New kinds of event may be added, but existing ones never
/// change. The guarantee compares datasets that differ by one unit, meaning that all of one patient's records are added
/// or removed.
/// </summary>
public abstract record DpEvent
{
    private DpEvent() { }

    /// <summary>Number of releases with these parameters, at least 1.</summary>
    public abstract long Steps { get; init; }

    /// <summary>All parameters outside the accountants' range. Empty if there are none.</summary>
    public abstract IEnumerable<Fault> FindFaults();

    /// <summary>
    /// A sum of clipped contributions with Gaussian noise, as in a step of DP-SGD. Each unit takes part independently
    /// (Poisson sampling). At rate 1 this is the Gaussian mechanism. The noise can also be the discrete Gaussian on
    /// integers. Then only the integer orders of <see cref="RdpAccountant"/> are proven (see RdpAccountant.md).
    /// </summary>
    /// <param name="SamplingRate">Probability that a unit takes part in a step, in (0, 1].</param>
    /// <param name="NoiseMultiplier">Standard deviation of the noise divided by the clipping norm, above 0.</param>
    /// <param name="Steps">Number of steps, at least 1.</param>
    public sealed record SampledGaussian(double SamplingRate, double NoiseMultiplier, long Steps) : DpEvent
    {
        /// <inheritdoc/>
        public override IEnumerable<Fault> FindFaults() =>
        [
            .. PrivacyRange.CheckSamplingRate(SamplingRate),
            .. PrivacyRange.CheckNoiseMultiplier(NoiseMultiplier),
            .. PrivacyRange.CheckSteps(Steps),
        ];
    }

    /// <summary>
    /// As <see cref="SampledGaussian"/>, but a hospital's own training program clipped and added the noise. Nobody
    /// checked this. Only ledgers of version 1.0 hold this event. Their outputs must say <see cref="Caveat"/>.
    /// </summary>
    /// <inheritdoc cref="SampledGaussian" path="/param"/>
    public sealed record DeclaredGaussian(double SamplingRate, double NoiseMultiplier, long Steps) : DpEvent
    {
        /// <summary>The note that is shown beside the cost.</summary>
        public const string Caveat = "declared by the trainer, not enforced";

        /// <summary>The same release, as accountants know it.</summary>
        public SampledGaussian AsSampledGaussian => new(SamplingRate, NoiseMultiplier, Steps);

        /// <inheritdoc/>
        public override IEnumerable<Fault> FindFaults() => AsSampledGaussian.FindFaults();
    }

    /// <summary>
    /// A secure sum of integer vectors. Each of several parties added a share of discrete Gaussian noise. All lengths
    /// are in grid units, after rounding to the grid (<see cref="GridSensitivity"/>).
    /// </summary>
    /// <param name="SamplingRate">In (0, 1].</param>
    /// <param name="L2">Largest Euclidean norm by which one unit changes the sum, above 0.</param>
    /// <param name="L1">Largest sum of absolute coordinates by which one unit changes the sum, at least
    /// <paramref name="L2"/>.</param>
    /// <param name="Sigma">sqrt(Shares) times the parameter sigma of one share, above 0.</param>
    /// <param name="Shares">Number of honest parties whose noise is in the sum, at least 1.</param>
    /// <param name="Dimension">Number of coordinates, at least 1.</param>
    /// <param name="Steps">Number of steps, at least 1.</param>
    public sealed record DistributedDiscreteGaussian(
        double SamplingRate, double L2, double L1, double Sigma, int Shares, int Dimension, long Steps) : DpEvent
    {
        /// <summary>
        /// tau: the largest difference between the sum of the shares and one discrete Gaussian. It is measured as the
        /// largest absolute log ratio of their probabilities on one coordinate.
        /// </summary>
        public double Inflation
        {
            get
            {
                var shareVariance = Sigma * Sigma / Shares;
                var sum = 0.0;
                for (var k = 1; k < Shares; k++)
                    sum += Math.Exp(-2 * Math.PI * Math.PI * shareVariance * k / (k + 1.0));
                return 10 * sum;
            }
        }

        /// <inheritdoc/>
        public override IEnumerable<Fault> FindFaults() =>
        [
            .. PrivacyRange.CheckSamplingRate(SamplingRate),
            .. PrivacyRange.CheckNoiseMultiplier(Sigma / L2),
            .. PrivacyRange.CheckSteps(Steps),
            .. PrivacyRange.CheckCount(Shares, "shares"),
            .. PrivacyRange.CheckCount(Dimension, "dimension"),
            .. PrivacyRange.CheckNorms(L1, L2),
        ];
    }
}
