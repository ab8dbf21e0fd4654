using FedActors.Analyses;
using FedActors.Core.Dictionaries;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;

namespace FedActors.Client.JobFiles;

/// <summary>Finds the columns that a job reads.</summary>
internal static class UsedColumns
{
    /// <summary>The job with only the columns that it uses. So it stays the same if a dataset or a study gains a
    /// column. A job that takes all columns takes those of its study.</summary>
    public static CompiledJob Keep(CompiledJob compiled, StudyPlan study, AnalysisCatalog catalog)
    {
        var job = JobContext.Read(compiled);
        var used = List(compiled, catalog);
        if (catalog.FindListed(job) is { TakesAllColumns: true } wanted)
            used = used.Where(column => study.Covers(column) || wanted.Names.Contains(column));
        var mentioned = job.Settings.Variables.Select(variable => variable.Is).Concat(job.Conditions)
            .SelectMany(ExpressionText.ListNames);
        var columns = used.Concat(mentioned).Distinct(StringComparer.OrdinalIgnoreCase);
        var dictionary = new DataDictionary(job.Dictionary).Expand(columns);
        return (job with { Settings = job.Settings with { Dictionary = dictionary.Entries } }).Compile();
    }

    /// <summary>Sorted.</summary>
    public static IEnumerable<string> List(CompiledJob job, AnalysisCatalog catalog) =>
        AnalysisRun.Open(job, catalog.Create).Limits.Columns.Order(StringComparer.Ordinal);
}
