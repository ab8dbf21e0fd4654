using System.Collections.Immutable;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;

namespace FedActors.Statistics.Describe;

/// <summary>Lists the columns and values that no sum has described, so that a reader sees what is hidden.</summary>
internal static class HiddenGroups
{
    /// <param name="shown">Without small counts.</param>
    /// <param name="job">As it was submitted.</param>
    public static PatientStatistics AddTo(PatientStatistics shown, JobInputs job, AllowedGroups allowed)
    {
        var inputs = job.Form.Inputs;
        var hidden = allowed.Hidden.ToDictionary(column => column.Column);
        var dictionary = job.Job.Columns;
        // The target comes first if it is described like an input.
        var columns = shown.Columns.Where(column => !inputs.Any(input => input.Column == column.Column)).ToList();
        foreach (var input in inputs)
        {
            var column = shown.Columns.FirstOrDefault(described => described.Column == input.Column);
            if (column is null)
                columns.Add(HideColumn(input, dictionary.Find(input.Column)?.Type, shown.Groups.Length));
            else if (hidden.TryGetValue(input.Column, out var pooled))
                columns.Add(HideValues(column, input, pooled.Values, shown.Groups.Length));
            else
                columns.Add(column);
        }
        return shown with { Columns = [.. columns] };
    }

    private static ColumnDescription HideColumn(InputPlan input, ColumnType? type, int groups)
    {
        var column = new ColumnDescription(input.Column, input.Unit, -1, -1, double.NaN, double.NaN, [], [], []);
        if (input.Kind == ColumnKind.Category)
            return column;
        column = column with { MediansByTarget = [.. Enumerable.Repeat(double.NaN, groups)] };
        if (type == ColumnType.Boolean)
            return column with { IsBinary = true };
        return column with { Quantiles = [.. Histogram.Shares.Select(_ => double.NaN)] };
    }

    // The sum has counted the pooled values as "other". That row becomes one hidden row for each of them.
    private static ColumnDescription HideValues(
        ColumnDescription column, InputPlan input, ImmutableArray<string> pooled, int groups)
    {
        var words = new List<WordCount>();
        foreach (var value in input.Values)
        {
            if (pooled.Contains(value))
                words.Add(new WordCount(value, -1, [.. Enumerable.Repeat(-1L, groups)]));
            else
                words.AddRange(column.Words.Where(word => word.Word == value));
        }
        return column with { Words = [.. words] };
    }
}
