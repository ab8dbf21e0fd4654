using FedActors.Analyses.Evaluation;
using FedActors.Protocol.Numerics;
using FedActors.Reports;
using FedActors.Reports.Comparisons;
using FedActors.Simulation;
using Spectre.Console;

namespace FedActors.Cli;

/// <summary>
/// The results of a run, written for doctors: each model's metrics on the same held-out patients, the hospitals that
/// were missing, and what is not protected.
/// </summary>
internal static class Comparison
{
    private const int LongestList = 60;

    public static void Print(IAnsiConsole console, RunOutcome outcome)
    {
        var summary = outcome.Summary;
        console.WriteLine(outcome switch
        {
            { AlreadyFinished: true } =>
                $"{summary.Job} was already finished, so nothing was trained. Use --fresh to start over.",
            { ResumedAfterRound: > 0 } =>
                $"{summary.Job}: {summary.Rounds:#,0} rounds, resumed after round {outcome.ResumedAfterRound:#,0}.",
            _ =>
                $"{summary.Job}: {ResultText.Plural(summary.Rounds, "round")} in "
                    + $"{ResultText.Duration(TimeSpan.FromSeconds(Math.Max(0, summary.DurationSeconds)))}.",
        });
        console.WriteLine();
        if (summary.Federated.Failed is { } untested)
            console.WriteLine(untested);
        else
            PrintTable(console, outcome);
        foreach (var line in Remarks(outcome))
            console.WriteLine(line);
        console.WriteLine();
        console.WriteLine($"Report: {Path.Combine(outcome.OutDirectory, "report.html")}");
    }

    private static void PrintTable(IAnsiConsole console, RunOutcome outcome)
    {
        var (summary, words) = (outcome.Summary, outcome.Words);
        var outcomeKind = summary.Federated.Outcome;
        var columns = ComparisonColumns.Of(summary.Federated, words, summary.Test);
        console.WriteLine(
            $"On {summary.HeldOutText(words)}{summary.Test.Shares(outcomeKind, words)}:");

        var table = new Table().Border(TableBorder.Simple).AddColumn("");
        foreach (var (name, _, _) in columns)
            table.AddColumn(new TableColumn(Markup.Escape(Capital(name))).RightAligned());
        var alone = summary.Alone.ByHospital;
        if (summary.IsCompared)
        {
            foreach (var one in summary.Alone.Shown(LongestList))
                AddRow(table, $"{one.Hospital} alone ({one.TrainedOn:#,0} {words.Case})", one);
            AddRow(
                table, alone.Length > LongestList ? $"Mean of all {alone.Length:#,0}" : "Mean of the above",
                summary.Alone.Mean);
            table.AddEmptyRow();
            if (summary.HasEnsemble)
                AddRow(table, "Mean of the hospitals' predictions", summary.Ensemble);
        }
        AddRow(table, "Federated model", summary.Federated, new Style(decoration: Decoration.Bold));
        if (summary.IsCompared)
            AddRow(table, "All data pooled in one place", summary.Pooled);
        console.Write(table);

        void AddRow(Table table, string name, Metrics figures, Style? style = null) =>
            table.AddRow(columns.Select(column => column.Text(figures)).Prepend(name)
                .Select(cell => new Text(cell, style)));
    }

    private static IEnumerable<string> Remarks(RunOutcome outcome)
    {
        var summary = outcome.Summary;
        if (outcome.Warning is { } warning)
            yield return $"Warning {warning}";
        foreach (var line in summary.Federated.Failed is null ? Figures(summary) : [])
            yield return line;
        if (summary.Patients.WithoutPart is > 0 and var leftOut)
            yield return $"Left out: {leftOut:#,0} of {summary.Patients.Total:#,0} {outcome.Words.Case}. "
                + "The report says why.";
        var participation = summary.Participation;
        yield return participation.IncludedEveryRound == summary.Hospitals
            ? $"Took part: all {summary.Hospitals:#,0} hospitals in every round."
            : $"Took part: {participation.IncludedEveryRound:#,0} of {summary.Hospitals:#,0} hospitals in every round; "
                + $"{Missing(outcome)}.";
        yield return summary.SecureAggregation.Enabled
            ? "Secure aggregation: on. The coordinator could read only sums of at least "
                + $"{summary.SecureAggregation.Threshold:#,0} hospitals."
            : "Secure aggregation: off. The coordinator could read each hospital's update.";
        foreach (var line in PrivacyOf(summary.Privacy))
            yield return line;
    }

