//  Evaluation by the hospitals
//      Each hospital evaluates the round's model on its own patients and describes the result in whole numbers. These
//      follow the update in the same secure sum. So the hospitals see the metrics over all patients, but not those of
//      another hospital. The hub sees none.
//  Layout:   the counts of a RoundEvaluation, which count records. Then the MetricSums of each declared metric.
//            The last count is the number of records that repeat a patient.
//  Proof:    FederatedEvaluation.md

using System.Collections.Immutable;
using System.Numerics;
using FedActors.Core.Results;
using FedActors.Core.VectorCodes;
using FedActors.Learning.Trainers;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Evaluation;

/// <summary>Counts how a model does at each hospital, and computes the metrics from the counts of all
/// hospitals.</summary>
public static class FederatedEvaluation
{
    /// <summary>How many counts a hospital sends for the job's model.</summary>
    public static int Counts(TrainingJob job) =>
        LocateOwn(job) + MetricSums.Length * job.Evaluation.Metrics.Length + 1;

    /// <summary>
    /// Counts one hospital's cases, however few. If small hospitals did not count, a sum could hold the figures of a
    /// single large hospital.
    /// </summary>
    /// <param name="predictions">The model's predictions for the cases that the hospital evaluates on. If there are
    /// more cases than the weight cap, only the first ones count: as many as the largest power of two up to the
    /// cap.</param>
    /// <param name="counts">Length <see cref="Counts"/>; overwritten.</param>
    /// <exception cref="ArgumentException">A length does not fit, an answer is not finite or no probability,
    /// or a count is too large for the code.</exception>
    public static void Count(
        TrainingJob job, Predictions predictions, FixedPointCode code, Span<long> counts)
    {
        if (counts.Length != Counts(job))
            throw new ArgumentException($"There are {counts.Length} counts instead of {Counts(job)}.", nameof(counts));
        counts.Clear();
        // If the counts of two jobs whose caps differ by one differed by one patient, they would reveal that patient.
        var cases = predictions.Truth.Rows;
        var counted = cases <= code.WeightCap ? cases : 1 << BitOperations.Log2((uint)code.WeightCap);
        Plan(job)?.Count(predictions.Take(counted), counts[..LocateOwn(job)]);
        foreach (var (k, sums) in predictions.Own.Index())
            sums.Write(counts[(LocateOwn(job) + k * MetricSums.Length)..]);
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
        var repeats = counts[^1];
        if (counts.Length != Counts(job) || repeats < 0)
            return null;
        var figures = Plan(job)?.Read(counts[..LocateOwn(job)]);
        if (figures?.Hospitals > code.Parties || figures?.N - repeats < job.Evaluation.MinimumPatients)
            figures = null;
        return Metrics.AddOwn(figures, ReadOwn(job, counts[LocateOwn(job)..]), FindFewestPatients(job));
    }

    /// <summary>What the record of a round may show of the metrics that <see cref="Of"/> has given.</summary>
    /// <returns>Null if absent hospitals have left only a small group of cases.</returns>
    public static Metrics? Show(TrainingJob job, Metrics metrics)
    {
        var small = new SmallCounts(job.Job.MinimumCount);
        return small.IsSmall(metrics.N) ? null : metrics.RoundCounts(small);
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

    private static int LocateOwn(TrainingJob job) => Plan(job)?.Length ?? 0;

    // Null for a job without a target.
    private static RoundEvaluation? Plan(TrainingJob job) =>
        job.Model.Outcome == OutcomeKind.Nothing ? null : new RoundEvaluation(Evaluator.Create(job.Goal));
}
