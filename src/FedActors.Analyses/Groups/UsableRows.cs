using FedActors.Analyses.Formulas;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Tables;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Studies;

namespace FedActors.Analyses.Groups;

/// <summary>The <see cref="Selection"/> of a job with inputs and a target. It keeps the same rows as
/// <see cref="Records.Usable"/> leaves to a trainer.</summary>
internal static class UsableRows
{
    public static Selection Select(JobInputs job)
    {
        var (inputs, target) = job.Preparation;
        var dictionary = job.Job.Columns;
        var selection = new Selection
        {
            UsesHeldOut = job.Use == InputUse.Description,
            Outcome = ReadDeclared(dictionary, target.Name),
            Time = ReadDeclared(dictionary, target.Time),
        };
        if (target.Name.Length > 0)
            selection.Event = Test(target.Name, (column, row) => column.Number(row) == 1);
        foreach (var name in target.Columns)
            selection.Keep($"no value in the target '{name}'", Test(name, (column, row) => !column.IsMissing(row)));
        foreach (var input in inputs.Where(input => input.Missing == MissingRule.Drop))
        {
            var hasValue = Test(input.Column, (column, row) => !PreparedTable.IsMissing(input, column, row));
            selection.Keep($"no value in '{input.Column}'", hasValue);
        }
        if (target.Time.Length > 0)
            selection.Keep("no valid time of observation", TestTimes(target));
        return selection;
    }

    private static Expression? ReadDeclared(DataDictionary dictionary, string name) =>
        name.Length > 0 && dictionary.Find(name) is { Type: not ColumnType.File } column
            ? Expression.Read(column)
            : null;

    private static Expression Test(string name, Func<Column, int, bool> holds)
    {
        return new Expression(ValueKind.Condition, Bind) { Columns = [name] };

        Func<int, double> Bind(Table table)
        {
            var column = table.Find(name)!;
            return row => holds(column, row) ? 1 : 0;
        }
    }

    private static Expression TestTimes(TargetPlan target)
    {
        var isTime = Test(target.Time, (column, row) => column.Number(row) >= 0);
        if (target.Start is not { } start)
            return isTime;
        return Expression.Combine(ValueKind.Condition, values => values[0] == 1 && values[1] < values[2] ? 1 : 0,
            isTime, ReadNumber(start), ReadNumber(target.Time));
    }

    private static Expression ReadNumber(string name) => Expression.Read(new DeclaredColumn(name, ColumnType.Number));
}
