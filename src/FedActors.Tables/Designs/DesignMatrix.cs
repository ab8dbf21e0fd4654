using System.Collections.Immutable;
using FedActors.Core.Dictionaries;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Designs;

/// <summary>The bound terms of a <see cref="ModelDesign"/>. They give a model its rows.</summary>
public sealed class DesignMatrix
{
    // A model needs one feature, also if small groups have taken all its terms.
    private static readonly Variable Placeholder =
        new(Expression.Combine(ValueKind.Boolean, _ => 0) with { Name = "(none)" });

    private readonly ModelDesign _design;
    private readonly ILookup<string, CategoryLevels> _categories;
    private readonly HashSet<string> _marked;

    internal DesignMatrix(ModelDesign design)
    {
        _design = design;
        _categories = design.Categories.ToLookup(category => category.Name);
        _marked = [.. design.Marked];
    }

    /// <summary>The terms that the job requests, without those dropped because of small groups.</summary>
    public Formula RequestedFormula =>
        field ??= _design.Bind(JobVariables.Declare(_design.Variables, new DataDictionary(_design.Columns)));

    /// <summary>The requested terms plus the missing-value indicators. Each offset becomes a final term with the fixed
    /// weight 1.</summary>
    public Formula Formula => field ??= AddTerms();

    /// <summary>Has one column for each feature. A model has its own bias, so there is no intercept.</summary>
    public Design Design => field ??= CreateDesign(Formula);

    /// <summary>Whether the only feature is 0 for every patient.</summary>
    public bool HasNoTerms => Formula.Variables.Contains(Placeholder);

    /// <summary>The variables that a row may lack. A formula has none, because it excludes such a row.</summary>
    public List<Variable> InputsThatMayBeMissing =>
        field ??= _design.FillsMissing ? [.. RequestedFormula.Variables] : [];

    /// <summary>The numeric variables whose missing values are imputed.</summary>
    public List<Variable> ImputedVariables => field ??= InputsThatMayBeMissing.FindAll(input => !input.HasLevels);

    /// <summary>The rows for which the model has a prediction.</summary>
    public Selection Predictable => field ??= RequireDeclaredValues(RequireTerms(new Selection()));

    /// <summary>The rows that train or evaluate the model.</summary>
    public Selection Usable => field ??= SelectRows(_design.Target.SelectRows(new Selection()));

    /// <summary>Those of <see cref="Usable"/> whose target a model can learn.</summary>
    public Selection Learnable => field ??= SelectRows(_design.Target.SelectLearnable());

    /// <summary>The name of the term that marks the missing values of an input.</summary>
    public static string GetMissingIndicatorName(Variable input) => $"is.na({input.Name})";

    /// <summary>Whether a further term marks the missing values of an input.</summary>
    public bool HasMissingIndicator(Variable input) => _marked.Contains(input.Name);

    /// <summary>The indices of a category's levels in the model, with the reference first.</summary>
    public ImmutableArray<int> ListLevels(Variable variable)
    {
        ParsingBudget.Check();
        var declared = variable.Value.Levels;
        var names = _categories[variable.Name].FirstOrDefault()?.Levels ?? declared;
        return [.. names.Select(name => declared.IndexOf(name)).Where(level => level >= 0)];
    }

    /// <summary>The name of a category's reference; empty if no patient had a value.</summary>
    public string GetReferenceLevelName(Variable category) =>
        ListLevels(category) is [var first, ..] ? category.Value.Levels[first] : "";

    /// <summary>Is 1 if a variable is missing, or has a level that the model does not know. Otherwise it is
    /// 0.</summary>
    public Expression CreateMissingIndicator(Variable variable)
    {
        var levels = ListLevels(variable).Select(double (level) => level).ToHashSet();
        return Expression.Combine(ValueKind.Boolean, value => IsKnown(value[0]) ? 0 : 1, variable.Value);

        bool IsKnown(double value) => variable.HasLevels ? levels.Contains(value) : !double.IsNaN(value);
    }

    /// <summary>Adds the rules of the terms for the rows that train or evaluate the model.</summary>
    public Selection SelectRows(Selection selection)
    {
        foreach (var category in _design.Categories.Where(category => !category.Small.IsEmpty))
        {
            if (RequestedFormula.Variables.FirstOrDefault(
                variable => variable.Name == category.Name) is { } categoryVariable)
                selection.LeaveOutLevels(categoryVariable.Value, category.Small);
        }
        selection.RequireFiles(_design.Files);
        return RequireTerms(selection);
    }

    /// <summary>The rows of a model: the design matrix, filled and scaled.</summary>
    /// <param name="values">Receives the matrix. Owned by the table from now on.</param>
    public PatientTable Tabulate(PatientRecords records, Outcomes outcomes, ArraySegment<double> values)
    {
        var features = _design.Features;
        if (!features.IsEmpty)
            Design.Write(records, values, finish: Scale);
        var binaryFeatures = features.Index().Where(item => item.Item.Share is not null);
        var patients = records.HasSeveralRows ? records.Patients : null;
        return new PatientTable([.. features.Select(feature => feature.Name)], outcomes, values, patients)
        {
            BinaryFeatureProportions = [.. binaryFeatures.Select(item => (item.Index, item.Item.Share!.Value))],
            OutcomePrevalence = _design.Target.Share,
        };

        void Scale(Span<double> row)
        {
            for (var k = 0; k < row.Length; k++)
                row[k] = features[k].Apply(row[k]);
        }
    }

    private Selection RequireTerms(Selection selection)
    {
        if (_design.FillsMissing)
            return selection;
        selection.Require(RequestedFormula.Key,
            RequestedFormula.Variables.Select(variable => variable.Value).Concat(RequestedFormula.Offsets));
        foreach (var category in RequestedFormula.Variables.Where(
            variable => variable.Value.Kind == ValueKind.Category))
            selection.Keep($"a value of '{category.Name}' that the model does not know",
                CreateMissingIndicator(category).ToCondition(isUnknown => isUnknown == 0), warns: true);
        return selection;
    }

    // No dictionary has checked new patients. A comparison would be false for a word in another spelling.
    private Selection RequireDeclaredValues(Selection selection)
    {
        var categories = _design.Columns.Where(column => column.Type == ColumnType.Category);
        foreach (var column in categories.ExceptBy(_design.Inputs, column => column.Name))
            selection.Keep($"an undeclared value of '{column.Name}'", Expression.Combine(
                ValueKind.Condition, level => level[0] == Expression.NoLevel ? 0 : 1, Expression.FromColumn(column)));
        return selection;
    }

    private Design CreateDesign(Formula formula) =>
        new(formula, hasOtherIntercept: formula.HasIntercept || _design.Target.Time.Length > 0, ListLevels);

    private Formula AddTerms()
    {
        var terms = new List<FormulaTerm>();
        foreach (var term in RequestedFormula.Terms)
        {
            terms.Add(term);
            if (term.Variables is [var input] && HasMissingIndicator(input))
                terms.Add(new FormulaTerm(
                    [new Variable(CreateMissingIndicator(input) with { Name = GetMissingIndicatorName(input) })]));
        }
        terms.AddRange(
            RequestedFormula.Offsets.Select(offset => new FormulaTerm([new Variable(offset with { Levels = [] })])));
        var formula = RequestedFormula with { Terms = [.. terms], Offsets = [] };
        return CreateDesign(formula).Columns.IsEmpty ? formula with { Terms = [new([Placeholder])] } : formula;
    }
}
