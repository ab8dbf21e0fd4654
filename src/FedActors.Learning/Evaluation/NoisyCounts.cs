using FedActors.Core.Steps;

namespace FedActors.Learning.Evaluation;

/// <summary>The state part that is written by <see cref="NoisyCountStage"/>. Its counts need not be whole or
/// positive.</summary>
/// <param name="Training">The training patients.</param>
/// <param name="Noise">The standard deviation of each count.</param>
/// <param name="NoiseOfPart">The same for a sum that takes one part of the budget.</param>
/// <param name="Weight">The nominal patients of the hospitals that have counted.</param>
[StatePart("noisy-counts")]
internal sealed record NoisyCounts(double Training, double Noise, double NoiseOfPart, long Weight)
{
    /// <summary>The training patients that lack an input; 0 unless they stand out from the noise.</summary>
    public double WithMissing { get; init; }

    /// <summary>The share of each training patient's rows that lack a usable file, added over the patients; 0 unless it
    /// stands out from the noise.</summary>
    public double WithLostFiles { get; init; }

    /// <summary>The number for readers. It has all patients with missing values, and the noise of their count.
    /// </summary>
    public double Unbiased { get; init; }

    /// <summary>Whether the count gives any sign of patients who lack an input.</summary>
    public bool SuggestsMissing => WithMissing > 0 || Unbiased - Training > 1.5 * Noise;

    /// <summary>The divisor of a mean. A count near 0 says nothing, so it is at least twice its noise.</summary>
    public double Patients => Math.Max(Training, 2 * Noise);

    /// <summary>The standard deviation of each total in a sum that takes so many parts.</summary>
    public double GetNoiseSd(int parts) => NoiseOfPart / Math.Sqrt(parts);

    /// <summary>The parts that bring the noise of a mean down to this size.</summary>
    public double CountParts(double precision)
    {
        var ratio = NoiseOfPart / (Patients * precision);
        return Math.Ceiling(ratio * ratio);
    }

    /// <summary>The training patients in a sum. Nominal numbers matter only if hospitals are missing.</summary>
    public double EstimatePatients(DecryptedSum sum) => EstimatePatients(sum.Decoded.TotalWeight);

    /// <summary>The same for a sum of hospitals with so many nominal patients.</summary>
    public double EstimatePatients(long nominalPatients) => Patients * nominalPatients / Weight;

    /// <summary>The means over the training patients.</summary>
    public NoisyMeans ToMeans(DecryptedSum sum)
    {
        var patients = EstimatePatients(sum);
        return new NoisyMeans([.. sum.Totals.Select(total => total / patients)], sum.Noise / patients);
    }
}

/// <param name="Noise">The standard deviation of the noise in each value.</param>
internal sealed record NoisyMeans(double[] Values, double Noise)
{
    /// <summary>A mean of numbers from 0 to 1. It is at least twice its noise, so that a division by it is safe.
    /// </summary>
    public double ReadProportion(int index) => Math.Min(1, Math.Max(Values[index], 2 * Noise));
}
