using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Tables.Faults;

namespace FedActors.Tables.Inputs;

/// <summary>Completes a job's inputs and target from its dictionary. Every node does the same.</summary>
public static class DeclaredInputs
{
    // How many characters the patterns of a dictionary may add to a job: in all, and further ones for each input.
    private const int MostCopied = 32 << 10;
    private const int MostCopiedForInput = 64;

    private const string InputsKey = "job.inputs";
    private const string TargetKey = "job.target";

    /// <summary>The inputs and the target with the kind, unit and values of each column.</summary>
    /// <param name="wanted">As the job's settings give them.</param>
    /// <exception cref="FaultException">FA-2071, FA-2075, FA-2005: a column is not declared, or its type does not fit.
    /// </exception>
    public static ShortForm Bind(ShortForm wanted, DataDictionary dictionary, InputUse use)
    {
        foreach (var column in wanted.Target.Columns)
            dictionary.Require(column, TargetKey);
        foreach (var input in wanted.Inputs.Where(input => input.Column != InputPlan.AllColumns))
            dictionary.Require(input.Column, InputsKey);
        RequireShortDeclarations(wanted.Inputs, dictionary, InputsKey);
        CheckVariables(wanted, dictionary, use);

        // A program prepares its inputs itself.
        if (use == InputUse.Program)
        {
            var listed = wanted.Inputs.Select(input => input with { Unit = dictionary.Find(input.Column)?.Unit ?? "" });
            return new ShortForm([.. listed], BindProgram(wanted.Target, dictionary, TargetKey));
        }

        var inputs = ListInputs(wanted, dictionary, InputsKey)
            .Select(input => BindInput(input, dictionary.Find(input.Column)!, InputsKey));
        var bound = new ShortForm([.. inputs], BindTarget(wanted.Target, dictionary, TargetKey));
        if (use == InputUse.Description)
            return bound with { Target = bound.Target with { Kind = wanted.Target.Kind } };
        if (bound.Inputs.IsEmpty)
            throw new FaultException(new Fault(AnalysisFaults.MissingColumn,
                "No column is left to be an input of the model.", InputsKey,
                "Declare measurements beside the target."));
        return bound;
    }

    /// <summary>Whether an input stays within its declaration. A hospital checks this, because the input of an
    /// earlier or a finished model comes from elsewhere. It cannot add values.</summary>
    public static bool Follows(InputPlan input, DeclaredColumn declared) =>
        declared.Type != ColumnType.File
        && (input.Kind == ColumnKind.Category) == (declared.Type == ColumnType.Category)
        && !input.Words.Except(declared.Values).Any();

    // Each input of a pattern gets a copy of its declaration. A short text must not become a huge model in this way.
    private static void RequireShortDeclarations(
        ImmutableArray<InputPlan> inputs, DataDictionary dictionary, string where)
    {
        var room = dictionary.Entries.Sum(Measure) + MostCopied + (long)MostCopiedForInput * inputs.Length;
        foreach (var declared in inputs.Select(input => dictionary.Find(input.Column)).OfType<DeclaredColumn>())
        {
            room -= Measure(declared);
            if (room < 0)
                throw new FaultException(new Fault(InputFaults.ValueOutOfRange,
                    "Too many inputs share a pattern with a long unit or many values.", where,
                    "Use fewer inputs, or give these columns their own entries in the dictionary."));
        }

        static long Measure(DeclaredColumn column) =>
            column.Unit.Length + column.Values.Concat(column.Missing).Sum(text => text.Length + 1L);
    }

    private static ImmutableArray<InputPlan> ListInputs(ShortForm wanted, DataDictionary dictionary, string where)
    {
        if (!wanted.TakesAllColumns)
            return wanted.Inputs;
        var entries = dictionary.Entries.RemoveAll(entry => entry.Type == ColumnType.File || NeedsListing(entry));
        if (entries.FirstOrDefault(entry => entry.IsPattern) is { } pattern)
            throw new FaultException(new Fault(JobFaults.JobNotForFederation,
                $"The job takes all columns, but no node can know which ones '{pattern.Name}' stands for.", where,
                "List the inputs, or name the dictionary that 'fedactors simulate' writes. It has no patterns."));
        var listed = wanted.Inputs.ToLookup(input => input.Column, StringComparer.OrdinalIgnoreCase);
        var others = listed[InputPlan.AllColumns].FirstOrDefault(new InputPlan("")) with { IsOptional = true };
        var columns = entries.Select(entry => entry.Name)
            .Except(wanted.Target.Columns, StringComparer.OrdinalIgnoreCase);
        return [.. columns.Select(column => listed[column].FirstOrDefault(others with { Column = column }))];

        // "All columns" are those of the dataset.
        bool NeedsListing(DeclaredColumn entry) =>
            (entry is VariableColumn || StudyPlan.IsHospital(entry.Name))
            && !wanted.Inputs.Any(input => input.Column.Equals(entry.Name, StringComparison.OrdinalIgnoreCase));
    }

