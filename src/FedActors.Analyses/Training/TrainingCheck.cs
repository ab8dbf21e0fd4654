//  Warnings about a training
//      They follow from the records of the committed rounds. With noise, the records have no loss and no count.
//  FA-4004:  the program of a hospital failed.
//  FA-4030:  the training of a hospital diverged, or the median loss of the last rounds is 5 % above the first loss, or
//            more than half of the gain is lost.
//  FA-4031:  a hospital's update was longer than the range: in any round of a program, else in more than half of them.
//  FA-4032:  a round without dropouts counted fewer patients than the job has, probably because of the weight cap.
//  FA-4035:  a running statistic was beyond its range.
//  FA-4036:  the updates of a network or a program were rounded to steps above 1e-6.

using FedActors.Core.Faults;
using FedActors.Core.Settings;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Messages;

namespace FedActors.Analyses.Training;

/// <summary>Checks whether the training of a job goes well, and says what to do if not.</summary>
public static class TrainingCheck
{
    private const int FewestRounds = 3;
    private const int LastRounds = 5;
    private const int MostNamed = 3;
    private const double LongestRoundingStep = 1e-6;

    // The default weight cap. A job with a smaller cap limits large hospitals on purpose.
    private const int UsualCap = 4096;

    /// <summary>The warnings, with the gravest first. Empty if training goes well, or if noise hides its course.
    /// </summary>
    /// <param name="plan">With its inputs decided.</param>
    /// <param name="rounds">The committed rounds of training, from the first on.</param>
    public static IEnumerable<Fault> ListWarnings(JobPlan plan, IReadOnlyList<RoundRecord> rounds)
    {
        if (plan.IsExactFit || plan.Privacy.Mode != PrivacyMode.Off)
            return [];
        var course = CheckFailures(plan, rounds) ?? CheckLosses(plan, rounds);
        // If a model of FedActors diverges, a larger range would make it worse.
        var shortened = course is null || plan.Model.IsProgram ? CheckShortened(plan, rounds) : null;
        Fault?[] warnings =
            [course, shortened, CheckStatistics(plan, rounds), CheckCap(plan, rounds), CheckRounding(plan, rounds)];
        return warnings.OfType<Fault>();
    }

    private static Fault? CheckFailures(JobPlan plan, IReadOnlyList<RoundRecord> rounds)
    {
        var failures = rounds.Sum(round => round.Failed);
        if (failures == 0)
            return null;
        if (plan.Model.Kind != ModelKind.External)
            return DescribeRunaway(
                plan, $"The training of a hospital diverged {failures:#,0} times: weights or loss were not finite.");
        return Divergence.OfPrograms with
        {
            What = $"In {rounds.Count(round => round.Failed > 0):#,0} of {rounds.Count:#,0} rounds, the training "
                + "program failed at a hospital. A hospital without a result sends an update of zeros.",
        };
    }

    private static Fault? CheckLosses(JobPlan plan, IReadOnlyList<RoundRecord> rounds)
    {
        if (rounds.Any(round => double.IsInfinity(round.Loss)))
            return DescribeRunaway(plan, $"The training loss of a hospital was beyond {DecodedSum.LargestLoss:0e0}.");
        var losses = rounds.Select(round => round.Loss).Where(double.IsFinite).ToArray();
        if (losses.Length < FewestRounds)
            return null;
        var first = losses[0];
        var lowest = losses.Min();
        var last = Median(losses[^Math.Min(LastRounds, losses.Length / 2)..]);
        // The loss of a program can be negative.
        var hasRisen = last > first + 0.05 * Math.Abs(first);
        var isGainLost = lowest < first - 0.1 * Math.Abs(first) && last > (first + lowest) / 2;
        if (!hasRisen && !isGainLost)
            return null;
        var from = isGainLost ? lowest : first;
        return DescribeRunaway(plan, $"The training loss rose from {from:0.0000} to {last:0.0000}.");
    }

