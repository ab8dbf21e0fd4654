using FedActors.Reports.Comparisons;
using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Reports.Sections;

/// <summary>The main metric at each hospital that was left out, for the console and the report.</summary>
/// <param name="hospitals">The <see cref="RunSummary.Unseen"/> of <paramref name="run"/>.</param>
public sealed class UnseenTable(RunSummary run, IReadOnlyList<UnseenHospital> hospitals)
{
    // All means are over the same hospitals, so that a reader can compare them.
    private readonly List<UnseenHospital> _measured =
        [.. hospitals.Where(unseenHospital => HasMain(unseenHospital.Federated))];

    public Metric Metric { get; } = hospitals.First(hospital => hospital.Federated.Failed is null).Federated.List()[0];

    public string MetricName => MetricInfo.Of(Metric).Name;

    /// <summary>The heads of the rows' cells.</summary>
    public string[] Heads => ["Evaluated on", "Federated (95% CI)", .. IsCompared ? (string[])["Alone", "Pooled"] : []];

    /// <summary>The mean of the federated models' metric; NaN if no hospital has it.</summary>
    public double Mean => Average(hospital => hospital.Federated);

    private bool IsCompared =>
        hospitals.Any(hospital => hospital.Alone.Failed is null || hospital.Pooled.Failed is null);

    /// <summary>One row for each hospital, and then their mean.</summary>
    public IEnumerable<UnseenRow> ListRows()
    {
        foreach (var hospital in hospitals)
        {
            var value = hospital.Federated.GetValue(Metric);
            var federated = ResultText.WithInterval(value, hospital.Federated.FindInterval(Metric), Write);
            var alone = hospital.Alone.GetValue(Metric);
            string[] cells =
                [Invariant(
                    $"{hospital.Federated.N:#,0}"), federated, Write(alone), Write(hospital.Pooled.GetValue(Metric))];
            yield return new UnseenRow(hospital.Hospital, cells[..Heads.Length], hospital.Federated, alone);
        }
        if (_measured.Average(hospital => hospital.Federated) is not { } mean)
            yield break;
        var meanAlone = Average(hospital => hospital.Alone);
        string[] means = ["", Write(Mean), Write(meanAlone), Write(Average(hospital => hospital.Pooled))];
        yield return new UnseenRow(Invariant($"Mean of {_measured.Count:#,0}"), means[..Heads.Length], mean, meanAlone)
        {
            IsSummary = true,
        };
    }

    /// <summary>The mean in one sentence, without any count of patients.</summary>
    public string Summarise() =>
        "A simulation trained the same job without each hospital in turn. At the hospital that was left out, the "
        + $"{MetricName} was {Write(Mean)} on average. No epsilon covers this figure.";

    /// <summary>What a reader of the rows must know, one or two sentences each.</summary>
    public IEnumerable<string> ListRemarks()
    {
        if (double.IsFinite(Mean + run.Federated.GetValue(Metric)) && run.Patients.HeldOut > 0)
            yield return $"On average, the {MetricName} is {Write(Mean)} at an unseen hospital. It is "
                + $"{Write(run.Federated.GetValue(Metric))} on the combined held-out patients of the participating "
                + "hospitals.";
        if (IsCompared)
            yield return "Alone: the mean of the other hospitals' single-hospital models. Pooled: one model trained on "
                + "their pooled data.";
        foreach (var hospital in _measured.Where(hospital => hospital.Federated.ListClassesWithoutDice().Count > 0))
            yield return MaskText.DescribeOmissions(hospital.Federated, $"The Dice at {hospital.Hospital}");
        var whyUndefined = run.Federated.ByClass is null
            ? "All its patients have the same outcome."
            : "All its true masks are empty.";
        foreach (var unseenHospital in hospitals.Except(_measured))
            yield return $"{unseenHospital.Hospital} has no {MetricName} and is excluded from the mean. "
                + (unseenHospital.Federated.Failed ?? whyUndefined);
        if (run.Privacy.Mode != PrivacySummary.Off)
            yield return "Only the federated models have noise, and each has the job's whole epsilon. No ledger was "
                + "charged for them, and their evaluations have no noise. This is allowed only in a simulation.";
    }

    private static bool HasMain(Metrics metrics) => double.IsFinite(metrics.Main ?? double.NaN);

    private double Average(Func<UnseenHospital, Metrics> model) =>
        _measured.Select(hospital => model(hospital).GetValue(Metric)).DefaultIfEmpty(double.NaN).Average();

    private string Write(double value) => ResultText.FormatMetricBriefly(Metric, value);
}

/// <param name="Cells">One for each of <see cref="UnseenTable.Heads"/>.</param>
/// <param name="Alone">The main metric of the other hospitals' own models; NaN if there are none.</param>
public sealed record UnseenRow(string Label, string[] Cells, Metrics Federated, double Alone)
{
    /// <summary>Whether the row is the mean of the others.</summary>
    public bool IsSummary { get; init; }
}
