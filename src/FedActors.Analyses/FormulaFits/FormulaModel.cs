using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Analyses.Fits;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Groups;
using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Numerics;

namespace FedActors.Analyses.FormulaFits;

/// <summary>A formula with its family: it turns a hospital's records into the rows of a fit.</summary>
internal sealed class FormulaModel
{
    private readonly FitMethod _method;
    private readonly ConditionalWeakTable<Records, Tabulated> _tables = [];

    /// <param name="method">Without its columns, which follow from the formula and the first sum.</param>
    /// <param name="times">For a piecewise-exponential model, whose method is Poisson's. Else null.</param>
    /// <param name="form">Null for a plain model.</param>
    /// <exception cref="FaultException">FA-1070: the formula does not suit the family.</exception>
    public FormulaModel(Formula formula, FitMethod method, ImmutableArray<double>? times = null, ModelForm? form = null)
    {
        Formula = formula;
        Form = form;
        _method = method with { HasOwnIntercepts = formula.HasHospitalStrata && !method.IsCox };
        if (method.IsCox || times is not null)
            Survival = form?.Survival ?? BindSurvival(formula);
        if (times is { } ends)
            Intervals = new Intervals(ends, Survival!, formula.Binder);
        Outcome = Survival?.Event ?? form?.Outcome ?? BindOutcome(formula, method.Family!);
        if (!method.IsCox && formula.Strata is [var stratum, ..])
            throw formula.Refuse($"Only a Cox model can be stratified by '{stratum.Name}'.", "Write it as a term.");
    }

    public Formula Formula { get; }

    /// <summary>Null for a plain model.</summary>
    public ModelForm? Form { get; }

    public Labels Labels => new(Formula.Binder.Dictionary);

    /// <summary>For a survival model: its event.</summary>
    public Expression Outcome { get; }

    /// <summary>Null unless this is a survival model.</summary>
    public SurvivalOutcome? Survival { get; }

    /// <summary>Null unless this is a piecewise-exponential model.</summary>
    public Intervals? Intervals { get; }

    /// <inheritdoc cref="FitMethod.Family"/>
    public Family? Family => _method.Family;

    /// <summary>Whether the mean outcome is the chance of an event.</summary>
    public bool PredictsRisks =>
        Family is Family.Binomial || (Outcome.IsYesOrNo && Survival is null && Formula.Offsets.IsEmpty);

    public WeightKind Weights => _method.Weights;

    /// <summary>The most columns, whatever levels the patients have.</summary>
    public Design WidestDesign => CreateDesign(ListAllLevels);

    /// <summary>The method of the <see cref="WidestDesign"/>.</summary>
    public FitMethod WidestMethod => CreateMethod(WidestDesign);

    public static ImmutableArray<int> ListAllLevels(Variable variable) =>
        [.. variable.Value.Levels.Select((_, level) => level)];

    /// <summary>The same model with other terms. They have no further variable but those in the job's selection.
    /// </summary>
    public FormulaModel WithTerms(IEnumerable<Term> terms) =>
        new(Formula with { Terms = [.. terms] }, _method, Intervals?.Grid.Times, Form);

    /// <summary>In the order of the result.</summary>
    public List<Coefficient> ListCoefficients(Design design)
    {
        var columns = design.Columns.Select(one => new Coefficient(one.Name, Labels.Name(one, design), one.Term))
            .ToList();
        return [.. Form?.ListCoefficients(design, columns, Labels) ?? columns];
    }

    /// <summary>The result with the formula, and with the words for its outcome, terms and coefficients.</summary>
    public JobResult AddNames(JobResult result, Design design)
    {
        var coefficients = ListCoefficients(design);
        result = result with { Formula = Formula.Text, Ratio = NameRatio() };
        result = result.AddLabel(ResultRoles.Outcome, NameOutcome(design))
            .AddLabel(ResultRoles.Family, PredictsRisks ? ResultRoles.Risk : "");
        result = AddLead(result, coefficients);
        result = coefficients.Aggregate(result, (soFar, one) => soFar.AddLabel(one.Name, one.Label));
        result = Formula.Terms.Aggregate(result, (soFar, term) => soFar.AddLabel(term.Name, Labels.Name(term)));
        string[] baselines = [.. coefficients.Where(one => !Formula.Terms.Contains(one.Term!)).Select(one => one.Name)];
        return baselines is [] or [DesignColumn.Intercept] ? result : result.With(ResultRoles.Baselines, baselines);
    }