    private static Fault? CheckShortened(JobPlan plan, IReadOnlyList<RoundRecord> rounds)
    {
        var shortened = rounds.Count(round => round.Shortened > 0);
        if (shortened == 0)
            return null;
        var what = $"In {shortened:#,0} of {rounds.Count:#,0} rounds an update was longer than "
            + "job.secure-aggregation.range and was shortened. "
            + $"Beyond the range: {NameTensors(plan, rounds, areStatistics: false)}.";
        if (plan.Model.IsProgram)
            return new Fault(TrainingFaults.UpdatesShortened, what, "job.secure-aggregation.range",
                "If such a tensor holds running statistics, add it to job.model.statistics. Else check the scale of "
                    + "the program's inputs, or raise job.secure-aggregation.range.");
        if (rounds.Count < FewestRounds || shortened <= rounds.Count / 2)
            return null;
        return new Fault(TrainingFaults.UpdatesShortened, what, "job.training",
            $"{Divergence.Checks} 4. Only if all three are right, raise job.secure-aggregation.range.");
    }

    private static Fault? CheckStatistics(JobPlan plan, IReadOnlyList<RoundRecord> rounds)
    {
        var names = NameTensors(plan, rounds, areStatistics: true);
        if (names.Length == 0)
            return null;
        return new Fault(TrainingFaults.StatisticsBeyondRange,
            $"A hospital cut running statistics to {ModelBound.Weight:0e0}: {names}.", "job.model.statistics",
            "The model's predictions can be wrong. Scale the inputs of the network, for example to a deviation of 1.");
    }

    private static Fault? CheckCap(JobPlan plan, IReadOnlyList<RoundRecord> rounds)
    {
        if (plan is not { Cohort.Fraction: 1, Training.Robust: null })
            return null;
        var (cap, counted) = (plan.SecureAggregation.WeightCap,
            rounds.Where(round => round.Dropped.IsEmpty).Max(round => (long?)round.TotalWeight));
        return cap >= UsualCap && counted > cap && counted < 0.99 * plan.Patients
            ? new Fault(TrainingFaults.WeightCapped,
                $"No round counted more than {counted:#,0} of the job's {plan.Patients:#,0} patients. Probably a "
                    + $"hospital has more than {cap:#,0} patients, and counts for only this many. The model then "
                    + "differs from that of pooled data.", "job.secure-aggregation.weight-cap",
                "Submit the job under another name, with ring-bits = 64 and a weight-cap above the largest hospital.")
            : null;
    }

    // The scale suits the job's rows. A program may name far fewer patients as its weight.
    private static Fault? CheckRounding(JobPlan plan, IReadOnlyList<RoundRecord> rounds)
    {
        if (plan is not { Model.Kind: ModelKind.External, Training.Robust: null })
            return null;
        var step = rounds.Select(round => MeasureRoundingStep(plan, round)).DefaultIfEmpty().Max();
        if (step <= LongestRoundingStep)
            return null;
        return new Fault(TrainingFaults.UpdatesRounded,
            FormattableString.Invariant($"The hospitals' updates were rounded to steps of about {step:0.0e0}."),
            "job.secure-aggregation.ring-bits",
            "If the training needs smaller steps, as fine-tuning does, set job.secure-aggregation.ring-bits = 64.");
    }

    // The step of a hospital with the round's average weight.
    private static double MeasureRoundingStep(JobPlan plan, RoundRecord round)
    {
        var cohort = round.Included.Length + round.Dropped.Length;
        var code = RoundCode.Choose(plan, round.Iteration, cohort, plan.UpdateLength);
        return round.Included.Length / (code.Scale * round.TotalWeight);
    }

    // Empty if no tensor of this kind exceeded its range.
    private static string NameTensors(JobPlan plan, IReadOnlyList<RoundRecord> rounds, bool areStatistics)
    {
        var beyond = rounds.SelectMany(round => round.TensorsBeyond).ToHashSet();
        var names = plan.Model.Layout.Tensors
            .Where(tensor => tensor.IsStatistic == areStatistics && beyond.Contains(tensor.Name))
            .Select(tensor => $"'{PeerText.Safe(tensor.Name)}'").ToList();
        return string.Join(", ", names.Take(MostNamed)) + (names.Count > MostNamed ? " and others" : "");
    }

    private static Fault DescribeRunaway(JobPlan plan, string what) => plan.Model.IsProgram
        ? new Fault(TrainingFaults.TrainingRanAway, what, "job.model.trainer", Divergence.ChecksOfPrograms)
        : new Fault(TrainingFaults.TrainingRanAway, $"Training ran away. {what}", "job.training", Divergence.Checks);

    private static double Median(double[] values)
    {
        Array.Sort(values);
        return values[values.Length / 2];
    }
}
