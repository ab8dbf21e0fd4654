using System.Collections.Concurrent;
using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Privacy.Sampling;
using FedActors.Core.Quantization;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Core.Noise;

/// <summary>
/// The noise parameters for one step: its share of the job's privacy budget, its noise multiplier and its quantization
/// grid. Thread-safe. See NoiseBudget.md.
/// </summary>
/// <param name="length">The number of coordinates in a patient's vector.</param>
/// <param name="weightCap">The largest public number of patients of one hospital.</param>
public sealed class StepNoise(NoiseBudget budget, int length, int weightCap)
{
    /// <summary>A hospital's true number of patients may be at most this many times its public number. Otherwise the
    /// bound does not cover rounding errors.</summary>
    public const int MaxPatientsPerNominal = 16;

    /// <summary>The value of <see cref="RingBits"/> that leaves them to <see cref="ChooseRingBits"/>.</summary>
    public const int AutoRingBits = 0;

    // The share by which the coarser grid of a 32-bit ring may raise the noise.
    private const double MaxRoundingNoise = 0.03;

    // The chance that a draw lies beyond 12 standard deviations is 10^-32.
    private const int TailDeviations = 12;

    // The limit of a hospital's public number in a sum of counts. A larger one needs more noise, because of rounding.
    private const int MaxNominalPatients = 1 << 18;

    // Covers the rounding of a square root, and the small difference between shares of noise and one draw.
    private const double Margin = 1 + 1e-9;

    private readonly ConcurrentDictionary<int, QuantizationGrid> _gridsByHospitalCount = [];

    public NoiseBudget Budget => budget;

    /// <summary>The job's guarantee, with the step's own clip and sampling rate.</summary>
    public PrivacyPlan Privacy { get; private init; } = budget.Privacy;

    /// <summary>The number of coordinates in one release. The last one counts the dropped patients.</summary>
    public int Dimension => length + 1;

    public int WeightCap => weightCap;

    /// <summary>The parts of the budget that one round takes. A round with sampling takes one.</summary>
    public int Parts { get; init; } = 1;

    /// <summary>The rounds that repeat the step.</summary>
    public int Rounds { get; init; } = 1;

    /// <summary>The noisy sums in one round. Hospitals that share the noise release only one.</summary>
    public long SumsPerRound { get; private init; } = budget.SumsPerPart;

    /// <summary>The bits of the ring in which hospitals send their noisy sum as integers: 32, 64 or
    /// <see cref="AutoRingBits"/>. Null if each hospital adds all the noise itself, and sends something that follows
    /// from its sums.</summary>
    public int? RingBits { get; init; }

    /// <summary>The standard deviation of the whole noise, divided by the clip.</summary>
    /// <inheritdoc cref="NoiseBudget.Terms" path="/exception"/>
    public double Multiplier
    {
        get
        {
            var sums = (double)Parts * budget.SumsPerPart / SumsPerRound;
            var samplingRatio = Privacy.SamplingRate / budget.Privacy.SamplingRate;
            var isOnePart = sums == 1 && samplingRatio == 1 && !Privacy.IsDistributed;
            return isOnePart ? budget.Multiplier : Margin * budget.Multiplier * samplingRatio / Math.Sqrt(sums);
        }
    }

    /// <summary>How patients are drawn for a sum.</summary>
    public PoissonSampling Sampling => field ??= new PoissonSampling(Privacy.SamplingRate);

    /// <summary>The noise of a job's only sum. It has the job's clip and sampling rate.</summary>
    /// <param name="length">The numbers in an answer.</param>
    public static StepNoise ForOnlySum(JobContext job, int length) =>
        new(new NoiseBudget(job.Privacy), Math.Max(1, length), GetWeightCapForSums(job)) { RingBits = 64 };

