using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Reports.Comparisons;

/// <summary>What each hospital gains from a private linear model, through local adaptation.</summary>
public static class HospitalGains
{
    /// <summary>The main metric of each hospital's local, federated and adapted model. Null unless the run has adapted
    /// the federated model.</summary>
    public static TextTable? CreateTable(RunSummary run)
    {
        if (run.Adapted is not { } adapted)
            return null;
        var metric = run.Federated.List()[0];
        var rows = ListRows(run, adapted);
        var mean = new Row("Mean", Average(rows.Select(row => row.Own)), Average(rows.Select(row => row.All)));

        string[] models = ["Local", "Federated", "Adapted"];
        var hasOwnTests = mean.Own.All(double.IsFinite);
        var heads = hasOwnTests
            ? ((string[])["own", "all"]).SelectMany(_ => models, (whose, model) => $"{model} on {whose} patients")
            : models;
        var patients = hasOwnTests ? "its own test patients and on all" : "all test patients";
        return new TextTable("adapted", $"{MetricInfo.Of(metric).Name} of each hospital's models, on {patients}",
            ["Hospital", .. heads], [.. rows.Append(mean).Select(FormatRow)])
        {
            Note = string.Join(' ', ListNotes(run, adapted)),
        };

        string[] FormatRow(Row row)
        {
            double[] values = hasOwnTests ? [.. row.Own, .. row.All] : row.All;
            return [row.Name, .. values.Select(value => ResultText.FormatMetricBriefly(metric, value))];
        }
    }

    /// <summary>The mean of the three models on each hospital's own test patients, in one sentence. Null unless the run
    /// has adapted the federated model and the hospitals have test patients.</summary>
    public static string? DescribeOwnPatients(RunSummary run)
    {
        if (run.Adapted is not { } adapted)
            return null;
        var means = Average(ListRows(run, adapted).Select(row => row.Own));
        if (!means.All(double.IsFinite))
            return null;
        var metric = run.Federated.List()[0];
        var texts = Array.ConvertAll(means, value => ResultText.FormatMetricBriefly(metric, value));
        return $"On their own patients, the hospitals' mean {MetricInfo.Of(metric).Name} is {texts[0]} alone, "
            + $"{texts[1]} with the federated model, and {texts[2]} after adapting it locally.";
    }

    private static List<Row> ListRows(RunSummary run, AloneSummary adapted)
    {
        var metric = run.Federated.List()[0];
        var federatedAt = run.Federated.ByHospital!.ToDictionary(metrics => metrics.Hospital!);
        return [.. run.Alone.ByHospital.Zip(adapted.ByHospital, ReadRow)];

        Row ReadRow(ComparedMetrics local, ComparedMetrics mixed) => new(local.Hospital!,
            [Read(local.OwnPatients), Read(federatedAt.GetValueOrDefault(local.Hospital!)), Read(mixed.OwnPatients)],
            [Read(local), Read(run.Federated), Read(mixed)]);

        double Read(ComparedMetrics? metrics) => metrics?.GetValue(metric) ?? double.NaN;
    }

    // Only hospitals with all three figures count, so that the three means can be compared.
    private static double[] Average(IEnumerable<double[]> figures)
    {
        var complete = figures.Where(values => values.All(double.IsFinite)).ToList();
        if (complete.Count == 0)
            return [double.NaN, double.NaN, double.NaN];
        return [.. complete[0].Select((_, model) => complete.Average(values => values[model]))];
    }

    private static IEnumerable<string> ListNotes(RunSummary run, AloneSummary adapted)
    {
        yield return "A hospital can obtain its local and adapted models with 'fedactors adapt --participant'. Both "
            + "contain its patient data. The mean covers the hospitals that have all three figures.";
        if (adapted.LeftOut > 0)
            yield return Invariant(
                $"{adapted.LeftOut:#,0} of {adapted.ByHospital.Length:#,0} hospitals could not adapt the ")
                + "model; see summary.json for the reasons.";
        if (run.Patients.HeldOut == 0)
            yield return "The federated model was trained on the test patients, so its figures and those of the "
                + "adapted models are optimistic.";
    }

    /// <param name="Own">The local, the federated and the adapted model on the hospital's own test patients.</param>
    /// <param name="All">The same on all test patients.</param>
    private sealed record Row(string Name, double[] Own, double[] All);
}
