using FedActors.Core.Dictionaries;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Designs;

/// <summary>Selects the rows that have a job's target.</summary>
public static class TargetRows
{
    /// <summary>The <see cref="RowRule.Reason"/> for the rows that lack a column of the target.</summary>
    public static string DescribeMissing(string column) => $"no value in the target '{column}'";

    /// <summary>Adds the rules for the rows that have the target.</summary>
    public static Selection SelectRows(this TargetPlan target, Selection selection)
    {
        foreach (var name in target.Columns)
            selection.Keep(DescribeMissing(name), HasValue(name));
        if (target.Time.Length > 0)
            selection.KeepAtRisk(target.Start is { } start ? ReadNumber(start) : null, ReadNumber(target.Time));
        return selection;
    }

    /// <summary>Also tells the first sum and the checks of the data what the job's outcome is.</summary>
    public static Selection SelectRows(this TargetPlan target, Selection selection, DataDictionary dictionary)
    {
        selection.Outcome = ReadDeclared(dictionary, target.Name);
        selection.Time = ReadDeclared(dictionary, target.Time);
        if (target.Name.Length > 0)
            selection.Event = Expression.FromPredicate(target.Name, (column, row) => column.Number(row) == 1);
        return target.SelectRows(selection);
    }

    /// <summary>Is true if a row has a value in this column, which may have any type.</summary>
    public static Expression HasValue(string name) =>
        Expression.FromPredicate(name, (column, row) => !column.IsMissing(row));

    /// <summary>Is true if a model can learn the target of a row.</summary>
    public static Expression TestLearnable(this TargetPlan target) =>
        Expression.FromPredicate(target.Columns[^1], target.IsLearnable);

    /// <summary>A decided target of one column, as the model sees it: 0 or 1, a class, or a scaled number.</summary>
    public static Expression ReadOutcome(this TargetPlan target)
    {
        if (target.Kind == OutcomeKind.Nothing)
            return Expression.Zero;
        if (target.Kind == OutcomeKind.Class)
            return Expression.FromColumn(
                new DeclaredColumn(target.Name, ColumnType.Category) { Values = target.Classes });
        if (target.Kind != OutcomeKind.Real)
            return ReadNumber(target.Name);
        var scaling = new Feature(target.Name, target.Centre!.Value, target.Scale!.Value);
        return Expression.Combine(ValueKind.Number, value => scaling.Apply(value[0]), ReadNumber(target.Name));
    }

    internal static Selection SelectLearnable(this TargetPlan target)
    {
        var selection = target.SelectRows(new Selection());
        if (target.Columns is [.., var last])
            selection.Keep($"another value in the target '{last}'", target.TestLearnable());
        return selection;
    }

    private static Expression? ReadDeclared(DataDictionary dictionary, string name)
    {
        if (name.Length == 0 || dictionary.Find(name) is not { Type: not ColumnType.File } column)
            return null;
        return Expression.FromColumn(column);
    }

    private static Expression ReadNumber(string name) =>
        Expression.FromColumn(new DeclaredColumn(name, ColumnType.Number));
}