    /// <summary>What exp(coefficient) is called; null if it has no meaning.</summary>
    public string? NameRatio() => Family switch
    {
        _ when Form?.Ratio is { } own => own,
        _ when Survival is not null => "hazard ratio",
        Family.Binomial => "odds ratio",
        Family.Poisson when Outcome.IsYesOrNo && Formula.Offsets.IsEmpty => "risk ratio",
        Family.Poisson => "rate ratio",
        _ => null,
    };

    /// <summary>Completes "We fitted".</summary>
    public string NameModel() => Family switch
    {
        _ when Form?.Name is { } own => own,
        null => "a Cox proportional-hazards model",
        _ when Intervals is not null => "a piecewise-exponential proportional-hazards model",
        Family.Gaussian => "a linear regression",
        Family.Binomial => "a logistic regression",
        _ => "a Poisson regression with a log link",
    };

    /// <summary>Sentences that say what the coefficients mean.</summary>
    /// <param name="levelsOf">The levels of a category that have a place in the design.</param>
    public IEnumerable<string> DescribeTerms(Func<Variable, ImmutableArray<int>> levelsOf)
    {
        if (Outcome is { Column.Values: [_, var yes] } && !_method.HasClasses)
            yield return $"The event is {Outcome.Name} = {yes}.";
        if (Intervals is { Grid.Times: var times })
            yield return $"The baseline hazard is constant in intervals that end at "
                + $"{string.Join(", ", times.Select(time => NumberText.Of(time)))}. Follow-up was censored at the last "
                + "of these times.";
        var references = Formula.Variables.Where(one => one.Value.Kind == ValueKind.Category)
            .Select(one => $"{Labels.Name(one.Value)} = {Labels.NameLevel(one.Value, levelsOf(one)[0])}").ToList();
        if (references.Count > 0)
            yield return $"The reference categories are {string.Join(", ", references)}.";
        if (Formula.Variables.Any(variable => variable.Spline is not null))
            yield return "ns() is a natural cubic spline with the given knots.";
    }

    /// <summary>Adds the values that the model needs, its rules and its groups.</summary>
    public void AddTo(Selection selection)
    {
        var key = Formula.Binder.Source.Key;
        if (Survival is not null)
            selection.Need(key, Survival);
        else
            AddOutcome(selection, key);
        selection.Need(Formula);
        Intervals?.AddTo(selection);
        Form?.AddTo(selection);
    }

    /// <summary>The columns without empty levels.</summary>
    public Design CreateDesign(CohortCounts counts) => CreateDesign(counts.ListLevels);

    public FitMethod CreateMethod(Design design) => _method with
    {
        Columns = design.Columns.Length,
        HasIntercept = design.HasIntercept,
        Likelihood = Form?.CreateLikelihood(design),
    };

    /// <summary>The rows of a fit. All sums of a job share them, because they take longer than a sum.</summary>
    /// <param name="records">They have every value.</param>
    /// <param name="weights">One for each record; null if each counts once.</param>
    public PatientTable Tabulate(Design design, Records records, double[]? weights)
    {
        ImmutableArray<string> names = [.. design.Columns.Select(column => column.Name)];
        var isKnown = _tables.TryGetValue(records, out var known) && known.Table.FeatureNames.SequenceEqual(names)
            && known.Weights.AsSpan().SequenceEqual(weights);
        if (isKnown)
            return known!.Table;
        var table = TabulateOnce(design, records, weights);
        _tables.AddOrUpdate(records, new Tabulated(table, weights));
        return table;
    }

    /// <summary>As <see cref="Tabulate"/>, but nothing keeps the rows.</summary>
    public PatientTable TabulateOnce(Design design, Records records, double[]? weights)
    {
        var table = Evaluate(design, records, weights);
        if (Intervals is not null)
            return Intervals.Split(table, design, _method.Errors == StandardErrors.Model ? null : records.Patients);
        return Form?.Expand(table, records) ?? table;
    }

