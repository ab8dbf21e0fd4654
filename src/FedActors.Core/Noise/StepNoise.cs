using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Core.Faults;
using FedActors.Core.Privacy;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Core.Noise;

/// <summary>The noise of one step and its privacy cost for one patient: the number of releases, the noise multiplier
/// and the grid. Thread-safe. Keep the object: the first use calibrates the noise, which takes milliseconds.</summary>
/// <param name="privacy">The job's guarantee, with the step's own clip and sampling rate. It has no faults.</param>
/// <param name="dimension">The numbers in one release.</param>
/// <param name="weightCap">The largest public number of patients of one hospital.</param>
public sealed class StepNoise(PrivacyPlan privacy, int dimension, int weightCap)
{
    /// <summary>A hospital's true number of patients may be at most this many times its public number. Otherwise the
    /// bound does not cover rounding errors.</summary>
    public const int MostPatientsPerNominal = 16;

    // The limit of a hospital's public number in a sum of counts. A larger one needs more noise, because of rounding.
    private const int MostNominalPatients = 1 << 18;

    private readonly ConcurrentDictionary<int, Release> _byCohort = [];
    private StrongBox<double>? _multiplier;

    public PrivacyPlan Privacy => privacy;

    public int WeightCap => weightCap;

    /// <summary>The share of the job's epsilon and delta that all rounds of the step cost together, above 0 to 1.
    /// </summary>
    public double Share { get; init; } = 1;

    /// <summary>The rounds that repeat the step.</summary>
    public int Rounds { get; init; } = 1;

    /// <summary>The noisy sums in one round. Hospitals that share the noise release only one.</summary>
    public long SumsPerRound { get; init; } = 1;

    /// <summary>The bits of the ring in which hospitals send their noisy sum as whole numbers: 32 or 64. Null if each
    /// hospital adds all the noise itself, and sends something that follows from its sums.</summary>
    public int? RingBits { get; init; }

    /// <summary>The most rounds that may be charged: the planned ones, and spare ones for failed attempts.</summary>
    public long Releases => Rounds + (long)Math.Ceiling(Rounds * privacy.Spare);

    /// <summary>The job's noise multiplier. If the job gives epsilon instead, this is the smallest multiplier for which
    /// <see cref="RdpAccountant"/> stays within the step's share of it.</summary>
    /// <exception cref="FaultException">FA-6006: no noise reaches the epsilon.</exception>
    public double Multiplier => (_multiplier ??= new(Calibrate())).Value;

    /// <summary>How patients are drawn for a sum.</summary>
    public PoissonSampling Sampling => field ??= new PoissonSampling(privacy.SamplingRate);

    /// <summary>The noise of a <see cref="SumStep"/>.</summary>
    /// <param name="length">The numbers in an answer.</param>
    /// <param name="share">As <see cref="Share"/>.</param>
    /// <exception cref="FaultException">FA-6041: the job's mode does not clip single patients.</exception>
    public static StepNoise ForSum(JobContext job, int length, double share = 1)
    {
        if (job.Privacy.Mode == PrivacyMode.Hospital)
            throw new FaultException(new Fault(PrivacyFaults.ModeNeedsOtherSettings,
                "The node itself must clip each patient in a sum of counts.", "job.privacy.mode",
                "Set mode = patient-distributed."));

        var cap = Math.Max(job.Settings.SecureAggregation.WeightCap, MostNominalPatients);
        return new StepNoise(job.Privacy, Math.Max(1, length), cap) { Share = share, RingBits = 64 };
    }

    /// <summary>The standard deviation of an event's noise, divided by the most that one unit adds.</summary>
    public static double ReadMultiplier(DpEvent release) => release switch
    {
        DpEvent.SampledGaussian e => e.NoiseMultiplier,
        DpEvent.DeclaredGaussian e => e.NoiseMultiplier,
        DpEvent.DistributedDiscreteGaussian e => e.Sigma / e.L2,
        _ => throw new ArgumentOutOfRangeException(nameof(release), release, "Unknown kind of release."),
    };

    /// <summary>The most that the step releases if each sum has the whole noise. This leaves out the grid and the
    /// shares, which depend on the hospitals.</summary>
    /// <inheritdoc cref="Multiplier" path="/exception"/>
    public PrivacyTerms Price()
    {
        var release = new DpEvent.SampledGaussian(privacy.SamplingRate, Multiplier, SumsPerRound);
        return PrivacyTerms.Of(release, Releases, Share * privacy.Delta);
    }

    /// <summary>The most that the step releases in rounds with so many invited hospitals. A hospital charges its ledger
    /// with this.</summary>
    /// <exception cref="FaultException">FA-6006: no noise reaches the epsilon. FA-6050: a share of the noise is too
    /// small.</exception>
    /// <exception cref="ArgumentException">The ring has no room.</exception>
    public PrivacyTerms Price(int hospitals) => _byCohort.GetOrAdd(hospitals, PlanRelease).Terms;

    /// <summary>The grid on which a hospital releases its sums.</summary>
    /// <inheritdoc cref="Price(int)" path="/exception"/>
    public NoisyGrid ChooseGrid(int hospitals) => _byCohort.GetOrAdd(hospitals, PlanRelease).Grid;

