//  Warnings about a training
//      They follow from the records of the committed rounds. With differential privacy, the records have no loss and no
//      count.
//  FA-4030:  the training of a hospital diverged, or the median loss of the last rounds is 5% above the first loss, or
//            more than half of the gain is lost. The noisy losses of FedSGD are averaged over stretches of rounds. A
//            script measures its loss during its local steps, so good evaluations excuse a moderate rise.
//  FA-4031:  a hospital's update was longer than the range: in any round of a script, else in more than half of them.
//  FA-4032:  a round without dropouts counted fewer patients than the job has, probably because of the weight cap.
//  FA-4035:  a running statistic was beyond its range.
//  FA-4036:  the updates of a network or a script were rounded to steps above 1e-6.

using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Learning.FedSgd;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Faults;

namespace FedActors.Learning.Rounds;

/// <summary>Derives warnings about divergence, clipped updates and uncounted patients from a training's round
/// records.</summary>
internal static class ConvergenceCheck
{
    private const int MinRounds = 3;
    private const int LastRounds = 5;
    private const int Windows = 20;
    private const double CriticalValue = 6;
    private const double Tolerance = 0.05;
    private const double ExplosionFactor = 10;
    private const int MaxNamed = 3;
    private const double MaxRoundingStep = 1e-6;

    // The default weight cap. A job with a smaller cap limits large hospitals on purpose.
    private const int DefaultCap = 4096;

    /// <summary>The warnings, most serious first. Empty if training goes well, or if it uses differential privacy.
    /// </summary>
    /// <param name="plan">With its inputs decided.</param>
    /// <param name="allRounds">The job's committed rounds, from the first on.</param>
    public static IEnumerable<Fault> ListWarnings(TrainingPlan plan, IReadOnlyList<RoundRecord> allRounds)
    {
        if (plan.IsExactFit || plan.HasNoise)
            return [];
        var rounds = RoundRecord.ListIterations(allRounds);
        var isExcused = plan.Model.IsScript && HasNotDegraded(plan.Metric, allRounds);
        var divergence = CheckFailures(plan, rounds) ?? CheckLosses(plan, rounds, isExcused);
        // If a model of FedActors diverges, a larger range would make it worse.
        var clipping = divergence is null || plan.Model.IsScript ? CheckClippedUpdates(plan, rounds) : null;
        var missingWeight = CheckCap(plan, rounds) ?? CheckSkippedRows(plan, rounds);
        Fault?[] warnings =
            [divergence, clipping, CheckStatistics(plan, rounds), missingWeight, CheckRounding(plan, rounds)];
        return warnings.OfType<Fault>();
    }

    private static Fault? CheckFailures(TrainingPlan plan, IReadOnlyList<RoundRecord> rounds)
    {
        var failures = rounds.Sum(round => round.Failed);
        if (failures == 0)
            return null;
        return DescribeDivergence(
            plan, Invariant(
                $"Training at a hospital diverged {failures:#,0} times: weights or loss were not finite."));
    }

    private static bool HasNotDegraded(Metric metric, IReadOnlyList<RoundRecord> rounds)
    {
        var values = rounds.ListEvaluations().OrderBy(test => test.Key).Select(test => test.Value.GetValue(metric));
        if (values.ToList() is not [var first, .., var last])
            return false;
        var gain = metric.IsHigherBetter ? last - first : first - last;
        return gain >= -Tolerance * Math.Abs(first);
    }

