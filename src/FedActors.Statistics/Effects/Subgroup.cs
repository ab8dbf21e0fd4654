using FedActors.Protocol.Faults;
using FedActors.Statistics.FormulaFits;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Effects;

/// <summary>One entry of the key <c>subgroups</c>, with its model. That model uses the rows of the main one that have a
/// value in the subgroup.</summary>
internal sealed class Subgroup
{
    public const string Key = "subgroups";

    /// <exception cref="FaultException">The text is no category, or it reads the treatment or the outcome.</exception>
    public Subgroup(FormulaModel main, Treatment treatment, string text)
    {
        var formula = main.Formula;
        var asked = ExpressionText.ReadCategory(text, Key, formula.Binder.Dictionary);
        if (asked.Columns.Intersect(treatment.Arms.Value.Columns.Concat(main.Outcome.Columns)).Any())
            throw SettingFault.Forbid(Key, $"'{asked.Name}' reads the treatment or the outcome");
        Asked = new Variable(asked);
        var small = formula.Changes.ListLeftOut(Key, asked.Name);
        var value = small.Count == 0 ? asked : asked.KeepLevels(asked.Levels.RemoveRange(small));
        Variable = new Variable(value);
        var isKnown = Expression.Combine(ValueKind.Condition, level => double.IsNaN(level[0]) ? 0 : 1, value);
        IsKnown = new Variable(isKnown with { Name = $"(a value in {value.Name})" });
        Rows.Keep(Selection.DescribeMissing(value), isKnown);

        Covariates = [.. formula.Terms.Where(term => !term.Variables.Contains(treatment.Variable))];
        Covariates.RemoveAll(term => formula.Changes.LeavesOut(OwnKey, [.. term.Variables.Select(one => one.Name)]));
        var terms = Covariates.ConvertAll(
            term => new FormulaTerm([.. term.Variables.Select(one => IsSame(one) ? Variable : one)]));
        if (!terms.Exists(term => term.Variables is [var only] && only == Variable))
            terms.Add(new FormulaTerm([Variable]));
        // Without a main effect of the treatment, each level gets an effect of its own.
        Model = main.WithTerms([.. terms, new FormulaTerm([Variable, treatment.Variable])]);

        bool IsSame(Variable known) => known.Spline is null && Treatment.IsNamed(known, asked.Name);
    }

    /// <summary>Without the levels that have a small arm.</summary>
    public Variable Variable { get; }

    /// <summary>With all its levels.</summary>
    public Variable Asked { get; }

    public string Name => Variable.Name;

    /// <summary>Whether a row has a value.</summary>
    public Variable IsKnown { get; }

    /// <summary>Keeps the rows that have a value.</summary>
    public Selection Rows { get; } = new();

    /// <summary>The terms of the main model that <see cref="Model"/> adjusts for.</summary>
    public List<FormulaTerm> Covariates { get; }

    public FormulaModel Model { get; }

    /// <summary>The key of the terms that only this model leaves out.</summary>
    public string OwnKey => $"{Key}: {Name}";
}