    /// <summary>The code of a step with <see cref="RingBits"/>. Its sums are in units of the clip.</summary>
    /// <exception cref="ArgumentException">The ring has no room.</exception>
    public FixedPointCode ChooseCode(int hospitals)
    {
        var cap = privacy.Mode == PrivacyMode.Hospital ? 1 : weightCap;
        return new FixedPointCode(
            RingBits!.Value, hospitals, cap, range: 1, dimension, mostScaleBits: NoisyGrid.BitsFor(Multiplier));
    }

    /// <summary>Writes the noise into the view of an attempt. So all noise in one sum belongs to one plan.</summary>
    public CanonicalWriter WriteTo(CanonicalWriter writer, int hospitals)
    {
        writer.Int32((int)privacy.Mode);
        if (privacy.IsDistributed)
            writer.Double(ChooseGrid(hospitals).ShareSigma).Int32(privacy.HonestSharesOf(hospitals));
        return writer;
    }

    /// <summary>The room that one hospital's noise needs in a word of the ring.</summary>
    public double MeasureTail(int hospitals)
    {
        // The chance that a draw lies beyond 12 standard deviations is 10^-32.
        return privacy.IsDistributed ? Math.Ceiling(12 * ChooseGrid(hospitals).ShareSigma) : 0;
    }

    /// <summary>Epsilon at the job's delta after this many charged rounds, by the enforced accountant.</summary>
    public double ComputeEpsilon(int hospitals, long releases)
    {
        if (releases == 0)
            return 0;
        var release = Price(hospitals).Release;
        var all = release with { Steps = release.Steps * releases };
        return RdpAccountant.Integer.Compose(all).Spent(privacy.Delta).Epsilon;
    }

    /// <summary>The standard deviation of the noise in one number of a sum over so many hospitals, after the division
    /// by the sampling rate. In the units of the clip's numbers.</summary>
    public double ComputeDeviation(int hospitals)
    {
        var wholeNoises = (double)hospitals;
        if (privacy.IsDistributed)
        {
            var shares = Math.Max(hospitals, privacy.SurvivorsOf(hospitals));
            wholeNoises = (double)shares / privacy.HonestSharesOf(hospitals);
        }
        return Multiplier * privacy.Clip * Math.Sqrt(wholeNoises) / privacy.SamplingRate;
    }

    /// <summary>Why so many invited hospitals cannot add this noise; empty if they can. Each fault names a key of
    /// <c>job.privacy</c>.</summary>
    public IReadOnlyList<Fault> FindFaults(int hospitals)
    {
        List<Fault> faults = [.. privacy.FindFaults(), .. privacy.FindFaults(hospitals)];
        if (privacy.IsDistributed && (SumsPerRound != 1 || RingBits is null))
            faults.Add(new Fault(PrivacyFaults.ModeNeedsOtherSettings,
                $"Shared noise is proven for one gradient sum a round, not for {SumsPerRound} local steps.",
                "mode", "Set job.training.local-steps = 1, or mode = patient-local."));

        // Noise and grid can be computed only if there are no other faults.
        return faults.Count > 0 ? faults : CheckGrid(hospitals);
    }

    private ImmutableArray<Fault> CheckGrid(int hospitals)
    {
        const string Fix = "Set job.secure-aggregation.ring-bits = 64, or a smaller weight-cap.";
        try
        {
            if (privacy.IsDistributed && ChooseCode(hospitals).ToRing(MeasureTail(hospitals)).Overflows(hospitals))
                return [new Fault(InputFaults.NotAllowedTogether,
                    "The ring has no room for the noise of so many hospitals.", "noise-multiplier", Fix)];
            Price(hospitals);
            return [];
        }
        catch (FaultException e)
        {
            return e.Faults;
        }
        catch (ArgumentException)
        {
            return [new Fault(InputFaults.NotAllowedTogether, "The ring has no room for sums under this noise.",
                "noise-multiplier", Fix)];
        }
    }

    private double Calibrate()
    {
        if (privacy.NoiseMultiplier is { } given)
            return given;

        var steps = Math.Min(PrivacyRange.MostSteps, Releases * SumsPerRound);
        var epsilon = Share * privacy.Epsilon!.Value;
        var delta = Share * privacy.Delta;
        var least = Calibration.Noise(RdpAccountant.Integer, epsilon, delta, privacy.SamplingRate, steps);

        // A sum of shares differs slightly from a single draw. This covers the extra cost.
        return privacy.IsDistributed ? least.NoiseMultiplier * (1 + 1e-9) : least.NoiseMultiplier;
    }

    private Release PlanRelease(int hospitals)
    {
        var grid = CreateGrid(hospitals);
        var release = grid.Event(privacy.SamplingRate, SumsPerRound);
        return new Release(grid, PrivacyTerms.Of(release, Releases, Share * privacy.Delta));
    }

    private NoisyGrid CreateGrid(int hospitals)
    {
        // The true number of patients may be above the public one, but not above this limit.
        var mostUnits = (int)Math.Min(1L << 25, (long)MostPatientsPerNominal * weightCap);
        if (RingBits is null)
            return new NoisyGrid(dimension, privacy.Clip, Multiplier, 1, NoisyGrid.BitsFor(Multiplier), mostUnits);

        var units = privacy.Mode == PrivacyMode.Hospital ? 1 : mostUnits;
        var shares = privacy.IsDistributed ? privacy.HonestSharesOf(hospitals) : 1;
        return new NoisyGrid(dimension, privacy.Clip, Multiplier, shares, ChooseCode(hospitals).ScaleBits, units);
    }

    private sealed record Release(NoisyGrid Grid, PrivacyTerms Terms);
}