    private static Fault? CheckLosses(TrainingPlan plan, IReadOnlyList<RoundRecord> rounds, bool isExcused)
    {
        if (plan.Model.IsNetwork && rounds is [{ Loss: double.PositiveInfinity }, ..])
            return new Fault(TrainingFaults.TrainingRanAway,
                Invariant(
                    $"The loss exceeded {DecodedSum.MaxLoss:0e0} from the start, so the training cannot be checked."),
                "job.target", "A network learns such large numbers poorly. Express the target in a larger unit.");
        if (rounds.Any(round => double.IsInfinity(round.Loss)))
            return DescribeDivergence(plan,
                Invariant($"A hospital's training loss exceeded {DecodedSum.MaxLoss:0e0}."));
        var losses = rounds.Select(round => round.Loss).Where(double.IsFinite).ToArray();
        if (losses.Length < MinRounds)
            return null;
        var noise = 0.0;
        if (plan.Algorithm is FedSgdSettings)
        {
            var start = losses[0];
            (losses, noise) = AverageWindows(losses);
            // An early explosion would make the rest of the training look like progress.
            if (losses.Max() > ExplosionFactor * Math.Max(Math.Abs(start), Math.Abs(losses.Min())))
                return DescribeDivergence(plan,
                    Invariant($"The training loss rose from {start:0.0000} to {losses.Max():0.0000}."));
        }
        var first = losses[0];
        var lowest = losses.Min();
        var last = Median(losses[^Math.Min(LastRounds, losses.Length / 2)..]);
        // The loss of a script can be negative.
        var hasRisen = last > first + Tolerance * Math.Abs(first);
        var isGainLost = lowest < first - 0.1 * Math.Abs(first) && last > (first + lowest) / 2;
        var from = isGainLost ? lowest : first;
        if (!hasRisen && !isGainLost || last - from <= noise)
            return null;
        if (isExcused && last < ExplosionFactor * Math.Abs(first))
            return null;
        return DescribeDivergence(plan, Invariant($"The training loss rose from {from:0.0000} to {last:0.0000}."));
    }

    // Also gives the difference between two means that chance can explain. It follows from the typical change between
    // neighbouring rounds, which for normal noise is about one standard deviation.
    private static (double[] Means, double Noise) AverageWindows(double[] losses)
    {
        var length = losses.Length / Windows;
        if (length < 2)
            return (losses, 0);
        var deviation = Median([.. losses.Zip(losses[1..], (before, after) => Math.Abs(after - before))]);
        double[] means = [.. losses.Chunk(length).Where(part => part.Length == length).Select(part => part.Average())];
        return (means, CriticalValue * deviation / Math.Sqrt(length));
    }

    private static Fault? CheckClippedUpdates(TrainingPlan plan, IReadOnlyList<RoundRecord> rounds)
    {
        var clippedRounds = rounds.Count(round => round.Shortened > 0);
        if (clippedRounds == 0)
            return null;
        var what = Invariant($"In {clippedRounds:#,0} of {rounds.Count:#,0} rounds an update was longer than ")
            + "job.secure-aggregation.range and was shortened. "
            + $"Beyond the range: {FormatOutOfRangeTensors(plan, rounds, areStatistics: false)}.";
        if (plan.Model.IsScript)
            return new Fault(JobFaults.UpdatesShortened, what, "job.secure-aggregation.range",
                "If such a tensor holds running statistics, add it to job.model.statistics. Otherwise, check the scale "
                    + "of the script's inputs, or raise job.secure-aggregation.range.");
        if (rounds.Count < MinRounds || clippedRounds <= rounds.Count / 2)
            return null;
        return new Fault(JobFaults.UpdatesShortened, what, "job.training",
            $"{DivergenceAdvice.Checks} 3. Only if both are correct, raise job.secure-aggregation.range.");
    }

    private static Fault? CheckStatistics(TrainingPlan plan, IReadOnlyList<RoundRecord> rounds)
    {
        var names = FormatOutOfRangeTensors(plan, rounds, areStatistics: true);
        if (names.Length == 0)
            return null;
        return new Fault(TrainingFaults.StatisticsBeyondRange,
            Invariant(
                $"A hospital clipped running statistics to {ModelBound.Weight:0e0}: {names}."), "job.model.statistics",
            "The model's predictions can be wrong. Scale the inputs of the network, for example to a standard "
                + "deviation of 1.");
    }

