using FedActors.Core.Dictionaries;
using FedActors.Core.Results;
using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Formulas;

/// <summary>Names expressions, groups and coefficients for readers, with the labels of the job's dictionary.</summary>
public sealed class Labels(DataDictionary dictionary)
{
    /// <summary>The result with the labels of these columns and variables, and of their values.</summary>
    public JobResult AddColumns(JobResult result, IEnumerable<string> names)
    {
        foreach (var column in names.Select(dictionary.Find).OfType<DeclaredColumn>()
            .Where(declaredColumn => !declaredColumn.IsPattern))
        {
            result = result.AddLabel(column.Name, column.Label);
            foreach (var (value, label) in column.Values.Zip(column.Labels))
                result = result.AddLabel($"{column.Name}={value}", label);
        }
        return result;
    }

    /// <summary>For a sentence: the label of a plain column, or else the expression, in quotes.</summary>
    public static string Quote(Expression value) =>
        value.Column is { Label: not "" and var label } ? $"“{label}”" : $"'{value.Name}'";

    /// <summary>Such as "Age", or "Age >= 75".</summary>
    public string GetLabel(Expression value) =>
        ExpressionText.FormatWithLabels(ExpressionText.Unwrap(value.Name), Name);

    /// <summary>A column's label, or else its name.</summary>
    public string Name(string column) => dictionary.Find(column) is { Label: not "" and var label } ? label : column;

    /// <summary>Such as "Age (years)".</summary>
    public string GetLabelWithUnit(Expression value) =>
        FindUnit(value) is { Length: > 0 } unit ? $"{GetLabel(value)} ({unit})" : GetLabel(value);

    /// <summary>The unit of an expression; empty if it has none.</summary>
    public string FindUnit(Expression value)
    {
        var sources = value.Columns.Select(dictionary.Find).Where(column => column is { Unit.Length: > 0 }).ToList();
        // An expression with a step only picks among columns and constants, so it has their unit.
        return value.Column?.Unit ?? (value.Step is not null && sources is [var only] ? only!.Unit : "");
    }

    /// <summary>Such as "Female", or "yes".</summary>
    public string GetLevelLabel(Expression value, int level)
    {
        ParsingBudget.Check();
        var declared = value.Columns is [var only] && !value.HasArithmetic ? dictionary.Find(only) : value.SourceColumn;
        var isYesOrNo = value.IsLogical || value.Levels is ["0", "1"] && IsBoolean(value.Name);
        if (isYesOrNo)
            return level == 1 ? "yes" : "no";
        var levelName = value.Levels[level];
        var index = declared?.Values.IndexOf(levelName) ?? -1;
        return index >= 0 && !declared!.Labels.IsEmpty ? declared.Labels[index] : levelName;
    }

    /// <summary>A level below the heading of its subgroup. The two sides of a cut are "≤45" and ">45".</summary>
    public string GetSubgroupLabel(Expression value, int level)
    {
        var levelLabel = GetLevelLabel(value, level);
        var variable = dictionary.Find(ExpressionText.Unwrap(value.Name).Trim('`')) as DerivedColumn;
        var cut = ExpressionText.ParseThreshold(variable?.Definition.Is ?? value.Name);
        if (levelLabel is not ("yes" or "no") || cut is not { } cutPoint)
            return levelLabel;
        var (sign, number) = cutPoint;
        var isAbove = sign.StartsWith('>') == (levelLabel == "yes");
        var includesCutPoint = sign.EndsWith('=') == (levelLabel == "yes");
        return (isAbove, includesCutPoint) switch
        {
            (true, true) => $"≥{number}",
            (true, false) => $">{number}",
            (false, true) => $"≤{number}",
            (false, false) => $"<{number}",
        };
    }

    /// <summary>Such as "Sex: Female".</summary>
    public string GetGroupLabel(Expression value, int level) => $"{GetLabel(value)}: {GetLevelLabel(value, level)}";

    /// <summary>A group that stands without a heading: "Aspirin", but "Diabetes: yes".</summary>
    public string GetStandaloneLabel(Expression value, int level)
    {
        var levelLabel = GetLevelLabel(value, level);
        var needsHeading = levelLabel is "yes" or "no" or { Length: 1 }
            || double.IsFinite(Column.ParseNumber(levelLabel));
        return needsHeading ? GetGroupLabel(value, level) : levelLabel;
    }

    /// <summary>Such as "Death", "Not “Death”", or "Status: dead".</summary>
    public string GetEventLabel(Expression value)
    {
        // R's idiom for a reverse Kaplan-Meier curve, or for a column that marks censoring.
        if (value is { Levels: [_, _], Columns: [var only] } && ExpressionText.Unwrap(value.Name) == $"1 - {only}")
            return $"Not “{Name(only)}”";
        if (value is { Kind: ValueKind.Category, Levels: [_, _] } && GetLevelLabel(value, 1) is not ("yes" or "1"))
            return GetGroupLabel(value, 1);
        return GetLabelWithUnit(value);
    }

    /// <summary>The label of a follow-up time. A truncated time, such as pmin(days, 365), keeps the label of its
    /// column.</summary>
    public string GetTimeLabel(Expression time) => GetLabelWithUnit(
        time is { Column: null, Step: not null, Columns: [var only] }
            ? Expression.FromColumn(dictionary.Find(only)!)
            : time);

    public string Name(FormulaTerm term) =>
        string.Join(" × ", term.Variables.Select(variable => GetLabel(variable.Value)));

    /// <summary>Such as "Sex: Male vs Female", "Age, per 10 years", or "Aspirin × Sex: Male".</summary>
    public string Name(DesignColumn column, Design design)
    {
        if (column.Term is null)
            return "Intercept";
        if (column.Factors is not [{ Variable: { Value.Kind: ValueKind.Category } category } only])
            return string.Join(" × ", column.Factors.Select(Name));
        var first = design.ListLevels(category)[0];
        var hasReference =
            !design.Columns.Any(other => other.Factors is [var one] && one == only with { Index = first });
        return hasReference ? $"{Name(only)} vs {GetLevelLabel(category.Value, first)}" : Name(only);
    }

    private string Name(DesignFactor factor)
    {
        var value = factor.Variable.Value;
        if (factor.Variable.Spline is not null)
            return $"{Name(value.Column?.Name ?? value.Columns[0])}, spline {factor.Index + 1}";
        if (factor.Variable.HasLevels)
        {
            var isTrueCondition = value.Kind == ValueKind.Condition && factor.Index == 1;
            return isTrueCondition ? GetLabel(value) : GetGroupLabel(value, factor.Index);
        }

        // I(age/10) becomes "Age, per 10 years".
        if (value.Name.Split('(', '/', ')') is ["I", var name, var divisor, ""] && Column.ParseNumber(divisor) > 0
            && dictionary.Find(name) is { } column)
            return $"{Name(name)}, per {divisor} {column.Unit}".TrimEnd();
        return GetLabelWithUnit(value);
    }

    private bool IsBoolean(string name) => dictionary.Find(name.Trim('`'))?.Type == ColumnType.Boolean;
}