    /// <summary>One row for each record.</summary>
    /// <inheritdoc cref="Tabulate" path="/param"/>
    public PatientTable Evaluate(Design design, Records records, double[]? weights, Assignment? assigned = null)
    {
        ImmutableArray<string> names = [.. design.Columns.Select(column => column.Name)];
        var labels = Outcome.Evaluate(records);
        var outcomes = Survival is null
            ? Outcomes.Real(labels)
            : Outcomes.Survival(Survival.Time.Evaluate(records), labels, Strata.Number(Formula.Strata, records),
                Survival.Start?.Evaluate(records));
        double[]? offsets = null;
        foreach (var values in Formula.Offsets.Select(offset => offset.Evaluate(records)))
            offsets = offsets is null ? values : [.. offsets.Zip(values, (sum, value) => sum + value)];
        var patients = records.HasSeveralRows ? records.Patients : null;
        return new PatientTable(names, design.Evaluate(records, assigned), outcomes, patients)
        {
            Weights = weights,
            Offsets = offsets,
        };
    }

    private Design CreateDesign(Func<Variable, ImmutableArray<int>> levelsOf)
    {
        var hasOtherIntercept = _method.IsCox || _method.HasOwnIntercepts || _method.HasThresholds;
        if (Intervals is not { Variable: var interval })
            return new Design(Formula, hasOtherIntercept, levelsOf);
        var whole = Formula with { Terms = Formula.Terms.Insert(0, new Term([interval])) };
        return new Design(whole, hasOtherIntercept, one => one == interval ? ListAllLevels(one) : levelsOf(one));
    }

    // A reader must know in which direction a ratio above 1 points.
    private string NameOutcome(Design design)
    {
        if (!_method.HasClasses)
            return Form?.NameOutcome(Labels) ?? Labels.NameEvent(Outcome);
        var classes = design.ListLevels(new Variable(Outcome));
        return _method.HasThresholds
            ? $"{Labels.Name(Outcome)} (towards {Labels.NameLevel(Outcome, classes[^1])})"
            : $"{Labels.Name(Outcome)} (against {Labels.NameLevel(Outcome, classes[0])})";
    }

    // The first coefficient that means something alone. One part of a curve does not.
    private JobResult AddLead(JobResult result, List<Coefficient> coefficients)
    {
        var columns = Formula.Variables.SelectMany(variable => variable.Value.Columns).ToList();
        var lead = coefficients.Find(
            one => Formula.Terms.Contains(one.Term!) && one.Term!.Variables is [{ Spline: null } only]
            && only.Value.Columns.All(own => columns.Count(other => other == own) == 1));
        if (lead is null)
            return result;
        var interacts =
            Formula.Terms.Any(term => term != lead.Term && term.Variables.Contains(lead.Term!.Variables[0]));
        return result.AddLabel(interacts ? ResultRoles.InteractingLead : ResultRoles.Lead, lead.Name);
    }

    private static SurvivalOutcome BindSurvival(Formula formula)
    {
        var outcome = SurvivalOutcome.Bind(formula);
        if (outcome.Event.Levels.Length > 2)
            throw formula.Refuse($"'{outcome.Event.Name}' has several causes, but the model has one event.",
                $"For the hazard of one cause, write {outcome.Event.Name} == VALUE in Surv(). Or set family = "
                    + "fine-gray.");
        return outcome;
    }

    private static Expression BindOutcome(Formula formula, Family family)
    {
        if (formula.Response.Calls("Surv"))
            throw formula.Refuse("Surv() needs a survival model.", "Set family = cox, or piecewise-exponential.");
        var outcome = formula.Binder.Bind(formula.Response);
        if (outcome.Columns.IsEmpty)
            throw formula.Refuse("The outcome reads no column.", "Write a column before the ~.");
        if (family is Family.Binomial && outcome.Levels.Length == 2)
            return outcome;
        return formula.Binder.BindNumber(formula.Response);
    }

    private void AddOutcome(Selection selection, string key)
    {
        selection.Need(key, Outcome);
        selection.Count(new Grouping(key, new Variable(Outcome)));
        if (_method.Family is Family.Binomial)
            selection.Refuse(Outcome.Test(value => value is not (0 or 1)), key,
                $"The outcome '{Outcome.Name}' has other values than 0 and 1.",
                "Say which values count, as in I(stage >= 3), or choose another family.");
        if (_method.Family is Family.Poisson)
            selection.Refuse(Outcome.Test(value => value < 0 || !double.IsInteger(value)), key,
                $"The outcome '{Outcome.Name}' is not a count for every patient.",
                "Counts are whole numbers from 0 on. For a rate, add offset(log(time)).");
    }

    private sealed record Tabulated(PatientTable Table, double[]? Weights);
}
