using FedActors.Core.Steps;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Tables.Checks;

/// <summary>The checks of a job with differential privacy. It has no exact sums, so a hospital can look only at its own
/// rows, and its findings stay there.</summary>
public static class LocalChecks
{
    // Among fewer patients, a rare value is often absent by chance.
    private const int EnoughPatients = 100;

    /// <summary>Tells the hospital which of the job's columns are empty or constant.</summary>
    public static void Run(AnalysisRun job, JobPatients patients)
    {
        var selection = new Selection();
        selection.Watch(job.Context.Columns, job.Limits.Columns);
        var records = selection.ListCandidates(patients);
        if (records.Count < EnoughPatients)
            return;
        foreach (var column in selection.Watched.Select(declaredColumn => records.Table.Find(declaredColumn.Name))
            .OfType<Column>())
        {
            var values = records.Rows.Select(column.Text).OfType<string>().Distinct().Take(2).Count();
            if (values > 1)
                continue;
            var finding = new DataFinding(values == 0 ? DataDiscrepancy.Empty : DataDiscrepancy.Constant, Figures: "");
            patients.OnFinding(finding.DescribeColumn(column.Name));
        }
    }

    /// <summary>Tells the hospital if different patients have the same image. Its duration depends on the patients, so
    /// a node calls it only after the job has ended.</summary>
    /// <param name="decoded">A column can have several entries, because each set of patients is read apart.</param>
    public static void ReportSharedImages(JobPatients patients, IEnumerable<ImageSummaries> decoded)
    {
        var records = PatientRecords.All([patients.Train, patients.Validation, patients.Test]);
        foreach (var column in decoded.GroupBy(images => images.Column))
        {
            if (FindSharedImages(records, column) is { } finding)
                patients.OnFinding(finding.DescribeColumn(column.Key));
        }
    }

    /// <summary>Null unless different patients have the same image. Jobs without differential privacy use this too.
    /// </summary>
    /// <param name="decoded">The images of one column.</param>
    internal static DataFinding? FindSharedImages(PatientRecords records, IEnumerable<ImageSummaries> decoded)
    {
        var owners =
            from images in decoded
            from record in records.Rows.Zip(records.Patients, (row, patient) => (Row: row, Patient: patient))
            let fingerprint = images.Rows.GetValueOrDefault(record.Row)?.Fingerprint
            where fingerprint is not null
            group record.Patient by fingerprint;
        var shared = owners.Where(patients => patients.Distinct().Count() > 1);
        var affected = shared.SelectMany(patients => patients).Distinct().Count();
        if (affected == 0)
            return null;
        return new DataFinding(DataDiscrepancy.SharedImage, $"This affects {affected} patients here.");
    }
}