    private static IEnumerable<string> Figures(RunSummary summary)
    {
        foreach (var reason in summary.NotCompared())
            yield return reason;
        var federated = summary.Federated;
        foreach (var metric in federated.ListLeading())
        {
            var between = ResultText.Between(federated.FindInterval(metric), value => ResultText.Of(metric, value));
            if (between.Length > 0)
                yield return $"95 % interval of the federated model's {MetricInfo.Of(metric).Name}: {between}.";
        }
        var isBinary = federated.Missed is not null;
        var explained = isBinary ? federated.Own.Select(own => own.Metric) : ComparisonColumns.MetricsOf(federated);
        foreach (var figure in explained.Select(MetricInfo.Of))
            yield return $"{figure.Name}: {figure.Meaning}";
        if (isBinary)
            yield return "AUROC: 1 means that every positive case ranks above every negative case; 0.5 means chance. "
                + "The other metrics count a probability of at least "
                + $"{ResultText.Choice(summary.Threshold ?? 0.5)} as positive.";
    }

    private static IEnumerable<string> PrivacyOf(PrivacySummary privacy)
    {
        if (privacy.Mode == PrivacySummary.Off)
        {
            yield return "Differential privacy: off. There is no limit on what the model may reveal about one patient.";
            yield break;
        }
        var shown = privacy.EpsilonPld > 0
            ? $" ({ResultText.Bound(privacy.EpsilonPld)} by privacy-loss distributions)"
            : "";
        yield return $"Differential privacy: {privacy.Mode}, "
            + $"epsilon at most {ResultText.Bound(privacy.Epsilon)}{shown} "
            + $"at delta {ResultText.Bound(privacy.Delta)} for one {privacy.Unit}, added or removed.";
        if (privacy.Caveat.Length > 0)
            yield return privacy.Caveat;
        // Hospitals with the same policy and the same jobs have spent the same budget. They share one line.
        foreach (var group in privacy.ByHospital.GroupBy(one => (one.Epsilon, one.Delta, one.Budget))
            .OrderByDescending(group => group.Key.Epsilon))
        {
            var who = group.Count() == privacy.ByHospital.Length ? $"each of the {group.Count():#,0} hospitals"
                : group.Count() <= 5 ? string.Join(", ", group.Select(one => one.Hospital))
                : $"{group.First().Hospital} and {group.Count() - 1:#,0} more";
            yield return $"Spent in all jobs by {who}: epsilon {ResultText.Bound(group.Key.Epsilon)} "
                + $"of {ResultText.Bound(group.Key.Budget)} at delta {ResultText.Bound(group.Key.Delta)}; "
                + $"{NumberText.Of(group.First().Left, 4)} left.";
        }
    }

    private static string Missing(RunOutcome outcome)
    {
        var missed = outcome.Rounds
            .SelectMany(line => line.Dropped)
            .GroupBy(dropped => (dropped.Hospital, dropped.Reason))
            .OrderByDescending(group => group.Count()).ThenBy(group => group.Key.Hospital, StringComparer.Ordinal)
            .Select(group => $"{group.Key.Hospital} dropped out of {group.Count():#,0} ({group.Key.Reason})")
            .ToList();
        if (missed.Count == 0)
            return "the others were not invited to every round";
        var shown = string.Join("; ", missed.Take(5));
        return missed.Count <= 5 ? shown : $"{shown}; and {missed.Count - 5:#,0} more in the report";
    }

    private static string Capital(string text) => text.Length == 0 ? text : char.ToUpperInvariant(text[0]) + text[1..];
}