    /// <summary>The noise of one of a job's sums. All patients take part, and the clip is 1.</summary>
    /// <param name="parts">1 to <see cref="NoiseBudget.MostCostlySum"/>.</param>
    /// <inheritdoc cref="ForOnlySum"/>
    public static StepNoise ForSum(JobContext job, NoiseBudget budget, int length, int parts, int rounds = 1) =>
        CreateFullBatch(budget, length, parts, rounds, GetWeightCapForSums(job), ringBits: 64);

    /// <summary>The same for a sum of gradients, which is long enough for the size of its words to matter.</summary>
    /// <inheritdoc cref="ForSum"/>
    public static StepNoise ForGradients(JobContext job, NoiseBudget budget, int length, int parts, int rounds = 1)
    {
        var plan = job.Settings.SecureAggregation;
        if (plan.RingBits != AutoRingBits || job.Patients == 0)
            return ForSum(job, budget, length, parts, rounds);

        // A lower cap leaves more bits for the grid. Only a hospital that the total has left out can exceed this one.
        var weightCap = (int)Math.Clamp(job.Patients, plan.WeightCap, GetWeightCapForSums(job));
        return CreateFullBatch(budget, length, parts, rounds, weightCap, AutoRingBits);
    }

    /// <summary>Whether the step's parts pay for it, and the budget's reserve can repeat it.</summary>
    public bool IsCovered() => Parts >= 1 && Parts <= budget.MostCostlySum && (Parts == 1 || Privacy.SamplingRate == 1);

    /// <summary>The grid on which a hospital releases its sums, if so many hospitals are invited.</summary>
    /// <exception cref="FaultException">FA-6006: no noise reaches the epsilon. FA-6050: a share of the noise is too
    /// small.</exception>
    /// <exception cref="ArgumentException">The ring has no room.</exception>
    public QuantizationGrid ChooseGrid(int hospitals) => _gridsByHospitalCount.GetOrAdd(hospitals, CreateGrid);

    /// <summary>The bits of a step with <see cref="RingBits"/>. If the job leaves them open, they are 32 if that adds
    /// less than 3% of noise and the noise fits. They follow from public numbers, and not from the step's parts.
    /// </summary>
    /// <inheritdoc cref="NoiseBudget.Terms" path="/exception"/>
    public int ChooseRingBits(int hospitals)
    {
        if (RingBits != AutoRingBits)
            return RingBits!.Value;

        // The clip in grid units. Rounding adds the root of the dimension to the sensitivity, which is a whole number.
        var scaleBits = FixedPointEncoding.ChooseScaleBits(32, hospitals, weightCap, range: 1);
        scaleBits = Math.Min(scaleBits, QuantizationGrid.MaxBits);
        var clip = Math.ScaleB(1, scaleBits);
        if (Math.Sqrt(Dimension) + 1 >= MaxRoundingNoise * clip)
            return 64;

        // A step with one part has the most noise. Its sensitivity is below 1.5 clips, whatever the cap.
        var shareOfOnePart = budget.Multiplier * clip / Math.Sqrt(CountShares(hospitals));
        var ring = new RingParameters(32, scaleBits, Range: 1, weightCap, TailDeviations * 1.5 * shareOfOnePart);
        var smallestShare = shareOfOnePart / Math.Sqrt(budget.MostCostlySum);
        return ring.Overflows(hospitals) || smallestShare < QuantizationGrid.MinShare ? 64 : 32;
    }

    /// <summary>The fixed-point encoding of a step with <see cref="RingBits"/>. Its sums are in units of the
    /// clip.</summary>
    /// <exception cref="ArgumentException">The ring has no room.</exception>
    public FixedPointEncoding CreateEncoding(int hospitals) =>
        new(ChooseRingBits(hospitals), hospitals, weightCap, range: 1, Dimension,
            maxScaleBits: QuantizationGrid.GetMaxBits(Multiplier));