    private static void CheckVariables(ShortForm wanted, DataDictionary dictionary, InputUse use)
    {
        var variables = wanted.ListColumns().Select(dictionary.Find).OfType<VariableColumn>().ToList();
        if (variables.Find(variable => variable.IsSpline) is { } spline)
            throw SettingFault.Forbid("inputs", $"'{spline.Name}' is a spline, which only a formula can use");
        var hasDerivedTarget = wanted.Target.Columns.Any(column => dictionary.Find(column) is VariableColumn);
        if (hasDerivedTarget && wanted.TakesAllColumns && use != InputUse.Description)
            throw SettingFault.Refuse(InputFaults.MissingKey, "inputs",
                "The target is a variable, and the columns that it reads would become inputs.", "List the inputs.");
    }

    private static InputPlan BindInput(InputPlan input, DeclaredColumn declared, string where)
    {
        if (declared.Type == ColumnType.File)
            throw new FaultException(new Fault(AnalysisFaults.InputUnusable,
                $"'{declared.Name}' names files, which only a program can read.", where, "Leave the column out."));
        input = input with { Column = declared.Name, Unit = declared.Unit, MissingCodes = declared.Missing };
        if (declared.Type != ColumnType.Category)
            return input with { Kind = ColumnKind.Number, IsBoolean = declared.Type == ColumnType.Boolean };
        if (input is { Kind: ColumnKind.Number, IsOptional: false })
            throw new FaultException(new Fault(AnalysisFaults.InputUnusable,
                $"'{declared.Name}' is a category, so it has no centre, scale or transform.", where,
                "Remove these keys, or declare the column as a number."));
        return new InputPlan(declared.Name)
        {
            Kind = ColumnKind.Category,
            Values = declared.Values,
            Missing = input.Missing,
            MissingCodes = declared.Missing,
            IsOptional = input.IsOptional,
            NeedsCounts = true,
        };
    }

    private static TargetPlan BindProgram(TargetPlan target, DataDictionary dictionary, string where)
    {
        var columns = target.Columns.Select(column => dictionary.Find(column)!).ToList();
        if (columns.Find(column => column.Type == ColumnType.File) is { } files)
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"The target '{files.Name}' names files.",
                where, "Remove the target. A program gets all files. Declare its metrics in evaluation.metrics."));
        if (target.Kind == OutcomeKind.Labels)
        {
            columns.ForEach(column => RequireBoolean(column, where));
            return target;
        }
        target = BindTarget(target, dictionary, where);
        if (target.Kind != OutcomeKind.Real || target.Scale is not null)
            return target;
        // The program predicts in the units of the column. Only the hospitals' counts need a scale.
        var least = columns[0].Minimum ?? 0;
        var most = columns[0].Maximum ?? least;
        return target with { Centre = least / 2 + most / 2, Scale = most > least ? most / 2 - least / 2 : 1 };
    }

    private static TargetPlan BindTarget(TargetPlan target, DataDictionary dictionary, string where)
    {
        // Only a program learns several labels. ModelRules refuses them for every other model.
        if (target.Columns.IsEmpty || target.Kind == OutcomeKind.Labels)
            return target;
        foreach (var time in target.Columns.Remove(target.Name))
            RequireNumber(dictionary.Find(time)!, where);
        var declared = dictionary.Find(target.Name)!;
        var kind = target.Kind ?? declared.Type switch
        {
            ColumnType.Boolean => OutcomeKind.Binary,
            ColumnType.Category => OutcomeKind.Class,
            _ => OutcomeKind.Real,
        };
        if (kind == OutcomeKind.Class)
            target = target with { Classes = ListClasses(target, declared, where) };
        else if (kind == OutcomeKind.Real)
            RequireNumber(declared, where);
        else
            RequireBoolean(declared, where);
        if (dictionary.Find(target.Columns[0]) is { Unit.Length: > 0 } measured)
            target = target with { Unit = measured.Unit };
        return target with { Kind = kind };
    }

    private static void RequireBoolean(DeclaredColumn declared, string where)
    {
        if (declared is not ({ Type: ColumnType.Boolean } or { Minimum: 0, Maximum: 1 }))
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"The target '{declared.Name}' has other values than true and false, or 1 and 0: "
                    + $"it is a {EnumText.Of(declared.Type)}.",
                where, "Say in the query what is true, and declare the column as a boolean: "
                    + $"SELECT * REPLACE (\"{declared.Name}\" = VALUE AS \"{declared.Name}\")."));
    }

    private static void RequireNumber(DeclaredColumn declared, string where)
    {
        if (declared.Type is ColumnType.Category or ColumnType.File)
            throw new FaultException(new Fault(AnalysisFaults.NotANumber,
                $"The target '{declared.Name}' is not a number, but a {EnumText.Of(declared.Type)}.", where,
                "Let the query return plain numbers. If the words are classes, choose the model softmax."));
    }

    private static ImmutableArray<string> ListClasses(TargetPlan target, DeclaredColumn declared, string where)
    {
        if (declared.Type != ColumnType.Category)
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"The job needs classes, but '{declared.Name}' is a {EnumText.Of(declared.Type)}.", where,
                "Declare the column as a category."));
        if (target.Classes.IsEmpty)
            return declared.Values;
        if (!target.Classes.ToHashSet().SetEquals(declared.Values))
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"The job's classes are not the declared values of '{declared.Name}'.", where,
                $"Remove the key classes, or list in any order: {string.Join(", ", declared.Values)}."));
        return target.Classes;
    }
}