    private static Fault? CheckCap(TrainingPlan plan, IReadOnlyList<RoundRecord> rounds)
    {
        if (plan.Context.Participation.Fraction < 1)
            return null;
        var cap = plan.SecureAggregation.WeightCap;
        var countedWeight = rounds.Where(round => round.Dropped.IsEmpty).Max(round => (long?)round.TotalWeight);
        return cap >= DefaultCap && countedWeight > cap && countedWeight < 0.99 * plan.Patients
            ? new Fault(TrainingFaults.WeightCapped,
                Invariant($"No round counted all of the job's {plan.Patients:#,0} patients. A hospital ")
                    + Invariant($"probably has more than {cap:#,0} patients and is weighted as if it had only that ")
                    + "many. The model then "
                    + "differs from one trained on pooled data.", "job.secure-aggregation.weight-cap",
                "Submit the job under a different name, with ring-bits = 64 and a weight-cap above the largest "
                    + "hospital.")
            : null;
    }

    private static Fault? CheckSkippedRows(TrainingPlan plan, IReadOnlyList<RoundRecord> rounds)
    {
        if (!plan.Model.IsNetwork || plan.Context.Patients > 0 || plan.Context.Participation.Fraction < 1)
            return null;
        var complete = rounds.Where(round => round is { Dropped.IsEmpty: true, Failed: 0 });
        if (complete.Min(round => (long?)round.TotalWeight) is not { } countedWeight || countedWeight >= plan.Patients)
            return null;
        var orCap = countedWeight >= plan.SecureAggregation.WeightCap ? ", or the weight cap cut them off" : "";
        return new Fault(AnalysisFaults.RowsLeftOut,
            Invariant(
                $"A round left out up to {Math.Ceiling(100 - 100.0 * countedWeight / plan.Patients):0}% of the rows, ")
            + $"because their loss or gradient was not finite{orCap}.", "job.model",
            "Check that neither the network nor the loss divides by 0, as for an empty image or mask.");
    }

    // The scale suits the job's rows. A script may name far fewer patients as its weight.
    private static Fault? CheckRounding(TrainingPlan plan, IReadOnlyList<RoundRecord> rounds)
    {
        if (plan.Model.IsBuiltIn)
            return null;
        var step = rounds.Select(round => ComputeRoundingStep(plan, round)).DefaultIfEmpty().Max();
        if (step <= MaxRoundingStep)
            return null;
        return new Fault(TrainingFaults.UpdatesRounded,
            Invariant($"The hospitals' updates were rounded to steps of about {step:0.0e0}."),
            "job.secure-aggregation.ring-bits",
            "If the training needs smaller steps, as fine-tuning does, set job.secure-aggregation.ring-bits = 64.");
    }

    // The step of a hospital with the round's average weight.
    private static double ComputeRoundingStep(TrainingPlan plan, RoundRecord round)
    {
        var cohort = round.Included.Length + round.Dropped.Length;
        var encoding = TrainingEncoding.Choose(plan, cohort);
        return round.Included.Length / (encoding.Scale * round.TotalWeight);
    }

    // Empty if no tensor of this kind exceeded its range.
    private static string FormatOutOfRangeTensors(
        TrainingPlan plan, IReadOnlyList<RoundRecord> rounds, bool areStatistics)
    {
        var outOfRangeTensors = rounds.SelectMany(round => round.OutOfRangeTensors).ToHashSet();
        var names = plan.Model.Layout.Tensors
            .Where(tensor => tensor.IsStatistic == areStatistics && outOfRangeTensors.Contains(tensor.Name))
            .Select(tensor => $"'{UntrustedText.Sanitize(tensor.Name)}'").ToList();
        return string.Join(", ", names.Take(MaxNamed)) + (names.Count > MaxNamed ? " and others" : "");
    }

    private static Fault DescribeDivergence(TrainingPlan plan, string what)
    {
        if (plan.Model.IsScript)
            return new Fault(TrainingFaults.TrainingRanAway, what, "job.model.run", DivergenceAdvice.ScriptChecks);
        var advice = DivergenceAdvice.Checks;
        if (plan is { Model.IsNetwork: true, TakesLocalSteps: true })
            advice += $" 3. If the hospitals differ, the cause can be client drift. {ClientDrift.Advise(plan)}";
        return new Fault(TrainingFaults.TrainingRanAway, $"Training became unstable. {what}", "job.training", advice);
    }

    private static double Median(double[] values)
    {
        Array.Sort(values);
        return values[values.Length / 2];
    }
}