    /// <summary>Writes the noise into the view of an attempt. So all noise in one sum belongs to one plan.</summary>
    public CanonicalWriter WriteTo(CanonicalWriter writer, int hospitals)
    {
        writer.Int32((int)Privacy.Mode);
        if (Privacy.IsDistributed)
            writer.Double(ChooseGrid(hospitals).ShareSigma).Int32(Privacy.CountHonestShares(hospitals));
        return writer;
    }

    /// <summary>The room that one hospital's noise needs in a word of the ring.</summary>
    public double GetNoiseHeadroom(int hospitals) =>
        RingBits is null ? 0 : Math.Ceiling(TailDeviations * ChooseGrid(hospitals).ShareSigma);

    /// <summary>The standard deviation of the noise in one number of a sum, after the division by the sampling rate. In
    /// the units of the clip's numbers.</summary>
    /// <param name="included">The hospitals in the sum; null for all that are invited.</param>
    public double ComputeDeviation(int invited, int? included = null)
    {
        double varianceFactor = included ?? invited;
        if (Privacy.IsDistributed)
            varianceFactor =
                Math.Max(varianceFactor, Privacy.CountSurvivors(invited)) / Privacy.CountHonestShares(invited);
        return Multiplier * Privacy.Clip * Math.Sqrt(varianceFactor) / Privacy.SamplingRate;
    }

    /// <summary>Why so many invited hospitals cannot add this noise; empty if they can. Each fault names a key of
    /// <c>job.privacy</c>.</summary>
    public IReadOnlyList<Fault> FindFaults(int hospitals)
    {
        List<Fault> faults = [.. Privacy.FindFaults(), .. Privacy.FindFaults(hospitals)];
        if (Privacy.IsDistributed && (SumsPerRound != 1 || RingBits is null))
            faults.Add(new Fault(PrivacyFaults.ModeNeedsOtherSettings,
                $"Shared noise is proven for one gradient sum per round, not for {SumsPerRound} local steps.",
                "mode", "Set job.training.local-steps = 1, or mode = patient-local."));

        // Noise and grid can be computed only if there are no other faults.
        return faults.Count > 0 ? faults : CheckGrid(hospitals);
    }

    private ImmutableArray<Fault> CheckGrid(int hospitals)
    {
        const string Fix = "Set job.secure-aggregation.ring-bits = 64, or a smaller weight-cap.";
        try
        {
            if (RingBits is not null
                && CreateEncoding(hospitals).ToRing(GetNoiseHeadroom(hospitals)).Overflows(hospitals))
                return [new Fault(InputFaults.NotAllowedTogether,
                    "The ring has no room for the noise of so many hospitals.", "noise-multiplier", Fix)];
            ChooseGrid(hospitals);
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

    private static int GetWeightCapForSums(JobContext job) =>
        Math.Max(job.Settings.SecureAggregation.WeightCap, MaxNominalPatients);

    private static StepNoise CreateFullBatch(
        NoiseBudget budget, int length, int parts, int rounds, int weightCap, int ringBits) =>
        new(budget, Math.Max(1, length), weightCap)
        {
            Privacy = budget.Privacy with { Clip = 1, SamplingRate = 1 },
            Parts = parts,
            Rounds = rounds,
            SumsPerRound = 1,
            RingBits = ringBits,
        };

    private int CountShares(int hospitals) => Privacy.IsDistributed ? Privacy.CountHonestShares(hospitals) : 1;

    private QuantizationGrid CreateGrid(int hospitals)
    {
        // The true number of patients may be above the public one, but not above this limit.
        var maxUnits = (int)Math.Min(1L << 25, (long)MaxPatientsPerNominal * weightCap);
        if (RingBits is null)
            return new QuantizationGrid(
                Dimension, Privacy.Clip, Multiplier, 1, QuantizationGrid.GetMaxBits(Multiplier), maxUnits);

        return new QuantizationGrid(
            Dimension, Privacy.Clip, Multiplier, CountShares(hospitals), CreateEncoding(hospitals).ScaleBits, maxUnits);
    }
}
