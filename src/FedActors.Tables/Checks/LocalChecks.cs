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
        selection.Watch(job.Job.Columns, job.Limits.Columns);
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
}
