using FedActors.Core.Noise;
using FedActors.Core.Quantization;

namespace FedActors.Core.Steps;

/// <summary>
/// The trailing values of a noisy sum, such as the count of dropped patients. A hospital that takes local steps sends
/// no such sum, so it appends them to its update instead.
/// </summary>
public static class AuxiliaryTotals
{
    // The range of an update has room for this many times a hospital's nominal patients, because of the noise.
    internal const double Headroom = 64;

    /// <summary>Writes the last numbers of an update.</summary>
    /// <param name="totals">Their means over the round's samples, in units of the clip.</param>
    /// <param name="weight">That of the update.</param>
    public static void Encode(double[] totals, long weight, FixedPointEncoding encoding, Span<byte> encoded)
    {
        var range = encoding.GetRange(weight);
        var values =
            Array.ConvertAll(totals, number => Math.Clamp(number / weight * encoding.Range / Headroom, -range, range));
        encoding.WriteValues(encoding.Values - values.Length, values, weight, encoded);
    }

    /// <summary>One total over all patients, in units of the clip.</summary>
    /// <param name="range">That of an update.</param>
    public static double Decode(int index, StepNoise noise, double range, DecodedSum sum)
    {
        var unit = noise.RingBits is null ? Headroom / range : 1;
        Span<double> mean = [0];
        sum.Mean.Read(index, mean);
        return mean[0] * unit * sum.TotalWeight / noise.Privacy.SamplingRate;
    }
}
