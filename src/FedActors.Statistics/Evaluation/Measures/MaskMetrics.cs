//  The metrics of a segmentation
//      Each class has a mean Dice over the patients who have it, and a share of false findings among the others. The
//      headline is the mean over the classes that have a Dice, so it follows from the published figures alone.
//  Interval: the classes share their patients. The standard error of their mean is at most the mean of their standard
//            errors, however they are correlated (Minkowski's inequality), so the headline averages their limits.

using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Protocol.Text;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Inference;

namespace FedActors.Statistics.Evaluation.Measures;

/// <summary>Combines and publishes the <see cref="ClassMetrics"/> of a mask, with and without differential privacy.
/// </summary>
public static class MaskMetrics
{
    /// <summary>The name of a mask's only class if the job declares no labels.</summary>
    public const string Foreground = "foreground";

    /// <summary>The empty sums of a mask. Each class has one for its Dice, and then one for its false findings.
    /// </summary>
    public static ImmutableArray<MetricSums> CreateSums(IEnumerable<string> classes) =>
    [
        .. from name in classes
           from metric in new[] { Metric.Dice, Metric.FalseFindings }
           select new MetricSums(metric, Tested: 0) { Class = name },
    ];

    /// <summary>The metrics with exact counts; null if too few patients were tested.</summary>
    /// <param name="sums">In the order of <see cref="CreateSums"/>.</param>
    /// <param name="small">Decides which classes are too small for an estimate.</param>
    public static EvaluatedMetrics? Estimate(IReadOnlyList<MetricSums> sums, int minPatients, SmallCounts small)
    {
        var patients = sums[0].Patients + sums[1].Patients;
        if (patients < minPatients)
            return null;
        return Combine([.. sums.Chunk(2).Select(pair => EstimateClass(pair[0], pair[1], small))], patients);
    }

    /// <summary>The metrics of the classes, led by their mean Dice. That is NaN if no class has a Dice.</summary>
    /// <param name="patients">All tested patients, whichever classes they have.</param>
    internal static EvaluatedMetrics Combine(IReadOnlyList<ClassMetrics> classes, double patients)
    {
        var known = classes.Select(item => item.Dice).Where(dice => !double.IsNaN(dice.Mean))
            .DefaultIfEmpty(CustomMetric.CreateUnknown(Metric.Dice, patients)).ToList();
        var mean = new CustomMetric(Metric.Dice,
            known.Average(dice => dice.Mean), known.Average(dice => dice.Low), known.Average(dice => dice.High),
            patients);
        return new EvaluatedMetrics { N = patients, Own = [mean], ByClass = classes };
    }

    /// <summary>Adds the metrics and their methods to a result, and warns of each class without a Dice.</summary>
    /// <param name="metrics">With counts that may be published.</param>
    /// <param name="shortage">A sentence that says how many patients a class needs.</param>
    public static JobResult Publish(EvaluatedMetrics metrics, string shortage, JobResult result)
    {
        result = result.WithMetrics(metrics).Explain("A patient's Dice was computed from the summed overlaps and sizes "
            + "of all their masks, at the network's resolution. The Dice for a class is the mean over the patients who "
            + "have that class. Any other patient counts as a false finding if the network marks at least one pixel.");
        if (metrics.ByClass!.Count > 1)
            result = result.Explain("The overall Dice is the mean over classes. Its confidence interval averages the "
                + "limits of the classes, which is conservative however they are correlated.");
        var missing = metrics.ListClassesWithoutDice();
        if (missing.Count == 0)
            return result;
        var consequence = missing.Count == metrics.ByClass.Count
            ? "The result therefore has no overall Dice."
            : "The overall Dice is the mean over the remaining classes only.";
        return result.Warn(EvaluationFaults.ClassWithoutDice,
            $"The hospitals' evaluation has no Dice for {NameClasses(missing)}. {shortage} {consequence}");
    }

    /// <summary>Such as "class 4" or "classes 1, 4".</summary>
    public static string NameClasses(IReadOnlyList<string> classes) => classes switch
    {
        [Foreground] => "the foreground class",
        [var only] => $"class {only}",
        _ => $"classes {TruncatedList.Of(classes)}",
    };

    /// <summary>The rows of one group in the table <c>performance</c>: first its mean, and then each class. A subgroup
    /// has a mean only if all its classes have a Dice, because means over different classes cannot be compared.
    /// </summary>
    /// <param name="metrics">With counts that may be published.</param>
    internal static IEnumerable<PerformanceRow> Tabulate(PerformanceRow group, Metrics metrics)
    {
        var mean = metrics.Own[0];
        if (group.Level.Length > 0 && metrics.ListClassesWithoutDice().Count > 0)
            mean = CustomMetric.CreateUnknown(Metric.Dice, mean.Patients);
        var noFindings = CustomMetric.CreateUnknown(Metric.FalseFindings, patients: 0);
        yield return group with { Own = [.. mean.ToColumns(), .. noFindings.ToColumns()] };
        foreach (var (name, dice, falseFindings) in metrics.ByClass!)
        {
            yield return group with
            {
                Class = name,
                Patients = PublishedCount.Unrounded(dice.Patients),
                Own = [.. dice.ToColumns(), .. falseFindings.ToColumns()],
            };
        }
    }

    private static ClassMetrics EstimateClass(MetricSums ofClass, MetricSums ofOthers, SmallCounts small)
    {
        var dice = ofClass.Estimate(small.Minimum) ?? CustomMetric.CreateUnknown(Metric.Dice, ofClass.Patients);
        if (dice is { Patients: 1, Mean: not double.NaN })
            dice = dice with { Low = 0, High = 1 };
        var findings = CustomMetric.CreateUnknown(Metric.FalseFindings, ofOthers.Patients);
        // A share and its interval reveal their denominator, and with it the hidden size of a small class.
        if (!small.IsSmall(ofClass.Patients) && ofOthers.Estimate(small.Minimum) is { } share)
        {
            var (low, high) = Interval.Wilson(share.Mean, share.Patients);
            findings = share with { Low = low, High = high };
        }
        return new ClassMetrics(ofClass.Class!, dice, findings);
    }
}
