using FedActors.Core.Results;
using FedActors.Learning.Training;
using FedActors.Reports.Papers;
using FedActors.Reports.Wording;
using FedActors.Tables.Patients;

namespace FedActors.Reports.Comparisons;

/// <summary>The tables of a training, for Python and R.</summary>
public static class TrainingTables
{
    /// <summary>The hospitals' test of the model, rounded for readers. Empty unless the result has a tested model.
    /// </summary>
    public static IEnumerable<TextTable> ListTests(JobResult result)
    {
        if (result.ModelFacts is not { } model || PaperTables.WriteMetrics(result) is not { } metrics)
            return [];
        return [metrics, .. EvaluationTables.List(result, CaseWords.Choose(DataStory.None, model))];
    }

    /// <summary>The table <c>comparison</c>: one row for each model of a simulation, with its metrics on the same
    /// patients. Null if the federated model has no metrics.</summary>
    public static ResultTable? Compare(RunSummary summary)
    {
        var federated = summary.Federated;
        if (federated.Failed is not null)
            return null;
        var metrics = ComparisonColumns.MetricsOf(federated);
        var rows = new List<ResultRow>();
        if (summary.IsCompared)
        {
            rows.AddRange(summary.Alone.ByHospital.Select(one => WriteRow("alone", one)));
            rows.Add(WriteRow("mean alone", summary.Alone.Mean));
            if (summary.HasEnsemble)
                rows.Add(WriteRow("ensemble", summary.Ensemble));
        }
        rows.Add(WriteRow("federated", federated));
        if (summary.IsCompared)
            rows.Add(WriteRow("pooled", summary.Pooled));
        return new ResultTable("comparison", ["model", "hospital", .. metrics.Select(federated.NameKey)], [.. rows]);

        ResultRow WriteRow(string model, ComparedMetrics figures) =>
            new([model, figures.Hospital ?? ""], [.. metrics.Select(figures.Of)]);
    }
}
