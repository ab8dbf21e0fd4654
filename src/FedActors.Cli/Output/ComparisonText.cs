using FedActors.Reports.Comparisons;
using FedActors.Reports.Sections;
using FedActors.Reports.Wording;
using FedActors.Simulation.Runs;
using FedActors.Statistics.Evaluation.Measures;
using Spectre.Console;

namespace FedActors.Cli.Output;

/// <summary>
/// The results of a run, written for doctors: each model's metrics on the same held-out patients, the hospitals that
/// were missing, and what is not protected.
/// </summary>
internal static class ComparisonText
{
    public static void Print(IAnsiConsole console, ComparedRun outcome)
    {
        var summary = outcome.Summary;
        console.WriteLine(outcome switch
        {
            { AlreadyFinished: true } =>
                $"{summary.Job} was already finished, so nothing was trained. Use --fresh to start over.",
            { ResumedAfterRound: > 0 } =>
                Invariant($"{summary.Job}: {summary.Rounds:#,0} rounds, ")
                + Invariant($"resumed after round {outcome.ResumedAfterRound:#,0}."),
            _ =>
                $"{summary.Job}: {ResultText.Plural(summary.Rounds, "round")} in "
                    + $"{ResultText.Duration(TimeSpan.FromSeconds(Math.Max(0, summary.DurationSeconds)))}.",
        });
        console.WriteLine();
        if (summary.Federated.Failed is { } untested)
            console.WriteLine(untested);
        else
            PrintTable(console, summary, outcome.Words);
        foreach (var line in RunNotes.List(outcome))
            console.WriteLine(line);
        console.WriteLine();
        if (summary.Unseen is { } unseen)
            PrintUnseen(console, new UnseenTable(summary, unseen));
    }

    private static void PrintUnseen(IAnsiConsole console, UnseenTable unseen)
    {
        console.WriteLine($"{unseen.MetricName} at a hospital that took no part in the training:");
        var table = new Table().Border(TableBorder.Simple).AddColumn("Left out");
        foreach (var head in unseen.Heads)
            table.AddColumn(new TableColumn(Markup.Escape(head)).RightAligned());
        foreach (var row in unseen.ListRows())
        {
            var style = new Style(decoration: row.IsSummary ? Decoration.Bold : Decoration.None);
            table.AddRow(row.Cells.Prepend(row.Label).Select(cell => new Text(cell, style)));
        }
        console.Write(table);
        foreach (var remark in unseen.ListRemarks())
            console.WriteLine(remark);
        console.WriteLine();
    }

    /// <param name="summary">Its federated model has metrics.</param>
    public static void PrintTable(IAnsiConsole console, RunSummary summary, CaseNouns words)
    {
        var outcomeKind = summary.Federated.Outcome;
        var columns = ComparisonColumns.Of(summary.Federated, words, summary.Test);
        console.WriteLine(
            $"On {summary.DescribeHeldOut(words)}{summary.Test.FormatClassCounts(outcomeKind, words)}:");

        var table = new Table().Border(TableBorder.Simple).AddColumn("");
        foreach (var (name, _, _) in columns)
            table.AddColumn(new TableColumn(Markup.Escape(ResultText.Capitalize(name))).RightAligned());
        if (summary.IsCompared)
        {
            foreach (var row in summary.Alone.ListRows(defaultMeanLabel: "Mean of the above"))
            {
                var trainedOn = row.IsMean ? "" : Invariant($" ({row.Metrics.TrainedOn:#,0} {words.Case})");
                AddRow(table, row.Label + trainedOn, row.Metrics);
            }
            table.AddEmptyRow();
            if (summary.HasEnsemble)
                AddRow(table, "Mean of the hospitals' predictions", summary.Ensemble);
        }
        AddRow(table, summary.FederatedName, summary.Federated, new Style(decoration: Decoration.Bold));
        if (summary.WithoutNoise is { } withoutNoise)
            AddRow(table, "Federated model without DP", withoutNoise);
        if (summary.IsCompared)
            AddRow(table, "All data pooled in one place", summary.Pooled);
        console.Write(table);
        if (PrivacyCostVerdict.Describe(summary) is { } verdict)
            console.WriteLine(verdict);
        if (HospitalGains.CreateTable(summary, maxHospitals: 10) is { } gains)
            ResultTablePrinter.PrintTables(console, [gains], explains: true);

        void AddRow(Table table, string name, Metrics figures, Style? style = null) =>
            table.AddRow(columns.Select(column => column.Text(figures)).Prepend(name)
                .Select(cell => new Text(cell, style)));
    }
}
