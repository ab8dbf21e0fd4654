using FedActors.Core.Results;
using FedActors.Learning.Rounds;
using FedActors.Reports.Papers;
using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Patients;

namespace FedActors.Reports.Comparisons;

/// <summary>The tables of a training, for Python and R.</summary>
public static class TrainingTables
{
    /// <summary>The hospitals' test of the model, rounded for readers. Empty unless the result has a tested model.
    /// </summary>
    public static IEnumerable<TextTable> ListEvaluationTables(JobResult result)
    {
        if (result.ModelMetadata is not { } model || PaperTables.CreateMetricsTable(result) is not { } metrics)
            return [];
        if (result.Evaluation is var (isHeldOut, _))
        {
            var name = isHeldOut ? "Tested patients (held out)" : "Tested patients (also trained on)";
            metrics = metrics with { Rows = [[name, result.FormatEvaluatedPatients()], .. metrics.Rows] };
        }
        return [metrics, .. EvaluationTables.List(result, CaseNouns.Choose(DataDescription.None, model, result.Label))];
    }

    /// <summary>Each model of a simulation, with its metrics on the same patients.</summary>
    public static IEnumerable<ComparedModel> ListModels(RunSummary summary)
    {
        if (summary.IsCompared)
        {
            foreach (var metrics in summary.Alone.ByHospital)
                yield return new ComparedModel("alone", metrics);
            yield return new ComparedModel("mean alone", summary.Alone.Mean);
            if (summary.HasEnsemble)
                yield return new ComparedModel("ensemble", summary.Ensemble);
        }
        yield return new ComparedModel("federated", summary.Federated);
        if (summary.Adapted is { } adapted)
        {
            foreach (var metrics in adapted.ByHospital)
                yield return new ComparedModel("adapted", metrics);
            yield return new ComparedModel("mean adapted", adapted.Mean);
        }
        if (summary.WithoutNoise is { } withoutNoise)
            yield return new ComparedModel("federated without differential privacy", withoutNoise);
        if (summary.IsCompared)
            yield return new ComparedModel("pooled", summary.Pooled);
    }

    /// <summary>Each hospital's local, federated and adapted model, with its metrics on that hospital's test patients.
    /// </summary>
    public static IEnumerable<ComparedModel> ListOnOwnPatients(RunSummary summary)
    {
        var federated = summary.Federated.ByHospital!.Select(metrics => new ComparedModel("federated", metrics));
        return [.. List("alone", summary.Alone), .. federated, .. List("adapted", summary.Adapted!)];

        static IEnumerable<ComparedModel> List(string name, AloneSummary models) =>
            from model in models.ByHospital
            where model.OwnPatients is not null
            select new ComparedModel(name, model.OwnPatients! with { Hospital = model.Hospital });
    }
}

/// <summary>A row of the table <c>comparison</c>.</summary>
public sealed record ComparedModel(string Model, ComparedMetrics Metrics);
