using FedActors.Core.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;

namespace FedActors.Core.Privacy.Accounting;

/// <summary>
/// The parameter ranges that the accountants support, and the errors for values outside them, which refer to the
/// command-line options.
/// </summary>
public static class PrivacyRange
{
    /// <summary>Smallest sampling rate. The square of a smaller one would be lost in rounding errors.</summary>
    public const double MinSamplingRate = 1e-12;

    /// <summary>
    /// Smallest noise multiplier. Less noise gives no useful guarantee (epsilon is above 5,000 after one full release).
    /// </summary>
    public const double MinNoiseMultiplier = 0.01;

    /// <summary>Largest noise multiplier. With more noise, the loss of one step would be lost in rounding
    /// errors.</summary>
    public const double MaxNoiseMultiplier = 1e9;

    /// <summary>Largest number of steps.</summary>
    public const long MaxSteps = 1_000_000_000_000;

    /// <summary>Smallest delta. Doubles cannot distinguish a smaller one from 0.</summary>
    public const double MinDelta = 1e-200;

    /// <summary>Largest epsilon for a target. A larger one gives no useful guarantee.</summary>
    public const double MaxEpsilon = 1e6;

    /// <summary>The error for <paramref name="epsilon"/>, or nothing if it is in range.</summary>
    public static IEnumerable<Fault> CheckEpsilon(double epsilon) => Check(
        epsilon is > 0 and <= MaxEpsilon, PrivacyFaults.EpsilonOutOfRange, "epsilon", epsilon,
        $"Choose an epsilon above 0 and at most {Text(MaxEpsilon)}. 1 to 4 gives useful protection.");

    /// <summary>The error for <paramref name="delta"/>, or nothing if it is in range.</summary>
    public static IEnumerable<Fault> CheckDelta(double delta) => Check(
        delta is >= MinDelta and < 1, PrivacyFaults.DeltaOutOfRange, "delta", delta,
        "Choose a delta above 0 and below 1, well below 1 divided by the number of patients, for example 1e-6.");

    /// <summary>The error for <paramref name="rate"/>, or nothing if it is in range.</summary>
    public static IEnumerable<Fault> CheckSamplingRate(double rate) => Check(
        rate is >= MinSamplingRate and <= 1, PrivacyFaults.SamplingRateOutOfRange, "sampling-rate", rate,
        $"Specify the share of the patients that each step uses, from {Text(MinSamplingRate)} to 1.");

    /// <summary>The error for <paramref name="noise"/>, or nothing if it is in range.</summary>
    public static IEnumerable<Fault> CheckNoiseMultiplier(double noise) => Check(
        noise is >= MinNoiseMultiplier and <= MaxNoiseMultiplier, PrivacyFaults.NoiseMultiplierOutOfRange,
        "noise-multiplier", noise,
        $"Specify the standard deviation of the noise divided by the clipping norm, from {Text(MinNoiseMultiplier)} "
            + $"to {Text(MaxNoiseMultiplier)}.");

    /// <summary>The error for <paramref name="steps"/>, or nothing if it is in range.</summary>
    public static IEnumerable<Fault> CheckSteps(double steps) => Check(
        steps is >= 1 and <= MaxSteps && steps == Math.Floor(steps), PrivacyFaults.StepsOutOfRange, "steps", steps,
        $"Specify a whole number of steps from 1 to {Text(MaxSteps)}.");

    /// <summary>The error for <paramref name="clip"/>, the largest norm of one patient's gradient, or
    /// nothing.</summary>
    public static IEnumerable<Fault> CheckClip(double clip) => Check(
        clip is >= 1e-9 and <= 1e9, PrivacyFaults.ClipOutOfRange, "clip", clip,
        "Specify the largest norm that one patient can add to a step, from 1e-9 to 1e9.");

    internal static IEnumerable<Fault> CheckCount(int count, string name) => Check(
        count >= 1, InputFaults.ValueOutOfRange, name, count, "Specify a whole number of at least 1.");

    internal static IEnumerable<Fault> CheckNorms(double l1, double l2) => Check(
        l2 > 0 && double.IsFinite(l1) && l1 >= l2, InputFaults.ValueOutOfRange, "l1", l1,
        $"Specify norms above 0. The sum of absolute coordinates must be at least the Euclidean norm {Text(l2)}.");

    /// <exception cref="FaultException">At least one number is out of range.</exception>
    internal static void Require(IEnumerable<Fault> faults)
    {
        if (faults.ToArray() is { Length: > 0 } found)
            throw new FaultException(found);
    }

    private static Fault[] Check(bool holds, FaultNumber number, string name, double value, string fix) =>
        holds ? [] : [new Fault(number, $"{name} = {Text(value)} is out of range.", name, fix)];

    private static string Text(double value) => NumberText.Of(value);
}
