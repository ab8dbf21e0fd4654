using FedActors.Protocol.Faults;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Effects;

/// <summary>An entry of the key <c>subgroups</c>, with the model that estimates the treatment effect in each level.
/// This model uses those rows of the main model in which the subgroup variable is not missing.</summary>
internal sealed class Subgroup
{
    public const string Key = "subgroups";

    /// <exception cref="FaultException">The text is no category, or it reads the treatment or the outcome.</exception>
    public Subgroup(FormulaModel main, Treatment treatment, string text)
    {
        var category = ParseCategory(main, treatment, text);
        RequestedVariable = new Variable(category);
        Variable = new Variable(RemoveSmallLevels(category, main.Formula));

        var hasValue = Expression.Combine(ValueKind.Condition, level => double.IsNaN(level[0]) ? 0 : 1, Variable.Value);
        HasValue = new Variable(hasValue with { Name = $"(a value in {Name})" });
        Rows.Keep(Selection.DescribeMissing(Variable.Value), hasValue);

        Covariates = SelectCovariates(main.Formula, treatment);
        Model = CreateInteractionModel(main, treatment);
    }

    /// <summary>The subgroup variable, without the levels in which a treatment arm is too small.</summary>
    public Variable Variable { get; }

    /// <summary>The subgroup variable as the job requests it, with all levels.</summary>
    public Variable RequestedVariable { get; }

    public string Name => Variable.Name;

    /// <summary>Indicates the rows in which the subgroup variable is not missing.</summary>
    public Variable HasValue { get; }

    /// <summary>Keeps the rows that have a value.</summary>
    public Selection Rows { get; } = new();

    /// <summary>The terms of the main model that <see cref="Model"/> adjusts for.</summary>
    public List<FormulaTerm> Covariates { get; }

    public FormulaModel Model { get; }

    /// <summary>The key under which the job records the terms that only this subgroup's model omits.</summary>
    public string OmittedTermsKey => $"{Key}: {Name}";

    private static Expression ParseCategory(FormulaModel main, Treatment treatment, string text)
    {
        var category = ExpressionText.ReadCategory(text, Key, main.Formula.Binder.Dictionary);
        if (category.Columns.Intersect(treatment.Arms.Value.Columns.Concat(main.Outcome.Columns)).Any())
            throw SettingFault.Forbid(Key, $"'{category.Name}' reads the treatment or the outcome");
        return category;
    }

    private static Expression RemoveSmallLevels(Expression category, Formula formula)
    {
        var smallLevels = formula.Changes.ListLeftOut(Key, category.Name);
        return smallLevels.Count == 0 ? category : category.KeepLevels(category.Levels.RemoveRange(smallLevels));
    }

    private List<FormulaTerm> SelectCovariates(Formula formula, Treatment treatment) =>
    [
        .. formula.Terms
            .Where(term => !term.Variables.Contains(treatment.Variable))
            .Where(term =>
                !formula.Changes.LeavesOut(OmittedTermsKey, [.. term.Variables.Select(variable => variable.Name)])),
    ];

    // outcome ~ covariates + subgroup + subgroup:treatment. The treatment has no main effect, so the interaction's
    // coefficients are the treatment effects within each level.
    private FormulaModel CreateInteractionModel(FormulaModel main, Treatment treatment)
    {
        var terms = Covariates.ConvertAll(term => new FormulaTerm([.. term.Variables.Select(SubstituteSubgroup)]));
        if (!terms.Exists(term => term.Variables is [var only] && only == Variable))
            terms.Add(new FormulaTerm([Variable]));
        return main.WithTerms([.. terms, new FormulaTerm([Variable, treatment.Variable])]);
    }

    // If the subgroup is also a covariate, both must be the same variable, with the same levels.
    private Variable SubstituteSubgroup(Variable covariate) =>
        covariate.Spline is null && Treatment.IsNamed(covariate, RequestedVariable.Name) ? Variable : covariate;
}
