using System.Collections.Immutable;
using FedActors.Core.Privacy;
using FedActors.Core.Results;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;

namespace FedActors.Core.Steps;

/// <summary>Estimates how many selected patients have added nothing to a job with differential privacy. Each sum
/// counts them in its last number. The estimate is the mean of these counts, weighted by inverse variance.</summary>
public static class DroppedPatients
{
    // The result warns if the count is above this many standard deviations, and above this share of the patients.
    private const double CriticalValue = 4;
    private const double WarningShare = 0.05;

    // The range of an update has room for this many times a hospital's nominal patients, because of the noise.
    internal const double Headroom = 64;

    /// <summary>Writes the count into the last number of an update. Only a hospital that takes local steps needs this,
    /// because it sends no sum.</summary>
    /// <param name="count">The mean of the noisy counts in the round's samples.</param>
    /// <param name="weight">That of the update.</param>
    public static void Encode(double count, long weight, FixedPointCode code, Span<byte> encoded)
    {
        var value = count / weight * code.Range / Headroom;
        var range = code.GetRange(weight);
        code.WriteValues(code.Values - 1, [Math.Clamp(value, -range, range)], weight, encoded);
    }

    internal static State Add(State state, RoundTask round, DecodedSum sum)
    {
        var next = Decode(round, sum);
        var counts = state.Find<Counts>()?.BySet ?? [];
        var earlier = counts.FirstOrDefault(count => count.Sets == next.Sets);
        return state.With(new Counts(earlier is null ? counts.Add(next) : counts.Replace(earlier, earlier.Pool(next))));
    }

    internal static JobResult Publish(State state, JobResult result)
    {
        if (state.Find<Counts>()?.BySet is not { } counts)
            return result;
        if (counts.FirstOrDefault(count => count.Sets == PatientSets.All) is { } all)
            counts = [all];
        var dropped = Math.Max(0, Math.Round(counts.Sum(count => count.Patients)));
        var noise = Math.Sqrt(counts.Sum(count => count.Variance));
        var patients = result.Patients ?? PatientCounts.Unknown with { Noise = Math.Ceiling(noise) };
        result = result with { Patients = patients with { Dropped = dropped, DroppedNoise = Math.Ceiling(noise) } };
        result = result.Explain($"The noisy count of selected patients who added nothing is {dropped:#,0}, give or "
            + $"take {2 * Math.Ceiling(noise):#,0}. This count costs no further epsilon.");

        var selected = dropped + double.MaxNumber(0, patients.Used) + double.MaxNumber(0, patients.HeldOut);
        if (dropped <= Math.Max(CriticalValue * noise, WarningShare * selected))
            return result;
        var share = double.IsNaN(patients.Used) ? "" : $" ({100 * dropped / selected:0} %)";
        return result.Warn(JobFaults.PatientsDropped, $"About {dropped:#,0} of the selected patients{share} were "
            + "dropped, so the result may be biased. They lack a value in the outcome, a term or a group. Or a term "
            + "is not finite for them, or they have more rows than privacy.rows-per-patient allows.");
    }

    private static Count Decode(RoundTask round, DecodedSum sum)
    {
        var noise = round.Step.Noise!;
        var unit = noise.RingBits is null ? Headroom / round.Code.Range : 1;
        Span<double> last = [0];
        sum.Mean.Read(noise.Dimension - 1, last);
        var patients = last[0] * unit * sum.TotalWeight / noise.Privacy.SamplingRate;
        var deviation = noise.ComputeDeviation(round.Code.Parties, sum.Parties) / noise.Privacy.Clip;
        return new Count(round.Step.Sets, patients, deviation * deviation / noise.SumsPerRound);
    }

    private sealed record Count(PatientSets Sets, double Patients, double Variance)
    {
        public Count Pool(Count next)
        {
            var gain = Variance / (Variance + next.Variance);
            return new Count(Sets, Patients + gain * (next.Patients - Patients), gain * next.Variance);
        }
    }

    [StatePart("dropped-patients")]
    private sealed record Counts(ImmutableArray<Count> BySet);
}
