//  Warnings about a training
//      They follow from the records of the committed rounds. With differential privacy, the records have no loss and no
//      count.
//  FA-4030:  the training of a hospital diverged, or the median loss of the last rounds is 5% above the first loss, or
//            more than half of the gain is lost. The noisy losses of FedSGD are averaged over stretches of rounds. A
//            script measures its loss during its local steps, so good evaluations excuse a moderate rise.
//  FA-4031:  a hospital's update was longer than the range: in any round of a script, else in more than half of them.

using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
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

    /// <summary>The warnings, most serious first. Empty if training goes well, or if it uses differential privacy.
    /// </summary>
    /// <param name="plan">With its inputs decided.</param>
    /// <param name="allRounds">The job's committed rounds, from the first on.</param>
    public static IEnumerable<Fault> ListWarnings(TrainingPlan plan, IReadOnlyList<RoundRecord> allRounds)
    {
        if (!plan.TrainsWithoutNoise)
            return [];
        var rounds = RoundRecord.ListIterations(allRounds);
        var isExcused = plan.Model.IsScript && HasNotDegraded(plan.Metric, allRounds);
        var divergence = CheckFailures(plan, rounds) ?? CheckLosses(plan, rounds, isExcused);
        // If a model of FedActors diverges, a larger range would make it worse.
        var clipping = divergence is null || plan.Model.IsScript ? CheckClippedUpdates(plan, rounds) : null;
        Fault?[] warnings = [divergence, clipping, CheckSkippedRows(plan, rounds)];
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
        if (plan.Algorithm.SamplesLoss)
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
            + $"Beyond the range: {TrainingSumCheck.NameTensors(ListOutOfRangeTensors(plan, rounds))}.";
        if (plan.Model.IsScript)
            return new Fault(JobFaults.UpdatesShortened, what, "job.secure-aggregation.range",
                "If such a tensor holds running statistics, add it to job.model.statistics. Otherwise, check the scale "
                    + "of the script's inputs, or raise job.secure-aggregation.range.");
        if (rounds.Count < MinRounds || clippedRounds <= rounds.Count / 2)
            return null;
        return new Fault(JobFaults.UpdatesShortened, what, "job.training",
            $"{DivergenceAdvice.Checks} 3. Only if both are correct, raise job.secure-aggregation.range.");
    }

    private static Fault? CheckSkippedRows(TrainingPlan plan, IReadOnlyList<RoundRecord> rounds)
    {
        if (!plan.Model.IsNetwork || plan.Context.Patients > 0 || plan.Context.Participation.Fraction < 1)
            return null;
        var complete = rounds.Where(round => round is { Dropped.IsEmpty: true, Failed: 0 });
        if (complete.Min(round => (long?)round.TotalWeight) is not { } countedWeight || countedWeight >= plan.Patients)
            return null;
        var orCap = countedWeight >= plan.WeightCap ? ", or the weight cap cut them off" : "";
        return new Fault(AnalysisFaults.RowsLeftOut,
            Invariant(
                $"A round left out up to {Math.Ceiling(100 - 100.0 * countedWeight / plan.Patients):0}% of the rows, ")
            + $"because their loss or gradient was not finite{orCap}.", "job.model",
            "Check that neither the network nor the loss divides by 0, as for an empty image or mask.");
    }

    private static IEnumerable<ModelTensor> ListOutOfRangeTensors(TrainingPlan plan, IReadOnlyList<RoundRecord> rounds)
    {
        var names = rounds.SelectMany(round => round.OutOfRangeTensors).ToHashSet();
        return plan.Model.Layout.Tensors.Where(tensor => names.Contains(tensor.Name));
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
