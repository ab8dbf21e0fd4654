//  Evaluation by the hospitals
//      Each hospital evaluates the round's model on its own patients and describes the result in whole numbers. These
//      follow the update in the same secure sum. So the hospitals see the metrics over all patients, but not those of
//      another hospital. The hub sees none.
//  Layout:   the number of hospitals that counted, then the counts for the model's outcome:
//            BinaryCounts, ClassCounts, LabelCounts, RealCounts, SurvivalCounts. These count records.
//            Then the MetricSums of each declared metric.
//            The last count is the number of records that repeat a patient.
//  Error:    none for counts. For sums of reals, each hospital rounds its own sum to 2^-FractionBits. So a mean over N
//            patients of h hospitals is off by at most h/(2N) of such steps.
//  Proof:    FederatedEvaluation.md

using System.Collections.Immutable;
using System.Numerics;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Models;
using FedActors.Analyses.Scoring;
using FedActors.Analyses.Trainers;
using FedActors.Core.VectorCodes;

namespace FedActors.Analyses.Evaluation;

/// <summary>Counts how a model does at each hospital, and computes the metrics from the counts of all
/// hospitals.</summary>
public static class FederatedEvaluation
{
    // More bits are useless: a double has 52, and a sum needs some of them.
    private const int MostFractionBits = 24;

    /// <summary>How many counts a hospital sends for the job's model.</summary>
    public static int Counts(TrainingJob job) =>
        CountsOf(job).Length + MetricSums.Length * job.Evaluation.Metrics.Length + 1;

    /// <summary>Sums of reals are in steps of 2^-this. Below 0 if the ring has no room for them.</summary>
    public static int FractionBits(TrainingJob job, FixedPointCode code) => FractionBits(CountsOf(job), code);

    /// <summary>
    /// Counts one hospital's cases, however few. If small hospitals did not count, a sum could hold the figures of a
    /// single large hospital.
    /// </summary>
    /// <param name="predictions">The model's predictions for the cases that the hospital evaluates on. If there are
    /// more cases than the weight cap, only the first ones count: as many as the largest power of two up to the
    /// cap.</param>
    /// <param name="counts">Length <see cref="Counts"/>; overwritten.</param>
    /// <exception cref="ArgumentException">A length does not fit, the ring has no room, an answer is not a probability,
    /// or a count is too large for the code.</exception>
    public static void Count(
        TrainingJob job, Predictions predictions, FixedPointCode code, Span<long> counts)
    {
        var counting = CountsOf(job);
        var bits = FractionBits(counting, code);
        if (counts.Length != Counts(job) || bits < 0)
            throw new ArgumentException(
                $"There are {counts.Length} counts instead of {Counts(job)}, or the ring has no room for them.",
                nameof(counts));
        counts.Clear();
        // If the counts of two jobs whose caps differ by one differed by one patient, they would reveal that patient.
        var cases = predictions.Truth.Rows;
        var counted = cases <= code.WeightCap ? cases : 1 << BitOperations.Log2((uint)code.WeightCap);
        counting.Count(predictions.First(counted), predictions.Truth, bits, counts[..counting.Length]);
        foreach (var (k, sums) in predictions.Own.Index())
            sums.Write(counts[(counting.Length + k * MetricSums.Length)..]);
        counts[^1] = counted - predictions.PatientsOf(counted);
        // The encoder would refuse such a count, and a refusal tells the hub something about the patients.
        foreach (var count in counts)
        {
            if (count < 0 || count > code.CountCap)
                throw new ArgumentException("A count is too large for the code.", nameof(predictions));
        }
    }

    /// <summary>
    /// Computes the metrics from the counts of all hospitals. Null if the counts contradict each other, or if there are
    /// fewer patients than the job's minimum.
    /// </summary>
    /// <param name="counts">Sums over hospitals; empty if the round had no evaluation.</param>
    public static Metrics? Of(TrainingJob job, ReadOnlySpan<long> counts, FixedPointCode code)
    {
        if (counts.IsEmpty)
            return null;
        var counting = CountsOf(job);
        var repeats = counts[^1];
        var isPossible = counts[0] >= 0 && counts[0] <= code.Parties && repeats >= 0;
        if (counts.Length != Counts(job) || !isPossible)
            return null;
        var figures = counting.Of(counts[..counting.Length], FractionBits(counting, code));
        if (figures?.N - repeats < job.Evaluation.MinimumPatients)
            figures = null;
        return Metrics.AddOwn(figures, ReadOwn(job, counts[counting.Length..]), FindFewestPatients(job));
    }

    /// <summary>The least number of patients behind a published mean.</summary>
    public static int FindFewestPatients(TrainingJob job) =>
        Math.Max(job.Job.MinimumCount, job.Evaluation.MinimumPatients);

    /// <summary>The sums of the job's declared metrics.</summary>
    /// <param name="counts">Begins with the totals of each metric.</param>
    public static ImmutableArray<MetricSums> ReadOwn(TrainingJob job, ReadOnlySpan<long> counts)
    {
        var all = ImmutableArray.CreateBuilder<MetricSums>();
        foreach (var metric in job.Evaluation.Metrics)
            all.Add(MetricSums.Read(metric, counts[(all.Count * MetricSums.Length)..]));
        return all.ToImmutable();
    }

    private static int FractionBits(OutcomeCounts counts, FixedPointCode code) =>
        (int)Math.Min(MostFractionBits, Math.Floor(Math.Log2(code.CountCap / (counts.LargestTerm * code.WeightCap))));

    private static OutcomeCounts CountsOf(TrainingJob job) => job.Model.Outcome switch
    {
        OutcomeKind.Binary => new BinaryCounts(),
        OutcomeKind.Class => new ClassCounts(job.Model.Classes.Length),
        OutcomeKind.Labels => new LabelCounts(job.Model.Classes.Length),
        OutcomeKind.Nothing => new LabelCounts(labels: 0),
        OutcomeKind.Real => new RealCounts(job.Model.Unit),
        OutcomeKind.Survival => new SurvivalCounts(job.SecureAggregation.WeightCap),
        _ => throw new ArgumentOutOfRangeException(nameof(job), job.Model.Outcome, "No such outcome."),
    };
}
