using System.Collections.Immutable;
using FedActors.Core.Privacy.Clipping;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;

namespace FedActors.Core.Steps;

/// <summary>
/// Estimates how many selected patients contributed nothing to a differentially private job. Each sum counts them in
/// its last coordinate, and the estimate is the inverse-variance weighted mean of those counts.
/// </summary>
public static class DroppedPatients
{
    // The result warns if the count is above this many standard deviations, and above this share of the patients.
    private const double CriticalValue = 4;
    private const double WarningShare = 0.05;

    /// <summary>The estimate from the sums over these patients so far.</summary>
    public static double Read(AnalysisState state, PatientSets sets) =>
        state.Find<Counts>()!.BySet.Single(count => count.Sets == sets).Patients;

    /// <summary>Ends a job whose sums so far have clearly dropped more patients than they have used.</summary>
    /// <param name="used">A noisy count from the same patients.</param>
    /// <param name="noise">Its standard deviation.</param>
    /// <exception cref="FaultException">FA-4142.</exception>
    public static void RequireMostUsed(
        AnalysisState state, double used, double noise, PatientSets sets = PatientSets.All)
    {
        var dropped = state.Find<Counts>()!.BySet.Single(count => count.Sets == sets);
        if (dropped.Patients - used <= CriticalValue * Math.Sqrt(dropped.MeasureTotalVariance() + noise * noise))
            return;
        var share = dropped.Patients / (dropped.Patients + Math.Max(0, used));
        throw new FaultException(new Fault(JobFaults.MostPatientsDropped,
            Invariant($"About {100 * share:0}% of the selected patients lack a value that the job needs, or have more ")
            + "rows than it allows. The job stopped after its first count.", "job",
            "If patients have several rows, set privacy.rows-per-patient, or select one row with where. Otherwise, "
            + "leave out the column that most patients lack, or select those who have it with "
            + "where = \"!is.na(COLUMN)\"."));
    }

    internal static AnalysisState Add(AnalysisState state, RoundTask round, DecodedSum sum)
    {
        var next = Decode(round, sum);
        var counts = state.Find<Counts>()?.BySet ?? [];
        var earlier = counts.FirstOrDefault(count => count.Sets == next.Sets);
        return state.With(new Counts(earlier is null ? counts.Add(next) : counts.Replace(earlier, earlier.Pool(next))));
    }

    internal static JobResult Publish(AnalysisState state, JobResult result)
    {
        if (state.Find<Counts>()?.BySet is not { } counts)
            return result;
        if (counts.FirstOrDefault(count => count.Sets == PatientSets.All) is { } all)
            counts = [all];
        var dropped = Math.Max(0, Math.Round(counts.Sum(count => count.Patients)));
        var noise = Math.Sqrt(counts.Sum(count => count.MeasureTotalVariance()));
        var patients = result.Patients ?? PatientCounts.Unknown with { Noise = Math.Ceiling(noise) };
        result = result with { Patients = patients with { Dropped = dropped, DroppedNoise = Math.Ceiling(noise) } };
        result = result.Explain(
            Invariant($"The noisy count of selected patients who contributed nothing is {dropped:#,0}, give or ")
            + Invariant($"take {2 * Math.Ceiling(noise):#,0}. This count costs no further epsilon."));

        var selected = dropped + double.MaxNumber(0, patients.Used) + double.MaxNumber(0, patients.HeldOut);
        if (dropped <= Math.Max(CriticalValue * noise, WarningShare * selected))
            return result;
        var share = double.IsNaN(patients.Used) ? "" : Invariant($" ({100 * dropped / selected:0}%)");
        return result.Warn(JobFaults.PatientsDropped,
            Invariant($"About {dropped:#,0} of the selected patients{share} were ")
            + "dropped, so the result may be biased. A patient is dropped if the outcome, a term or a group is "
            + "missing, if they have no usable image or mask, if a term is not finite for them, or if they have more "
            + "rows than privacy.rows-per-patient allows.");
    }

    private static Count Decode(RoundTask round, DecodedSum sum)
    {
        var noise = round.Step.Noise!;
        var patients = AuxiliaryTotals.Decode(noise.Dimension - 1, noise, round.Encoding.Range, sum);
        var deviation = noise.ComputeDeviation(round.Encoding.Parties, sum.Parties) / noise.Privacy.Clip;
        var ofSampling = (1 / noise.Privacy.SamplingRate - 1) / noise.SumsPerRound;
        return new Count(round.Step.Sets, patients, deviation * deviation / noise.SumsPerRound, ofSampling);
    }

    /// <param name="Variance">That of the noise. It alone gives the weights, because it does not depend on the count.
    /// </param>
    /// <param name="SamplingVariance">What each dropped patient adds to the variance, if sums draw samples.</param>
    private sealed record Count(PatientSets Sets, double Patients, double Variance, double SamplingVariance)
    {
        public double MeasureTotalVariance() => Variance + SamplingVariance * Math.Max(0, Patients);

        public Count Pool(Count next)
        {
            var gain = Variance / (Variance + next.Variance);
            var ofSampling = (1 - gain) * (1 - gain) * SamplingVariance + gain * gain * next.SamplingVariance;
            return new Count(Sets, Patients + gain * (next.Patients - Patients), gain * next.Variance, ofSampling);
        }
    }

    [StatePart("dropped-patients")]
    private sealed record Counts(ImmutableArray<Count> BySet);
}
