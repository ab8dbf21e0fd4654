//  Runaway training
//      Detected from the losses of the committed rounds. This works with any job.secure-aggregation.range, which only
//      limits the reported loss and the length of updates.
//  FA-4004:  the program of a hospital failed.
//  FA-4030:  the training of a hospital diverged, or the median loss of the last rounds is 5 % above the first loss, or
//            more than half of the gain is lost.
//  FA-4031:  in more than half of the rounds, a hospital's update was longer than the range.
//  FA-4032:  a round without dropouts counted fewer patients than the job has, probably because of the weight cap.

using FedActors.Core.Aggregation;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;

namespace FedActors.Core.Rounds;

/// <summary>Checks whether the training of a job goes well, and says what to do if not.</summary>
public static class TrainingCheck
{
    private const int FewestRounds = 3;
    private const int LastRounds = 5;

    // The default weight cap. A job with a smaller cap limits large hospitals on purpose.
    private const int UsualCap = 4096;

    /// <param name="Loss">The loss of the model at the start of the round; NaN if hospitals do not report it.</param>
    /// <param name="Shortened">The number of hospitals whose update was longer than the range.</param>
    /// <param name="Failed">The number of hospitals whose training failed: weights or loss were not finite.</param>
    public readonly record struct Course(double Loss, int Shortened, int Failed);

    /// <summary>FA-4004, or FA-4030 to FA-4032. Null if training goes well, or if noise hides the losses.</summary>
    /// <param name="plan">Null if it is not known.</param>
    /// <param name="rounds">The committed rounds, from the first on.</param>
    public static Fault? Of(JobPlan? plan, IReadOnlyList<RoundRecord> rounds) =>
        plan?.Model.Kind == ModelKind.External && rounds.Count(record => record.Failed > 0) is > 0 and var failures
            ? Divergence.OfPrograms with
            {
                What = $"In {failures:#,0} of {rounds.Count:#,0} rounds, the training program failed at a hospital. "
                    + "A hospital without a result sends an update of zeros.",
            }
            : Of([.. rounds.Select(record => new Course(record.Loss, record.Shortened, record.Failed))])
                ?? Capped(plan, rounds);

    /// <summary>The same check for rounds that a result file describes.</summary>
    public static Fault? Of(IReadOnlyList<Course> rounds)
    {
        if (rounds.Sum(round => round.Failed) is > 0 and var failed)
            return RanAway($"The training of a hospital diverged {failed:#,0} times: weights or loss were not finite.");
        var losses = rounds.Select(round => round.Loss).Where(double.IsFinite).ToArray();
        if (losses.Length < FewestRounds)
            return null;
        var (first, lowest) = (losses[0], losses.Min());
        var last = Median(losses[^Math.Min(LastRounds, losses.Length / 2)..]);
        var lostAgain = lowest < 0.9 * first && last > (first + lowest) / 2;
        if (last > 1.05 * first || lostAgain)
            return RanAway($"The training loss rose from {(lostAgain ? lowest : first):0.0000} to {last:0.0000}.");
        var shortened = rounds.Count(round => round.Shortened > 0);
        return shortened <= rounds.Count / 2
            ? null
            : new Fault(FaultNumber.UpdatesShortened,
                $"In {shortened:#,0} of {rounds.Count:#,0} rounds an update was longer than "
                    + "job.secure-aggregation.range and was shortened.",
                "job.training",
                $"{Divergence.Checks} 4. Only if all three are right, raise job.secure-aggregation.range.");
    }

    private static Fault? Capped(JobPlan? plan, IReadOnlyList<RoundRecord> rounds)
    {
        if (plan is not { Privacy.Mode: PrivacyMode.Off, Cohort.Fraction: 1, Training.Robust: null }
            || plan.Training.Algorithm is Algorithm.Newton or Algorithm.Sum)
            return null;
        var (cap, counted) = (plan.SecureAggregation.WeightCap,
            rounds.Where(round => round.Dropped.IsEmpty).Max(round => (long?)round.TotalWeight));
        return cap >= UsualCap && counted > cap && counted < 0.99 * plan.Patients
            ? new Fault(FaultNumber.WeightCapped,
                $"No round counted more than {counted:#,0} of the job's {plan.Patients:#,0} patients. Probably a "
                    + $"hospital has more than {cap:#,0} patients, and counts for only this many. The model then "
                    + "differs from that of pooled data.", "job.secure-aggregation.weight-cap",
                "Submit the job under another name, with ring-bits = 64 and a weight-cap above the largest hospital.")
            : null;
    }

    private static Fault RanAway(string what) =>
        new(FaultNumber.TrainingRanAway, $"Training ran away. {what}", "job.training", Divergence.Checks);

    private static double Median(double[] values)
    {
        Array.Sort(values);
        return values[values.Length / 2];
    }
}
