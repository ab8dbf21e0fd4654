using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Protocol.Studies;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;

namespace FedActors.Learning.Plans;

/// <summary>Whether two jobs of one study have patients in common.</summary>
public enum Overlap { None, Unknown, Shared }

/// <summary>Who is in a result, as far as the job's settings say it. This decides whether a later test is honest.
/// </summary>
/// <param name="Where">The job's filter; null if it keeps every row.</param>
/// <param name="Columns">The names that the filter reads, also through variables.</param>
/// <param name="Hospitals">Null unless the filter names hospitals.</param>
/// <param name="HeldOutShare">0 to 1: the patients who never trained the model. Null if the job is no training.</param>
public sealed record SelectedPatients(string? Where, string[] Columns, string[]? Hospitals, double? HeldOutShare)
{
    public static SelectedPatients FromResult(JobResult result)
    {
        var variables = StoredVariables.Of(result);
        var names = ExpressionText.ListNames(result.Where ?? "").ToList();
        var sources = variables.ListSources(names).Entries.Select(column => column.Name);
        string[] columns = [.. names.Union(sources, StringComparer.OrdinalIgnoreCase)];
        return new SelectedPatients(result.Where, columns, result.SelectedHospitals, result.HeldOutShare);
    }

    /// <summary>Says in a job's result that its test has patients who trained the model that it started from.</summary>
    public static JobResult WarnOfTrainedPatients(JobContext job, JobResult result)
    {
        if (WarmStartMetadata.Read(job).Patients is not { } trained)
            return result;
        if (result.HeldOutShare is not { } share)
            return trained.Compare(FromResult(result)) == Overlap.Shared ? WarnOfValidation(job, result) : result;
        // A larger share holds out the patients of a smaller one too.
        if (trained.HeldOutShare is not { } earlier || earlier >= share)
            return result;
        result = result.WithHeldOutShare(earlier);
        if (result.Evaluation is not { HeldOut: true } test)
            return result;
        return result.WithEvaluation(test with { HeldOut = false }).Warn(AnalysisFaults.MetricsTooGood,
            "The model that this job started from held out fewer patients, or none, so it was trained on test patients "
            + "and the metrics are optimistic. For a fair evaluation, train without start-from.");
    }

    /// <summary>Only filters that read a common column can keep two jobs' patients apart.</summary>
    public Overlap Compare(SelectedPatients other)
    {
        var areHospitalsKnown = Hospitals is not null && other.Hospitals is not null;
        if (areHospitalsKnown && !Hospitals!.Intersect(other.Hospitals!).Any())
            return Overlap.None;
        var common = Columns.Intersect(other.Columns, StringComparer.OrdinalIgnoreCase);
        var maySeparate = common.Any(column => !areHospitalsKnown || !StudyPlan.IsHospital(column));
        return maySeparate && Where != other.Where ? Overlap.Unknown : Overlap.Shared;
    }

    private static JobResult WarnOfValidation(JobContext job, JobResult result)
    {
        if (result.Evaluation is { } test)
            result = result.WithEvaluation(test with { HeldOut = false });
        return result.Warn(AnalysisFaults.MetricsTooGood,
            "This is not an external validation. Nothing in the filters keeps the patients of job "
            + $"'{job.Terms.StartFrom}' out of this evaluation, so its figures are optimistic. Evaluate at a hospital "
            + "or on years that were not used for training.");
    }
}
