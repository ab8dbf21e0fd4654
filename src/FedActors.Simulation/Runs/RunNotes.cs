using FedActors.Protocol.Text;
using FedActors.Reports.Comparisons;
using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Simulation.Runs;

/// <summary>Explains a run's results to clinicians: what the metrics mean, which hospitals dropped out, and which
/// privacy protections applied.</summary>
public static class RunNotes
{
    /// <summary>One or two sentences in each entry.</summary>
    public static IEnumerable<string> List(ComparedRun outcome)
    {
        var summary = outcome.Summary;
        if (outcome.Warning is { } warning)
            yield return $"Warning {warning}";
        foreach (var line in summary.Federated.Failed is null ? ExplainMetrics(summary) : [])
            yield return line;
        if (summary.Patients.WithoutPart is > 0 and var leftOut)
            yield return Invariant($"Left out: {leftOut:#,0} of {summary.Patients.Total:#,0} {outcome.Words.Case}. ")
                + "The report says why.";
        var participation = summary.Participation;
        yield return participation.IncludedEveryRound == summary.Hospitals
            ? Invariant($"Took part: all {summary.Hospitals:#,0} hospitals in every round.")
            : Invariant($"Took part: {participation.IncludedEveryRound:#,0} of {summary.Hospitals:#,0} hospitals in ")
                + $"every round; {DescribeDropouts(outcome)}.";
        yield return summary.SecureAggregation.Enabled
            ? "Secure aggregation: on. The hub could read nothing. Hospitals could read only sums of at least "
                + Invariant($"{summary.SecureAggregation.Threshold:#,0} hospitals.")
            : "Secure aggregation: left out in this simulation. Real nodes always mask their updates.";
        foreach (var line in ExplainPrivacy(summary.Privacy))
            yield return line;
    }

    private static IEnumerable<string> ExplainMetrics(RunSummary summary)
    {
        foreach (var reason in summary.ExplainMissingComparisons())
            yield return reason;
        var federated = summary.Federated;
        foreach (var metric in federated.ListLeading())
        {
            var interval = ResultText.FormatInterval(
                federated.FindInterval(metric), value => ResultText.FormatMetric(metric, value));
            if (interval.Length > 0)
                yield return $"95 % interval of the federated model's {MetricInfo.Of(metric).Name}: {interval}.";
        }
        var isBinary = federated.Missed is not null;
        var metrics = isBinary ? federated.Own.Select(custom => custom.Metric) : ComparisonColumns.MetricsOf(federated);
        foreach (var metricInfo in metrics.Select(MetricInfo.Of))
            yield return $"{metricInfo.Name}: {metricInfo.Meaning}";
        if (federated.ByClass is not null)
            yield return $"{MaskText.DescribeClasses(federated)} False findings: the share of the other patients in "
                + "whom the model marks a pixel.";
        if (federated.CIndex is not null)
            yield return "This comparison pools the held-out patients. The result's own C-index compares only patients "
                + "of the same hospital.";
        if (isBinary)
            yield return "AUROC: 1 means that every positive case ranks above every negative case; 0.5 means chance. "
                + "The other metrics count a probability of at least "
                + $"{ResultText.ExactPercent(summary.Threshold ?? 0.5)} as positive.";
    }

    private static IEnumerable<string> ExplainPrivacy(PrivacySummary privacy)
    {
        if (privacy.Mode == PrivacySummary.Off)
        {
            yield return "Differential privacy: off. There is no limit on what the model may reveal about one patient.";
            yield break;
        }
        yield return $"Differential privacy: {privacy.Mode}, "
            + $"epsilon at most {ResultText.PrivacyBound(privacy.Epsilon)} "
            + $"at delta {ResultText.PrivacyBound(privacy.Delta)} for one {privacy.Unit}, added or removed.";
        if (privacy.Caveat.Length > 0)
            yield return privacy.Caveat;
        // Hospitals with the same policy and the same jobs have spent the same budget. They share one line.
        foreach (var group in privacy.ByHospital.GroupBy(
            hospitalPrivacy => (hospitalPrivacy.Epsilon, hospitalPrivacy.Delta, hospitalPrivacy.Budget))
            .OrderByDescending(group => group.Key.Epsilon))
        {
            var hospitalList = FormatHospitals(
                [.. group.Select(hospitalPrivacy => hospitalPrivacy.Hospital)], privacy.ByHospital.Length);
            yield return $"Spent in the ledgers of this run by {hospitalList}: "
                + $"epsilon {ResultText.PrivacyBound(group.Key.Epsilon)} "
                + $"of {ResultText.PrivacyBound(group.Key.Budget)} at delta "
                + $"{ResultText.PrivacyBound(group.Key.Delta)}; "
                + $"{NumberText.Of(group.First().Left, 4)} left.";
        }
    }

    private static string DescribeDropouts(ComparedRun outcome)
    {
        var dropouts = outcome.Rounds
            .SelectMany(line => line.Dropped)
            .GroupBy(dropped => (dropped.Hospital, dropped.Reason))
            .OrderByDescending(group => group.Count()).ThenBy(group => group.Key.Hospital, StringComparer.Ordinal)
            .Select(group => Invariant($"{group.Key.Hospital} dropped out of {group.Count():#,0} ({group.Key.Reason})"))
            .ToList();
        if (dropouts.Count == 0)
            return "the others were not invited to every round";
        var shown = string.Join("; ", dropouts.Take(5));
        return dropouts.Count <= 5 ? shown : Invariant($"{shown}; and {dropouts.Count - 5:#,0} more in the report");
    }

    private static string FormatHospitals(List<string> hospitals, int totalHospitals)
    {
        if (hospitals.Count == totalHospitals)
            return Invariant($"each of the {totalHospitals:#,0} hospitals");
        if (hospitals.Count <= 5)
            return string.Join(", ", hospitals);
        return Invariant($"{hospitals[0]} and {hospitals.Count - 1:#,0} more");
    }
}
