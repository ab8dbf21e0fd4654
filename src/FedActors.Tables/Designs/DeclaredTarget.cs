using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;

namespace FedActors.Tables.Designs;

/// <summary>Completes a job's target from its dictionary. Every node does the same.</summary>
public static class DeclaredTarget
{
    private const string Key = "job.target";

    /// <summary>As <see cref="Bind"/>, for a script.</summary>
    /// <inheritdoc cref="Bind" path="/exception"/>
    public static TargetPlan BindProgram(TargetPlan target, DataDictionary dictionary)
    {
        var columns = target.Columns.Select(column => dictionary.Require(column, Key)).ToList();
        if (columns.Find(column => column.Type == ColumnType.File) is { } files)
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"The target '{files.Name}' is a file column.",
                Key, "Remove the target. A script receives all files, and you declare its metrics in "
                    + "evaluation.metrics."));
        if (target.Kind == OutcomeKind.Labels)
        {
            columns.ForEach(RequireBoolean);
            return target;
        }
        target = Bind(target, dictionary);
        if (target.Kind != OutcomeKind.Real || target.Scale is not null)
            return target;
        // The script predicts in the units of the column. Only the hospitals' counts need a scale.
        var min = columns[0].Minimum ?? 0;
        var max = columns[0].Maximum ?? min;
        return target with { Centre = min / 2 + max / 2, Scale = max > min ? max / 2 - min / 2 : 1 };
    }

    /// <summary>The target with its kind, unit and classes.</summary>
    /// <exception cref="FaultException">FA-2071, FA-2005: a column is not declared, or its type does not fit.
    /// </exception>
    public static TargetPlan Bind(TargetPlan target, DataDictionary dictionary)
    {
        foreach (var column in target.Columns)
        {
            if (dictionary.Require(column, Key) is DerivedColumn { Spline: not null })
                throw SettingFault.Forbid("target", $"'{column}' is a spline, which can only be a term");
        }
        // Only a script learns several labels. ModelRules refuses them for every other model.
        if (target.Columns.IsEmpty || target.Kind == OutcomeKind.Labels)
            return target;
        foreach (var time in target.Columns.Remove(target.Name))
            RequireNumber(dictionary.Find(time)!);
        var declared = dictionary.Find(target.Name)!;
        var kind = target.Kind ?? declared.Type switch
        {
            ColumnType.Boolean => OutcomeKind.Binary,
            ColumnType.Category => OutcomeKind.Class,
            _ => OutcomeKind.Real,
        };
        if (kind == OutcomeKind.Class)
            target = target with { Classes = ListClasses(target, declared) };
        else if (kind == OutcomeKind.Real)
            RequireNumber(declared);
        else
            RequireBoolean(declared);
        if (dictionary.Find(target.Columns[0]) is { Unit.Length: > 0 } measured)
            target = target with { Unit = measured.Unit };
        return target with { Kind = kind };
    }

    private static void RequireBoolean(DeclaredColumn declared)
    {
        if (declared is not ({ Type: ColumnType.Boolean } or { Minimum: 0, Maximum: 1 }))
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"The target '{declared.Name}' has values other than true and false, or 1 and 0: "
                    + $"it is a {EnumText.Of(declared.Type)}.",
                Key, "Define the condition in the query, and declare the column as a boolean: "
                    + $"SELECT * REPLACE (\"{declared.Name}\" = VALUE AS \"{declared.Name}\")."));
    }

    private static void RequireNumber(DeclaredColumn declared)
    {
        if (declared.Type is ColumnType.Category or ColumnType.File)
            throw new FaultException(new Fault(AnalysisFaults.NotANumber,
                $"The target '{declared.Name}' is a {EnumText.Of(declared.Type)}, not a number.", Key,
                "Make the query return plain numbers. If the words are classes, choose the model softmax."));
    }

    private static ImmutableArray<string> ListClasses(TargetPlan target, DeclaredColumn declared)
    {
        if (declared.Type != ColumnType.Category)
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"The job needs classes, but '{declared.Name}' is a {EnumText.Of(declared.Type)}.", Key,
                "Declare the column as a category."));
        if (target.Classes.IsEmpty)
            return declared.Values;
        if (!target.Classes.ToHashSet().SetEquals(declared.Values))
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"The job's classes are not the declared values of '{declared.Name}'.", Key,
                $"Remove the key classes, or list these in any order: {string.Join(", ", declared.Values)}."));
        return target.Classes;
    }
}
