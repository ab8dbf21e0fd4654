using FedActors.Protocol.Text;
using FedActors.Reports.Comparisons;
using FedActors.Reports.Sections;
using FedActors.Reports.Wording;
using FedActors.Simulation.Runs;
using FedActors.Statistics.Evaluation.Measures;
using Spectre.Console;

namespace FedActors.Cli.Output;

/// <summary>Prints the result of a simulated training on one screen of 80 by 24 characters. The report has the
/// details.</summary>
internal static class ComparisonText
{
    private const int MaxListedHospitals = 5;
    private const int ScreenWidth = 80, MinLabelWidth = 20;

    private static readonly Style Highlight = new(Color.Green, decoration: Decoration.Bold);

    public static void Print(IAnsiConsole console, ComparedRun outcome)
    {
        var summary = outcome.Summary;
        console.WriteLine(DescribeRun(outcome));
        if (summary.Federated.Failed is { } untested)
            console.WriteLine(untested);
        else
            PrintComparison(console, summary, outcome.Nouns);
        if (summary.Unseen is { } unseen)
            PrintUnseen(console, new UnseenTable(summary, unseen));
        console.WriteLine(DescribePrivacy(summary));
        if (summary.Privacy.Caveat.Length > 0)
            console.WriteLine(summary.Privacy.Caveat);
    }

    /// <summary>Prints the table and the verdict.</summary>
    /// <param name="summary">Its federated model has metrics.</param>
    public static void PrintComparison(IAnsiConsole console, RunSummary summary, CaseNouns words)
    {
        var classCounts = summary.Test.FormatClassCounts(summary.Federated.Outcome, words);
        console.WriteLine($"Test set: {summary.DescribeHeldOut(words)}{classCounts}");
        console.WriteLine();
        PrintTable(console, summary);
        console.WriteLine();
        string?[] paragraphs =
        [
            ComparisonVerdict.Describe(summary),
            HospitalGains.DescribeOwnPatients(summary),
            .. summary.IsCompared ? summary.ExplainMissingComparisons() : [],
        ];
        foreach (var paragraph in paragraphs.OfType<string>())
            console.WriteLine(paragraph);
    }

    private static string DescribeRun(ComparedRun outcome)
    {
        var summary = outcome.Summary;
        if (outcome.AlreadyFinished)
            return $"{summary.Job} was already finished. Use --fresh to train it again.";
        var ending = outcome.ResumedAfterRound > 0
            ? $", resumed after round {ResultText.Count(outcome.ResumedAfterRound)}"
            : $" in {ResultText.Duration(TimeSpan.FromSeconds(Math.Max(0, summary.DurationSeconds)))}";
        return $"{summary.Job}: {NumberText.Plural(summary.Hospitals, "simulated hospital")}, "
            + $"{NumberText.Plural(summary.Rounds, "training round")}{ending}";
    }

    private static string DescribePrivacy(RunSummary summary)
    {
        if (summary.Privacy.Mode == PrivacySummary.Off)
            return "Privacy: no differential privacy, so the model may reveal individual patients.";
        var masks = summary.SecureAggregation.Enabled ? ", with secure aggregation" : "; masking was not simulated";
        return $"Privacy: epsilon {ResultText.PrivacyBound(summary.Privacy.Epsilon)} "
            + $"and delta {ResultText.PrivacyBound(summary.Privacy.Delta)} per patient{masks}.";
    }

    private static void PrintTable(IAnsiConsole console, RunSummary summary)
    {
        var main = summary.Federated.List()[0];
        var score = ComparisonColumns.ChooseScore(summary.Federated);
        var allPatients = summary.Alone.ByHospital.Sum(hospital => hospital.TrainedOn);
        var alone = summary.IsCompared ? summary.Alone.ListRows(MaxListedHospitals) : [];
        var federated = FormatRow(summary.FederatedName, summary.Patients.Trained, summary.Federated);
        List<string[]> rows =
        [
            ["Model", "Patients", MetricInfo.Of(main).Name, "95% CI", MetricInfo.Of(score).Name],
            .. alone.Select(row => FormatRow(row.Label, row.Metrics.TrainedOn, row.Metrics)),
            federated,
        ];
        if (summary.WithoutNoise is { } withoutNoise)
            rows.Add(FormatRow(RunSummary.WithoutNoiseName, allPatients, withoutNoise));
        if (summary.IsCompared)
            rows.Add(FormatRow(RunSummary.PooledName, allPatients, summary.Pooled));

        var columns = score == main ? federated.Length - 1 : federated.Length;
        var widths = Enumerable.Range(0, columns).Select(column => rows.Max(row => row[column].Length)).ToList();
        widths[0] = Math.Min(widths[0], Math.Max(MinLabelWidth, ScreenWidth - widths.Skip(1).Sum(width => width + 2)));
        foreach (var row in rows)
        {
            var label = Shorten(row[0], widths[0]);
            var cells = widths.Select((width, k) => k == 0 ? label.PadRight(width) : row[k].PadLeft(width));
            console.WriteLine(string.Join("  ", cells).TrimEnd(), row == federated ? Highlight : Style.Plain);
        }

        string[] FormatRow(string label, int? trainedOn, ComparedMetrics model) =>
        [
            label,
            trainedOn is null ? "" : ResultText.Count(trainedOn),
            Format(main, model.GetValue(main)),
            model.FindInterval(main) is var (low, high) && double.IsFinite(low + high)
                ? $"{Format(main, low)}–{Format(main, high)}"
                : "",
            Format(score, model.GetValue(score)),
        ];

        static string Format(Metric metric, double value) => ResultText.FormatMetricBriefly(metric, value);
    }

    private static string Shorten(string label, int width)
    {
        if (label.Length <= width)
            return label;
        label = label.Replace(" hospital alone", " alone", StringComparison.Ordinal);
        // The names of hospitals often differ only at their end.
        return label.Length <= width ? label : $"{label[..(width / 2)]}…{label[^((width - 1) / 2)..]}";
    }

    private static void PrintUnseen(IAnsiConsole console, UnseenTable unseen)
    {
        console.WriteLine();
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
}
