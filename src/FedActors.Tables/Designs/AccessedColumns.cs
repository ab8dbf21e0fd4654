using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Tables.Formulas;

namespace FedActors.Tables.Designs;

/// <summary>Lists the columns that a job reaches. The list follows from the job alone.</summary>
public static class AccessedColumns
{
    /// <summary>The columns of the job's filter and of these names, as its dictionary spells them. A hospital adds the
    /// variables among the names to its table.</summary>
    public static AnalysisLimits DescribeLimits(JobContext job, IEnumerable<string> names)
    {
        var dictionary = job.Columns;
        var listed = names.ToList();
        var columns = dictionary.WithSourceColumns(listed).Where(column => dictionary.Find(column) is not DerivedColumn)
            .Select(column => dictionary.Find(column)?.Name ?? column);
        return new AnalysisLimits(MaxRounds: 0)
        {
            Columns = [.. RowFilter.Parse(job).Columns.Union(columns, StringComparer.OrdinalIgnoreCase)],
            Variables = [.. listed.Select(dictionary.Find).OfType<DerivedColumn>()
                .Select(derivedColumn => derivedColumn.Name).Distinct()],
        };
    }
}
