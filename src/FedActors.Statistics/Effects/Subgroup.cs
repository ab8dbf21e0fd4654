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

    /// <summary>Stands for a missing value among the members of a level.</summary>
    public const string Missing = "(missing)";

    /// <exception cref="FaultException">The text is no category, or it reads the treatment or the outcome.</exception>
    public Subgroup(FormulaModel main, Treatment treatment, string text)
    {
        var formula = main.Formula;
        var asked = ExpressionText.ReadCategory(text, Key, formula.Binder.Dictionary);
        if (asked.Columns.Intersect(treatment.Arms.Value.Columns.Concat(main.Outcome.Columns)).Any())
            throw SettingFault.Forbid(Key, $"'{asked.Name}' reads the treatment or the outcome");
        Known = asked;
        var value = formula.Changes.ListJoins(Key, asked.Name).Aggregate(asked, (soFar, one) => soFar.Join(one.Levels));
        if (value.Joined.ToList().FindIndex(level => level.Members.Contains(Missing)) is >= 0 and var host)
            value = Fill(value, host);
        Variable = new Variable(value);
        WithMissing = new Variable(Fill(value, value.Levels.Length) with { Levels = value.Levels.Add(Missing) });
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

    public Variable Variable { get; }

    /// <summary>The values as the hospitals have them, before any missing one has joined a level.</summary>
    public Expression Known { get; }

    public string Name => Variable.Name;

    /// <summary>The same with a last level for those who lack a value. A reader can subtract the levels from all
    /// patients, so the cells of that level need protection too.</summary>
    public Variable WithMissing { get; }

    /// <summary>Whether a row has a value.</summary>
    public Variable IsKnown { get; }

    /// <summary>Keeps the rows that have a value.</summary>
    public Selection Rows { get; } = new();

    /// <summary>The terms of the main model that <see cref="Model"/> adjusts for.</summary>
    public List<FormulaTerm> Covariates { get; }

    public FormulaModel Model { get; }

    /// <summary>The key of the terms that only this model leaves out.</summary>
    public string OwnKey => $"{Key}: {Name}";

    /// <summary>For readers. It says if the level also holds the patients without a value.</summary>
    public string NameLevel(int level)
    {
        var label = Model.Labels.NameSubgroup(Variable.Value, level);
        var hidesMissing = Variable.Value.ListMembers(level).Contains(Missing)
            && !label.Contains(Missing, StringComparison.Ordinal);
        return hidesMissing ? $"{label} or {Missing}" : label;
    }

    private static Expression Fill(Expression value, int level) => value with
    {
        Open = Expression.Combine(value.Kind, own => double.IsNaN(own[0]) ? level : own[0], value).Open,
    };
}
