using System.Collections.Immutable;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;

namespace FedActors.Tables.Groups;

/// <summary>Lists the columns that a job reaches. The list follows from the job alone.</summary>
public static class ReachedColumns
{
    /// <summary>The columns of the filter, the inputs and the target, as the job's dictionary spells them. A program
    /// also gets all files.</summary>
    public static ImmutableArray<string> List(JobInputs inputs)
    {
        var job = inputs.Job;
        var form = inputs.Form;
        var dictionary = job.Columns;
        var columns = RowFilter.Parse(job).Columns.ToList();
        var listed = dictionary.AddSources(form.ListColumns().Where(column => column != InputPlan.AllColumns));
        foreach (var column in listed.Where(column => dictionary.Find(column) is not DerivedColumn))
            columns.Add(dictionary.Find(column)?.Name ?? column);
        foreach (var entry in job.Dictionary)
        {
            var isReached = entry.Type == ColumnType.File
                ? inputs.Use == InputUse.Program
                : form.TakesAllColumns;
            if (isReached)
                columns.Add(entry.Name);
        }
        return [.. columns.Distinct(StringComparer.OrdinalIgnoreCase)];
    }

    /// <inheritdoc cref="Core.Steps.Disclosure.Variables"/>
    public static ImmutableArray<string> ListVariables(JobInputs inputs) =>
        [.. inputs.Form.ListColumns().Select(inputs.Job.Columns.Find).OfType<DerivedColumn>().Select(
            one => one.Name)];
}
