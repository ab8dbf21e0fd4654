using FedActors.Core.Quantization;
using FedActors.Learning.FedSgd;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;

namespace FedActors.Learning.Rounds;

/// <summary>Chooses the code of a training's updates. All hospitals get the same result.</summary>
internal static class TrainingEncoding
{
    // Rounding then changes a hospital's update by at most 2^-23: one step of a weight near 1 in binary32.
    private const double MinStepsPerUnit = 1 << 22;

    /// <param name="hospitals">Those invited to the round.</param>
    /// <exception cref="ArgumentException">The ring has no room for so many hospitals.</exception>
    public static FixedPointEncoding Choose(TrainingPlan plan, int hospitals)
    {
        // Shared noise uses the grid of the code, and sums are in units of the clip.
        if (plan.Privacy.IsDistributed)
            return plan.Noise!.CreateEncoding(hospitals);

        var rules = plan.SecureAggregation;
        var layout = plan.Model.Layout;
        var ringBits = ChooseRingBits(plan, hospitals);
        var typicalWeight = ringBits == 32 ? FindTypicalWeight(plan, hospitals) : null;
        // Gradients need every bit, and no hospital has more rows than all of them together.
        if (plan is { Algorithm: FedSgdSettings, Patients: > 0 })
            typicalWeight = (int)Math.Min(plan.Patients, rules.WeightCap);
        var values = plan.Noise?.Dimension ?? layout.Length;
        var counts = plan.Model.IsScript && !plan.HasNoise ? 1 : 0;               // see ScriptHistory
        var encoding = new FixedPointEncoding(ringBits, hospitals, rules.WeightCap, rules.Range, values, counts,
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
        if (FindTypicalWeight(plan, hospitals) is null)
            return 64;

        // The scale is a power of two that suits the weight. So each weight gets at least half the steps of a weight 1.
        var scaleBits = FixedPointEncoding.ChooseScaleBits(32, hospitals, weight: 1, rules.Range);
        return Math.ScaleB(1, scaleBits - 1) >= MinStepsPerUnit ? 32 : 64;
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
        return null;
    }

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

    // The weight of an average hospital, for the small steps of scripts. Null if the job does not tell, and for the
    // models of tables: their steps are long, so they keep the whole range at any weight.
    private static int? FindTypicalWeight(TrainingPlan plan, int hospitals)
    {
        if (plan.Model.IsBuiltIn)
            return null;
        var average = Math.Ceiling(plan.Patients * plan.Context.Participation.Fraction / hospitals);
        return average > 0 ? (int)Math.Min(average, plan.SecureAggregation.WeightCap) : null;
    }
}
