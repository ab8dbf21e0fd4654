//  The privacy budget of one job
//      The budget is cut into equal parts. Each sum takes whole parts, and a sum with more parts has less noise. The
//      ledger grants all parts before the first sum, and charges each sum with its parts.
//  Proof:    NoiseBudget.md

using System.Runtime.CompilerServices;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;

namespace FedActors.Core.Noise;

/// <summary>
/// The total privacy budget of a differentially private job, covering everything that it may release. Has value
/// equality.
/// </summary>
/// <param name="Privacy">The job's guarantee. It has no faults.</param>
public sealed record NoiseBudget(PrivacyPlan Privacy)
{
    // The calibration takes milliseconds. A field would survive a copy by 'with'.
    private static readonly ConditionalWeakTable<NoiseBudget, PrivacyTerms> Calibrated = [];

    /// <summary>The parts that the job's sums may take if no attempt fails.</summary>
    public int Parts { get; init; } = 1;

    /// <summary>The most parts that one sum takes.</summary>
    public int MostCostlySum { get; init; } = 1;

    /// <summary>One part pays for this many sums at the job's sampling rate.</summary>
    public long SumsPerPart { get; init; } = 1;

    /// <summary>The parts that pay for failed attempts. Unless the job wants none, they suffice to repeat any one sum.
    /// </summary>
    public long Reserve => Privacy.Spare == 0 ? 0 : Math.Max(MostCostlySum, (long)Math.Ceiling(Parts * Privacy.Spare));

    /// <summary>The most parts that a ledger charges.</summary>
    public long Releases => Parts + Reserve;

    /// <summary>What a ledger grants.</summary>
    /// <exception cref="FaultException">FA-6006: no noise reaches the epsilon.</exception>
    public PrivacyTerms Terms => Calibrated.GetValue(this, budget => budget.Calibrate());

    /// <summary>The noise multiplier of one part. If the job gives epsilon, this is the smallest multiplier for which
    /// <see cref="RdpAccountant"/> stays within it.</summary>
    /// <inheritdoc cref="Terms" path="/exception"/>
    public double Multiplier => ((DpEvent.SampledGaussian)Terms.Release).NoiseMultiplier;

    /// <summary>Epsilon at the job's delta after this many charged parts, by the enforced accountant.</summary>
    public double ComputeEpsilon(long parts)
    {
        if (parts == 0)
            return 0;
        var charged = Terms.Release with { Steps = SumsPerPart * Math.Min(parts, Releases) };
        return RdpAccountant.Integer.Compose(charged).ComputeSpent(Privacy.Delta).Epsilon;
    }

    private PrivacyTerms Calibrate()
    {
        var multiplier = Privacy.NoiseMultiplier ?? FindMinMultiplier(Privacy.Epsilon!.Value);
        var part = new DpEvent.SampledGaussian(Privacy.SamplingRate, multiplier, SumsPerPart);
        return PrivacyTerms.Of(part, Releases, Privacy.Delta);
    }

    private double FindMinMultiplier(double epsilon)
    {
        var sums = Math.Min(PrivacyRange.MaxSteps, Releases * SumsPerPart);
        var min = NoiseCalibration.FindNoiseMultiplier(
            RdpAccountant.Integer, epsilon, Privacy.Delta, Privacy.SamplingRate, sums);
        return min.NoiseMultiplier;
    }
}
