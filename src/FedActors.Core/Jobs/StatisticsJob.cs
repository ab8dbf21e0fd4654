using System.Collections.Immutable;

namespace FedActors.Core.Jobs;

/// <summary>
/// A job that adds whole numbers over all hospitals instead of training a model. It uses the same rounds and the same
/// secure sums. Its result is the vector of sums.
/// </summary>
public static class StatisticsJob
{
    /// <summary>The schema of a hub's result file for such a job.</summary>
    public const string Schema = "fedactors.statistics/1";

    /// <summary>Largest number that a hospital sends in one place.</summary>
    public const int LargestNumber = 15 * 65_536;

    // With noise: the most patients of a hospital. A larger number would need more noise, because of rounding.
    private const int MostPatients = 1 << 18;

    /// <summary>The name of the job that describes the patients of <paramref name="job"/>.</summary>
    public static string NameFor(JobPlan job) =>
        job.Model.Kind == ModelKind.Statistics ? job.Name : $"{job.Name}.patients";

    /// <param name="job">Sets the hospitals, the secure sums and the seed.</param>
    /// <param name="questions">What hospitals count. Only the trainer reads them.</param>
    /// <param name="sums">How many numbers answer the questions.</param>
    /// <param name="privacy">The noise; null for exact sums.</param>
    public static JobPlan Of(
        JobPlan job, string name, ImmutableArray<string> questions, int sums, PrivacyPlan? privacy = null)
    {
        var secure = job.SecureAggregation with { RingBits = 64 };
        return job with
        {
            Name = name,
            StartFrom = null,
            Start = null,
            Model = new ModelPlan(ModelKind.Statistics, [])
            {
                Outcome = OutcomeKind.Nothing,
                Meaning = questions,
                Sums = sums,
            },
            Training = new TrainingPlan(
                Algorithm.Sum, Rounds: 1, LocalSteps: 1, LearningRate: 1, BatchSize: null, L2: 0),
            Cohort = job.Cohort with { Fraction = 1 },
            SecureAggregation = privacy is null
                ? secure with { Range = LargestNumber, WeightCap = 1 }
                : secure with { WeightCap = Math.Max(secure.WeightCap, MostPatients) },
            Privacy = privacy ?? new PrivacyPlan(PrivacyMode.Off),
            Evaluation = new EvaluationPlan(1, Metric.Auto, MinimumPatients: job.Evaluation.MinimumPatients),
        };
    }
}
