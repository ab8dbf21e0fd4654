using FedActors.Core.Quantization;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;

namespace FedActors.Learning.Rounds;

/// <summary>Chooses the code of a training's updates. All hospitals get the same result.</summary>
internal static class TrainingEncoding
{
    /// <summary>A script or a network may need updates of this size, as in fine-tuning.</summary>
    public const double MaxRoundingStep = 1e-6;

    // Rounding then changes a hospital's update by at most 2^-23: one step of a weight near 1 in binary32.
    private const double MinStepsPerUnit = 1 << 22;

    /// <param name="hospitals">Those invited to the round.</param>
    /// <param name="reportedWeight">The average weight that a script's hospitals report, if it is known.</param>
    /// <exception cref="ArgumentException">The ring has no room for so many hospitals.</exception>
    public static FixedPointEncoding Choose(TrainingPlan plan, int hospitals, int? reportedWeight = null)
    {
        // Shared noise uses the grid of the code, and sums are in units of the clip.
        if (plan.Privacy.IsDistributed)
            return plan.Noise!.CreateEncoding(hospitals);

        var rules = plan.SecureAggregation;
        var layout = plan.Model.Layout;
        var ringBits = ChooseRingBits(plan, hospitals);
        var typicalWeight = reportedWeight ?? ChooseTypicalWeight(plan, hospitals, ringBits);
        var values = plan.Noise?.Dimension ?? plan.Algorithm.CountWords(layout, hospitals);
        var counts = plan.Model.IsScript && !plan.HasNoise ? 1 : plan.Algorithm.UpdateCounts;  // see ScriptHistory
        var encoding = new FixedPointEncoding(ringBits, hospitals, plan.WeightCap, rules.Range, values, counts,
            RingParameters.MaxFractionBits, typicalWeight);
        return plan.HasNoise
            ? encoding
            : encoding with { Statistics = layout.Statistics, Tensors = layout.Tensors.Length };
    }

    /// <summary>The bits of the ring. If the job leaves them open, it has 32 bits where these have room. A script or
    /// network also needs them to be fine enough for an update of 1e-6. The hub sees the bits, so the number of
    /// patients or rows must not decide them.</summary>
    /// <param name="hospitals">Those invited to a round.</param>
    public static int ChooseRingBits(TrainingPlan plan, int hospitals)
    {
        var rules = plan.SecureAggregation;
        if (plan.Noise is { RingBits: not null } noise)
            return noise.ChooseRingBits(hospitals);
        if (rules.RingBits != 0)
            return rules.RingBits;
        var scaleBitsAtCap = FixedPointEncoding.ChooseScaleBits(32, hospitals, rules.WeightCap, rules.Range);
        if (scaleBitsAtCap < FixedPointEncoding.MinScaleBits)
            return 64;
        if (plan.Model.IsBuiltIn)
            return 32;
        return plan.Patients > 0 && CountStepsPerUnit(plan, 32, hospitals) >= MinStepsPerUnit ? 32 : 64;
    }

    /// <summary>Why the ring is too small for so many hospitals; null if it is not.</summary>
    public static Fault? CheckCapacity(TrainingPlan plan, int hospitals)
    {
        var rules = plan.SecureAggregation;
        var overflow = $"A ring of {ChooseRingBits(plan, hospitals)} bits has no room for";
        if (TryChoose(plan, hospitals) is not { ScaleBits: >= FixedPointEncoding.MinScaleBits })
            return SettingFault.Describe(InputFaults.NotAllowedTogether, "secure-aggregation.ring-bits",
                Invariant($"{overflow} {hospitals} hospitals of weight {rules.WeightCap} and range {rules.Range:R}."),
                "Set ring-bits = 64, or a smaller range or weight-cap.");
        var steps = CountStepsPerUnit(plan, ChooseRingBits(plan, hospitals), hospitals);
        if (!plan.Model.IsBuiltIn && !plan.HasNoise && steps * MaxRoundingStep < 1)
            return DescribeRounding(1 / steps);
        return null;
    }

    /// <summary>Refuses updates that are rounded to multiples of this step.</summary>
    public static Fault DescribeRounding(double step) => SettingFault.Describe(
        TrainingFaults.UpdatesRounded, "secure-aggregation.ring-bits",
        Invariant($"Secure aggregation rounds the hospitals' updates to steps of about {step:0.0e0}."),
        "Set job.secure-aggregation.ring-bits = 64.");

    // The scale is a power of two that suits the weight. So each weight gets at least half the steps of a weight 1.
    private static double CountStepsPerUnit(TrainingPlan plan, int ringBits, int hospitals) => Math.ScaleB(
        1, FixedPointEncoding.ChooseScaleBits(ringBits, hospitals, weight: 1, plan.SecureAggregation.Range) - 1);

    private static FixedPointEncoding? TryChoose(TrainingPlan plan, int hospitals)
    {
        try
        {
            return Choose(plan, hospitals);
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    // The weight that the scale suits. A hospital can count for about 64 times as much, with a smaller range.
    private static int ChooseTypicalWeight(TrainingPlan plan, int hospitals, int ringBits)
    {
        var rules = plan.SecureAggregation;
        if (plan.Algorithm.ChooseTypicalWeight(plan) is { } chosen)
            return chosen;
        if (ringBits == 64)
            return (int)Math.Clamp(plan.Patients, rules.WeightCap, plan.WeightCap);
        var average = Math.Ceiling(plan.Patients * plan.Context.Participation.Fraction / hospitals);
        var largestInRing = Math.Max(rules.WeightCap, Math.ScaleB(1, ringBits - 2) / (hospitals * rules.Range));
        // Scripts and networks take small steps. Those of a table's model are long, so it keeps the whole range.
        var smallest = plan.Model.IsBuiltIn || average == 0 ? rules.WeightCap : 1;
        return (int)Math.Clamp(average, smallest, Math.Min(plan.WeightCap, largestInRing));
    }
}
